#pragma once
// Tells a disk which blocks its file system does not use, as fstrim(8) does. Blocks.

#include <cstdint>
#include <optional>
#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

/// Of the file system at `point`. Returns the bytes that were discarded; nothing beyond its end.
Result<std::optional<std::uint64_t>> trim_range(const std::string& point, std::uint64_t offset,
                                                std::uint64_t bytes);

}  // namespace tripod::boards
