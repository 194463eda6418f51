#pragma once
// The periodic comparison of the two copies, which also reads every sector of both. Pure.

#include "firmware/storage/decide.h"

namespace tripod::storage {

/// Of a primary that may write. Nothing if no comparison is due or has just ended.
std::optional<Step> next_verification_step(Record record, const View& view);

}  // namespace tripod::storage
