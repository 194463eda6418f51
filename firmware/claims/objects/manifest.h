#pragma once
// Reads the objects of a manifest that a person has written or pasted. Pure.

#include <vector>

#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::operations {

inline constexpr std::size_t manifest_bytes_max = 3 << 20;

/// Each has an apiVersion, a kind and a name. Lists are unpacked, and what a server has added to an
/// exported object is dropped.
Result<std::vector<json::Value>> read_manifest(std::string_view text);

}  // namespace tripod::operations
