#pragma once
// SHA-256 (FIPS 180-4) of bytes that come in pieces: for files that must be recognised as whole.

#include <nettle/sha2.h>

#include <array>
#include <cstdint>

#include "platform/base/bytes.h"

namespace tripod {

class Sha256 {
 public:
  static constexpr std::size_t digest_bytes = 32;

  Sha256();
  void update(BytesView piece);
  /// Of everything so far, as 32 raw bytes. Ends the object's use.
  Bytes finish();

 private:
  sha256_ctx state_;
};

/// 32 raw bytes.
Bytes sha256(BytesView bytes);
/// HMAC with SHA-256 (RFC 2104), 32 raw bytes.
Bytes hmac_sha256(BytesView key, BytesView text);
/// Takes the same time wherever they differ; the lengths are no secret.
bool equal_in_constant_time(BytesView left, BytesView right);

}  // namespace tripod
