#pragma once
// PBKDF2 with HMAC-SHA-256 (RFC 8018, section 5.2). It is slow by design.

#include <cstddef>
#include <span>

#include "platform/base/bytes.h"

namespace tripod {

/// Fills `key`. CHECKs that `iterations` is at least 1.
void pbkdf2_sha256(BytesView password, BytesView salt, unsigned iterations,
                   std::span<std::byte> key);

}  // namespace tripod
