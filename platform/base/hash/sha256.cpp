#include "platform/base/hash/sha256.h"

#include <nettle/hmac.h>
#include <nettle/memops.h>

namespace tripod {
namespace {

const std::uint8_t* octets_of(BytesView bytes) {
  return reinterpret_cast<const std::uint8_t*>(bytes.empty() ? "" : bytes.data());
}

}  // namespace

Sha256::Sha256() {
  sha256_init(&state_);
}

void Sha256::update(BytesView piece) {
  sha256_update(&state_, piece.size(), octets_of(piece));
}

Bytes Sha256::finish() {
  Bytes digest(digest_bytes, '\0');
  sha256_digest(&state_, digest.size(), reinterpret_cast<std::uint8_t*>(digest.data()));
  return digest;
}

Bytes sha256(BytesView bytes) {
  Sha256 hash;
  hash.update(bytes);
  return hash.finish();
}

Bytes hmac_sha256(BytesView key, BytesView text) {
  hmac_sha256_ctx state;
  hmac_sha256_set_key(&state, key.size(), octets_of(key));
  hmac_sha256_update(&state, text.size(), octets_of(text));
  Bytes digest(Sha256::digest_bytes, '\0');
  hmac_sha256_digest(&state, digest.size(), reinterpret_cast<std::uint8_t*>(digest.data()));
  return digest;
}

bool equal_in_constant_time(BytesView left, BytesView right) {
  return left.size() == right.size() && memeql_sec(left.data(), right.data(), left.size()) != 0;
}

}  // namespace tripod
