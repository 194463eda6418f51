#pragma once
// Which board gets a volume's second copy.

#include "firmware/storage/context.h"

namespace tripod::storage {

/// The boards after the primary by name, but first those that share a namespace's other volumes
/// with it: a pod's volumes can fail over only to a board that has them all.
std::vector<std::string> replica_candidates(const Context& context, const Record& record);

}  // namespace tripod::storage
