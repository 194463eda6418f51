#pragma once
// MD5 (RFC 1321), for protocols that are built on it. Not for security.

#include "platform/base/bytes.h"

namespace tripod {

/// 16 raw bytes.
Bytes md5(BytesView data);

}  // namespace tripod
