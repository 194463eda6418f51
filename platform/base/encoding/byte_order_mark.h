#pragma once
// Text as editors save it: UTF-8 with or without a byte order mark, or UTF-16 with one.

#include <string>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod {

/// The text in UTF-8, without its byte order mark. Bytes that begin with no mark are returned
/// unchanged. Fails with `invalid` on broken UTF-16 and on UTF-32.
Result<std::string> decode_by_byte_order_mark(BytesView bytes);

}  // namespace tripod
