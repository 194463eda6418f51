#pragma once
// The pending work of drain(), which operations.h declares. Its `stop` uncordons the Node.

#include "firmware/admin/context.h"

namespace tripod::operations {

/// Before the board stops. From now on, a failure reports its cordon and does not undo it.
void keep_cordon(Context& context, const std::string& board);
/// The Node is uncordoned or deleted.
void forget_cordon(Context& context, const std::string& board);

}  // namespace tripod::operations
