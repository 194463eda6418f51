#include "platform/pki/value_cipher.h"

#include <mbedtls/platform_util.h>
#include <nettle/aes.h>
#include <nettle/cbc.h>
#include <nettle/gcm.h>
#include <nettle/memops.h>
#include <nettle/nettle-meta.h>

#include <algorithm>
#include <array>

#include "platform/base/check.h"

namespace tripod::pki {

namespace {

constexpr std::size_t block_bytes = 16;
constexpr std::size_t gcm_nonce_bytes = 12;
constexpr std::size_t gcm_tag_bytes = 16;

const unsigned char* in(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* out(Bytes& bytes, std::size_t at = 0) {
  return reinterpret_cast<unsigned char*>(bytes.data()) + at;
}
const nettle_cipher& aes_for(BytesView key) {
  CHECK(is_aes_key(key));
  if (key.size() == AES128_KEY_SIZE) return nettle_aes128;
  return key.size() == AES192_KEY_SIZE ? nettle_aes192 : nettle_aes256;
}

void fill(os::Entropy& entropy, Bytes& bytes, std::size_t count) {
  entropy.fill(std::as_writable_bytes(std::span(bytes.data(), count)));
}

enum class Direction : std::uint8_t { encrypt, decrypt };

class Aes {
 public:
  Aes(BytesView key, Direction direction)
      : function(direction == Direction::encrypt ? aes_for(key).encrypt : aes_for(key).decrypt) {
    const nettle_cipher& aes = aes_for(key);
    (direction == Direction::encrypt ? aes.set_encrypt_key : aes.set_decrypt_key)(&schedule,
                                                                                  in(key));
  }
  ~Aes() { mbedtls_platform_zeroize(&schedule, sizeof schedule); }
  Aes(const Aes&) = delete;
  Aes& operator=(const Aes&) = delete;

  nettle_cipher_func* function;
  union {
    aes128_ctx aes128;
    aes192_ctx aes192;
    aes256_ctx aes256;
  } schedule{};
};

using GcmTag = std::array<unsigned char, gcm_tag_bytes>;

/// Transforms `text` in place.
GcmTag run_gcm(Direction direction, BytesView key, BytesView nonce, BytesView context,
               std::span<unsigned char> text) {
  const Aes aes(key, Direction::encrypt);  // GCM uses the block cipher in one direction only
  gcm_key hash_key;
  gcm_ctx state;
  gcm_set_key(&hash_key, &aes.schedule, aes.function);
  gcm_set_iv(&state, &hash_key, nonce.size(), in(nonce));
  gcm_update(&state, &hash_key, context.size(), in(context));
  (direction == Direction::encrypt ? gcm_encrypt : gcm_decrypt)(
      &state, &hash_key, &aes.schedule, aes.function, text.size(), text.data(), text.data());
  GcmTag tag{};
  gcm_digest(&state, &hash_key, &aes.schedule, aes.function, tag.size(), tag.data());
  mbedtls_platform_zeroize(&hash_key, sizeof hash_key);
  return tag;
}

/// Transforms whole blocks in place.
void run_cbc(Direction direction, BytesView key, BytesView nonce, std::span<unsigned char> blocks) {
  const Aes aes(key, direction);
  std::array<unsigned char, block_bytes> chain{};
  std::ranges::copy_n(in(nonce), block_bytes, chain.begin());
  (direction == Direction::encrypt ? cbc_encrypt : cbc_decrypt)(
      &aes.schedule, aes.function, block_bytes, chain.data(), blocks.size(), blocks.data(),
      blocks.data());
}

}  // namespace

bool is_aes_key(BytesView key) {
  return key.size() == 16 || key.size() == 24 || key.size() == 32;
}

Bytes seal_gcm(BytesView key, BytesView text, BytesView context, os::Entropy& entropy) {
  Bytes nonce(gcm_nonce_bytes, '\0');
  fill(entropy, nonce, gcm_nonce_bytes);
  return seal_gcm_with_nonce(key, text, context, nonce);
}

Bytes seal_gcm_with_nonce(BytesView key, BytesView text, BytesView context, BytesView nonce) {
  CHECK(nonce.size() == gcm_nonce_bytes);
  Bytes sealed(nonce);
  sealed.reserve(gcm_nonce_bytes + text.size() + gcm_tag_bytes);
  sealed += text;
  const GcmTag tag =
      run_gcm(Direction::encrypt, key, nonce, context, {out(sealed, gcm_nonce_bytes), text.size()});
  sealed.append(tag.begin(), tag.end());
  return sealed;
}

Result<Bytes> open_gcm(BytesView key, BytesView sealed, BytesView context) {
  if (sealed.size() < gcm_nonce_bytes + gcm_tag_bytes)
    return fail(ErrorCode::corrupt, "the stored data was shorter than the required size");
  const std::size_t length = sealed.size() - gcm_nonce_bytes - gcm_tag_bytes;
  Bytes text(sealed.substr(gcm_nonce_bytes, length));
  const GcmTag tag = run_gcm(Direction::decrypt, key, sealed.substr(0, gcm_nonce_bytes), context,
                             {out(text), length});
  if (memeql_sec(tag.data(), in(sealed.substr(gcm_nonce_bytes + length)), tag.size()) == 0)
    return fail(ErrorCode::corrupt, "cipher: message authentication failed");
  return text;
}

Bytes seal_cbc(BytesView key, BytesView text, os::Entropy& entropy) {
  const std::size_t padding = block_bytes - text.size() % block_bytes;
  Bytes sealed(block_bytes, '\0');
  sealed.reserve(block_bytes + text.size() + padding);
  fill(entropy, sealed, block_bytes);
  sealed += text;
  sealed.append(padding, static_cast<char>(padding));
  run_cbc(Direction::encrypt, key, sealed, {out(sealed, block_bytes), sealed.size() - block_bytes});
  return sealed;
}

Result<Bytes> open_cbc(BytesView key, BytesView sealed) {
  if (sealed.size() < 2 * block_bytes)
    return fail(ErrorCode::corrupt, "the stored data was shorter than the required size");
  if (sealed.size() % block_bytes != 0)
    return fail(ErrorCode::corrupt, "the stored data is not a multiple of the block size");
  Bytes text(sealed.substr(block_bytes));
  run_cbc(Direction::decrypt, key, sealed, {out(text), text.size()});
  const auto padding = static_cast<unsigned char>(text.back());
  const bool padded = padding >= 1 && padding <= block_bytes &&
                      text.find_first_not_of(text.back(), text.size() - padding) == Bytes::npos;
  if (!padded) return fail(ErrorCode::corrupt, "invalid padding on input");
  text.resize(text.size() - padding);
  return text;
}

}  // namespace tripod::pki
