#include "platform/base/hash/pbkdf2.h"

#include <nettle/hmac.h>
#include <nettle/pbkdf2.h>

#include <cstdint>
#include <cstring>

#include "platform/base/check.h"

namespace tripod {

void pbkdf2_sha256(BytesView password, BytesView salt, unsigned iterations,
                   std::span<std::byte> key) {
  CHECK(iterations > 0);
  const auto octets = [](BytesView bytes) {
    return reinterpret_cast<const std::uint8_t*>(bytes.empty() ? "" : bytes.data());
  };
  // Nettle's pbkdf2_hmac_sha256() would not wipe this state, which is as good as the password.
  hmac_sha256_ctx state;
  hmac_sha256_set_key(&state, password.size(), octets(password));
  PBKDF2(&state, hmac_sha256_update, hmac_sha256_digest, SHA256_DIGEST_SIZE, iterations,
         salt.size(), octets(salt), key.size(), reinterpret_cast<std::uint8_t*>(key.data()));
  explicit_bzero(&state, sizeof state);
}

}  // namespace tripod
