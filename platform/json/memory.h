#pragma once
// How much memory a parsed document takes. It can be many times the size of its text.

#include <cstddef>

#include "platform/json/json.h"

namespace tripod::json {

/// An estimate that includes the allocator's overhead. Linear in the number of values.
std::size_t memory_bytes(const Value& value);

}  // namespace tripod::json
