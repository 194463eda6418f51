#pragma once
// The pods that api-load creates: nobody schedules them, and every tenth has the same label
// `tenth`. Pure.

#include "platform/base/bytes.h"
#include "tools/api-load/options.h"

namespace tripod::load {

/// As JSON of at least `bytes`.
Bytes pod(Shape shape, int number, std::size_t bytes);

}  // namespace tripod::load
