#pragma once
// Inside firmware/kube/decode: the one form of values, as conform() and Outline know it.

#include <string_view>

#include "firmware/kube/schema/schema.h"

namespace tripod::kube {

/// Whether Go's encoder leaves the field out when it is 0, false, "", [] or {}.
bool omits_zero(const schema::Field& field);

/// The position of the first byte that is no base64, or npos.
std::size_t illegal_base64(std::string_view text);

}  // namespace tripod::kube
