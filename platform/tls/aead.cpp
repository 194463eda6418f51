// Has Nettle do the AES-GCM and ChaCha20-Poly1305 of TLS records, as it is faster than mbedTLS.
// The hooks for that, such as MBEDTLS_GCM_ALT, are off in Debian's build, so the linker sends four
// public functions of each cipher here (CMakeLists.txt). A context is known by its address alone,
// and stays complete: mbedTLS does whatever has another size of key, nonce or tag than in TLS.

#include <mbedtls/chachapoly.h>
#include <mbedtls/gcm.h>
#include <mbedtls/platform_util.h>
#include <nettle/aes.h>
#include <nettle/chacha-poly1305.h>
#include <nettle/gcm.h>
#include <nettle/memops.h>
#include <nettle/nettle-meta.h>

#include <array>
#include <memory>
#include <mutex>
#include <span>
#include <unordered_map>

extern "C" {
decltype(mbedtls_gcm_setkey) __real_mbedtls_gcm_setkey, __wrap_mbedtls_gcm_setkey;
decltype(mbedtls_gcm_free) __real_mbedtls_gcm_free, __wrap_mbedtls_gcm_free;
decltype(mbedtls_gcm_crypt_and_tag) __real_mbedtls_gcm_crypt_and_tag,
    __wrap_mbedtls_gcm_crypt_and_tag;
decltype(mbedtls_gcm_auth_decrypt) __real_mbedtls_gcm_auth_decrypt, __wrap_mbedtls_gcm_auth_decrypt;
decltype(mbedtls_chachapoly_setkey) __real_mbedtls_chachapoly_setkey,
    __wrap_mbedtls_chachapoly_setkey;
decltype(mbedtls_chachapoly_free) __real_mbedtls_chachapoly_free, __wrap_mbedtls_chachapoly_free;
decltype(mbedtls_chachapoly_encrypt_and_tag) __real_mbedtls_chachapoly_encrypt_and_tag,
    __wrap_mbedtls_chachapoly_encrypt_and_tag;
decltype(mbedtls_chachapoly_auth_decrypt) __real_mbedtls_chachapoly_auth_decrypt,
    __wrap_mbedtls_chachapoly_auth_decrypt;
}

namespace {

constexpr std::size_t aead_nonce_bytes = 12;
constexpr std::size_t aead_tag_bytes = 16;
static_assert(GCM_IV_SIZE == aead_nonce_bytes && CHACHA_POLY1305_NONCE_SIZE == aead_nonce_bytes);
static_assert(GCM_DIGEST_SIZE == aead_tag_bytes && CHACHA_POLY1305_DIGEST_SIZE == aead_tag_bytes);

struct AeadMessage {
  const unsigned char* nonce;
  std::span<const unsigned char> extra;
  std::span<const unsigned char> input;
};

class NettleAead {
 public:
  NettleAead(const nettle_aead& aead, const unsigned char* key) : aead_(aead) {
    aead_.set_encrypt_key(&state_, key);  // these ciphers decrypt with the same one
  }
  ~NettleAead() { mbedtls_platform_zeroize(&state_, sizeof state_); }
  NettleAead(const NettleAead&) = delete;
  NettleAead& operator=(const NettleAead&) = delete;

  void encrypt(const AeadMessage& message, unsigned char* output, unsigned char* tag) {
    process(aead_.encrypt, message, output, tag);
  }

  /// With a wrong tag, it returns false and leaves zeros.
  [[nodiscard]] bool decrypt(const AeadMessage& message, unsigned char* output,
                             const unsigned char* tag) {
    std::array<unsigned char, aead_tag_bytes> expected{};
    process(aead_.decrypt, message, output, expected.data());
    if (memeql_sec(expected.data(), tag, expected.size()) != 0) return true;
    mbedtls_platform_zeroize(output, message.input.size());
    return false;
  }

 private:
  void process(nettle_crypt_func* transform, const AeadMessage& message, unsigned char* output,
               unsigned char* tag) {
    aead_.set_nonce(&state_, message.nonce);
    aead_.update(&state_, message.extra.size(), message.extra.data());
    transform(&state_, message.input.size(), output, message.input.data());
    aead_.digest(&state_, aead_tag_bytes, tag);
  }

  const nettle_aead& aead_;
  union {
    gcm_aes128_ctx aes128;
    gcm_aes256_ctx aes256;
    chacha_poly1305_ctx chacha;
  } state_{};
};

/// Handshakes set keys on a worker thread, and the loop uses them.
class AeadRegistry {
 public:
  void replace(const void* context, std::unique_ptr<NettleAead> cipher) {
    const std::scoped_lock lock(mutex_);
    ciphers_.erase(context);
    if (cipher) ciphers_.emplace(context, std::move(cipher));
  }

  /// Null: mbedTLS does it. Like the context, the result is for one thread at a time.
  NettleAead* find(const void* context, std::size_t nonce_bytes = aead_nonce_bytes,
                   std::size_t tag_bytes = aead_tag_bytes) {
    if (nonce_bytes != aead_nonce_bytes || tag_bytes != aead_tag_bytes) return nullptr;
    const std::scoped_lock lock(mutex_);
    const auto found = ciphers_.find(context);
    return found == ciphers_.end() ? nullptr : found->second.get();
  }

 private:
  std::mutex mutex_;
  std::unordered_map<const void*, std::unique_ptr<NettleAead>> ciphers_;
};

// It is global because mbedTLS's functions have no argument that could lead to it.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
[[clang::no_destroy]] AeadRegistry aead_registry;

}  // namespace

extern "C" {

int __wrap_mbedtls_gcm_setkey(mbedtls_gcm_context* context, mbedtls_cipher_id_t id,
                              const unsigned char* key, unsigned bits) {
  const int code = __real_mbedtls_gcm_setkey(context, id, key, bits);
  std::unique_ptr<NettleAead> cipher;
  if (code == 0 && id == MBEDTLS_CIPHER_ID_AES && (bits == 128 || bits == 256))
    cipher = std::make_unique<NettleAead>(bits == 128 ? nettle_gcm_aes128 : nettle_gcm_aes256, key);
  aead_registry.replace(context, std::move(cipher));
  return code;
}

void __wrap_mbedtls_gcm_free(mbedtls_gcm_context* context) {
  aead_registry.replace(context, nullptr);
  __real_mbedtls_gcm_free(context);
}

int __wrap_mbedtls_gcm_crypt_and_tag(mbedtls_gcm_context* context, int mode, std::size_t length,
                                     const unsigned char* iv, std::size_t iv_length,
                                     const unsigned char* extra, std::size_t extra_length,
                                     const unsigned char* input, unsigned char* output,
                                     std::size_t tag_length, unsigned char* tag) {
  NettleAead* cipher = aead_registry.find(context, iv_length, tag_length);
  if (cipher == nullptr || mode != MBEDTLS_GCM_ENCRYPT) {
    return __real_mbedtls_gcm_crypt_and_tag(context, mode, length, iv, iv_length, extra,
                                            extra_length, input, output, tag_length, tag);
  }
  cipher->encrypt({iv, {extra, extra_length}, {input, length}}, output, tag);
  return 0;
}

int __wrap_mbedtls_gcm_auth_decrypt(mbedtls_gcm_context* context, std::size_t length,
                                    const unsigned char* iv, std::size_t iv_length,
                                    const unsigned char* extra, std::size_t extra_length,
                                    const unsigned char* tag, std::size_t tag_length,
                                    const unsigned char* input, unsigned char* output) {
  NettleAead* cipher = aead_registry.find(context, iv_length, tag_length);
  if (cipher == nullptr) {
    return __real_mbedtls_gcm_auth_decrypt(context, length, iv, iv_length, extra, extra_length, tag,
                                           tag_length, input, output);
  }
  const AeadMessage message{iv, {extra, extra_length}, {input, length}};
  return cipher->decrypt(message, output, tag) ? 0 : MBEDTLS_ERR_GCM_AUTH_FAILED;
}

int __wrap_mbedtls_chachapoly_setkey(mbedtls_chachapoly_context* context,
                                     const unsigned char key[32]) {
  const int code = __real_mbedtls_chachapoly_setkey(context, key);
  aead_registry.replace(
      context, code == 0 ? std::make_unique<NettleAead>(nettle_chacha_poly1305, key) : nullptr);
  return code;
}

void __wrap_mbedtls_chachapoly_free(mbedtls_chachapoly_context* context) {
  aead_registry.replace(context, nullptr);
  __real_mbedtls_chachapoly_free(context);
}

int __wrap_mbedtls_chachapoly_encrypt_and_tag(mbedtls_chachapoly_context* context,
                                              std::size_t length, const unsigned char nonce[12],
                                              const unsigned char* extra, std::size_t extra_length,
                                              const unsigned char* input, unsigned char* output,
                                              unsigned char tag[16]) {
  NettleAead* cipher = aead_registry.find(context);
  if (cipher == nullptr) {
    return __real_mbedtls_chachapoly_encrypt_and_tag(context, length, nonce, extra, extra_length,
                                                     input, output, tag);
  }
  cipher->encrypt({nonce, {extra, extra_length}, {input, length}}, output, tag);
  return 0;
}

int __wrap_mbedtls_chachapoly_auth_decrypt(mbedtls_chachapoly_context* context, std::size_t length,
                                           const unsigned char nonce[12],
                                           const unsigned char* extra, std::size_t extra_length,
                                           const unsigned char tag[16], const unsigned char* input,
                                           unsigned char* output) {
  NettleAead* cipher = aead_registry.find(context);
  if (cipher == nullptr) {
    return __real_mbedtls_chachapoly_auth_decrypt(context, length, nonce, extra, extra_length, tag,
                                                  input, output);
  }
  const AeadMessage message{nonce, {extra, extra_length}, {input, length}};
  return cipher->decrypt(message, output, tag) ? 0 : MBEDTLS_ERR_CHACHAPOLY_AUTH_FAILED;
}
}
