#include "platform/pki/value_cipher.h"

#include <mbedtls/aes.h>
#include <mbedtls/gcm.h>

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
unsigned bits_of(BytesView key) {
  CHECK(is_aes_key(key));
  return static_cast<unsigned>(key.size() * 8);
}

void fill(os::Entropy& entropy, Bytes& bytes, std::size_t count) {
  entropy.fill(std::as_writable_bytes(std::span(bytes.data(), count)));
}

class Gcm {
 public:
  explicit Gcm(BytesView key) {
    mbedtls_gcm_init(&context_);
    CHECK(mbedtls_gcm_setkey(&context_, MBEDTLS_CIPHER_ID_AES, in(key), bits_of(key)) == 0);
  }
  ~Gcm() { mbedtls_gcm_free(&context_); }
  Gcm(const Gcm&) = delete;
  Gcm& operator=(const Gcm&) = delete;
  mbedtls_gcm_context* get() { return &context_; }

 private:
  mbedtls_gcm_context context_;
};

class Cbc {
 public:
  Cbc(BytesView key, int direction) : direction_(direction) {
    mbedtls_aes_init(&context_);
    const int set = direction == MBEDTLS_AES_ENCRYPT
                        ? mbedtls_aes_setkey_enc(&context_, in(key), bits_of(key))
                        : mbedtls_aes_setkey_dec(&context_, in(key), bits_of(key));
    CHECK(set == 0);
  }
  ~Cbc() { mbedtls_aes_free(&context_); }
  Cbc(const Cbc&) = delete;
  Cbc& operator=(const Cbc&) = delete;

  /// Whole blocks, in place.
  void run(BytesView nonce, unsigned char* blocks, std::size_t bytes) {
    std::array<unsigned char, block_bytes> chain{};
    std::ranges::copy_n(in(nonce), block_bytes, chain.begin());
    CHECK(mbedtls_aes_crypt_cbc(&context_, direction_, bytes, chain.data(), blocks, blocks) == 0);
  }

 private:
  int direction_;
  mbedtls_aes_context context_;
};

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
  sealed.resize(gcm_nonce_bytes + text.size() + gcm_tag_bytes);
  Gcm gcm(key);
  const int done = mbedtls_gcm_crypt_and_tag(
      gcm.get(), MBEDTLS_GCM_ENCRYPT, text.size(), in(sealed), gcm_nonce_bytes, in(context),
      context.size(), in(text), out(sealed, gcm_nonce_bytes), gcm_tag_bytes,
      out(sealed, gcm_nonce_bytes + text.size()));
  CHECK(done == 0);
  return sealed;
}

Result<Bytes> open_gcm(BytesView key, BytesView sealed, BytesView context) {
  if (sealed.size() < gcm_nonce_bytes + gcm_tag_bytes)
    return fail(ErrorCode::corrupt, "the stored data was shorter than the required size");
  const std::size_t length = sealed.size() - gcm_nonce_bytes - gcm_tag_bytes;
  Bytes text(length, '\0');
  Gcm gcm(key);
  const int done =
      mbedtls_gcm_auth_decrypt(gcm.get(), length, in(sealed), gcm_nonce_bytes, in(context),
                               context.size(), in(sealed.substr(gcm_nonce_bytes + length)),
                               gcm_tag_bytes, in(sealed.substr(gcm_nonce_bytes)), out(text));
  if (done != 0) return fail(ErrorCode::corrupt, "cipher: message authentication failed");
  return text;
}

Bytes seal_cbc(BytesView key, BytesView text, os::Entropy& entropy) {
  const std::size_t padding = block_bytes - text.size() % block_bytes;
  Bytes sealed(block_bytes, '\0');
  sealed.reserve(block_bytes + text.size() + padding);
  fill(entropy, sealed, block_bytes);
  sealed += text;
  sealed.append(padding, static_cast<char>(padding));
  Cbc cbc(key, MBEDTLS_AES_ENCRYPT);
  cbc.run(BytesView(sealed).substr(0, block_bytes), out(sealed, block_bytes),
          sealed.size() - block_bytes);
  return sealed;
}

Result<Bytes> open_cbc(BytesView key, BytesView sealed) {
  if (sealed.size() < 2 * block_bytes)
    return fail(ErrorCode::corrupt, "the stored data was shorter than the required size");
  if (sealed.size() % block_bytes != 0)
    return fail(ErrorCode::corrupt, "the stored data is not a multiple of the block size");
  Bytes text(sealed.substr(block_bytes));
  Cbc cbc(key, MBEDTLS_AES_DECRYPT);
  cbc.run(sealed, out(text), text.size());
  const auto padding = static_cast<unsigned char>(text.back());
  const bool padded = padding >= 1 && padding <= block_bytes &&
                      text.find_first_not_of(text.back(), text.size() - padding) == Bytes::npos;
  if (!padded) return fail(ErrorCode::corrupt, "invalid padding on input");
  text.resize(text.size() - padding);
  return text;
}

}  // namespace tripod::pki
