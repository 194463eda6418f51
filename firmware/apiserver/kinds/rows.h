#pragma once
// The rows of all built-in kinds.

#include <span>

#include "firmware/apiserver/catalog/resource.h"

namespace tripod::apiserver::kinds {

/// Core group first, as discovery lists them.
std::span<const Resource> all_rows();
/// Without those that another server may take over.
std::span<const Resource> lasting_rows();
/// Those that are off unless runtime-config turns their version on.
std::span<const Resource> optional_rows();

}  // namespace tripod::apiserver::kinds
