// Has Nettle do the AES-GCM of TLS records, several times as fast as mbedTLS. The hook for that,
// MBEDTLS_GCM_ALT, is off in Debian's build, so the linker sends four functions of the public API
// here (CMakeLists.txt). A context is known by its address alone, and stays complete: mbedTLS does
// whatever is not AES-128 or AES-256 with a nonce of 12 bytes and a whole tag.

#include <mbedtls/gcm.h>
#include <mbedtls/platform_util.h>
#include <nettle/aes.h>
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
}

namespace {

class NettleGcm {
 public:
  NettleGcm(const nettle_aead& aead, const unsigned char* key) : aead_(aead) {
    aead_.set_encrypt_key(&state_, key);  // GCM decrypts with the same one
  }
  ~NettleGcm() { mbedtls_platform_zeroize(&state_, sizeof state_); }
  NettleGcm(const NettleGcm&) = delete;
  NettleGcm& operator=(const NettleGcm&) = delete;

  void process(int mode, const unsigned char* nonce, std::span<const unsigned char> extra,
               std::span<const unsigned char> input, unsigned char* output, unsigned char* tag) {
    aead_.set_nonce(&state_, nonce);
    aead_.update(&state_, extra.size(), extra.data());
    const auto transform = mode == MBEDTLS_GCM_ENCRYPT ? aead_.encrypt : aead_.decrypt;
    transform(&state_, input.size(), output, input.data());
    aead_.digest(&state_, GCM_DIGEST_SIZE, tag);
  }

 private:
  const nettle_aead& aead_;
  union {
    gcm_aes128_ctx aes128;
    gcm_aes256_ctx aes256;
  } state_{};
};

/// Handshakes set keys on a worker thread, and the loop uses them.
class GcmRegistry {
 public:
  void replace(const mbedtls_gcm_context* context, std::unique_ptr<NettleGcm> cipher) {
    const std::scoped_lock lock(mutex_);
    ciphers_.erase(context);
    if (cipher) ciphers_.emplace(context, std::move(cipher));
  }

  /// Null: mbedTLS does it. Like the context, the result is for one thread at a time.
  NettleGcm* find(const mbedtls_gcm_context* context, std::size_t iv_bytes, std::size_t tag_bytes) {
    if (iv_bytes != GCM_IV_SIZE || tag_bytes != GCM_DIGEST_SIZE) return nullptr;
    const std::scoped_lock lock(mutex_);
    const auto found = ciphers_.find(context);
    return found == ciphers_.end() ? nullptr : found->second.get();
  }

 private:
  std::mutex mutex_;
  std::unordered_map<const mbedtls_gcm_context*, std::unique_ptr<NettleGcm>> ciphers_;
};

[[clang::no_destroy]] GcmRegistry gcm_registry;

}  // namespace

extern "C" {

int __wrap_mbedtls_gcm_setkey(mbedtls_gcm_context* context, mbedtls_cipher_id_t id,
                              const unsigned char* key, unsigned bits) {
  const int code = __real_mbedtls_gcm_setkey(context, id, key, bits);
  std::unique_ptr<NettleGcm> cipher;
  if (code == 0 && id == MBEDTLS_CIPHER_ID_AES && (bits == 128 || bits == 256))
    cipher = std::make_unique<NettleGcm>(bits == 128 ? nettle_gcm_aes128 : nettle_gcm_aes256, key);
  gcm_registry.replace(context, std::move(cipher));
  return code;
}

void __wrap_mbedtls_gcm_free(mbedtls_gcm_context* context) {
  gcm_registry.replace(context, nullptr);
  __real_mbedtls_gcm_free(context);
}

int __wrap_mbedtls_gcm_crypt_and_tag(mbedtls_gcm_context* context, int mode, std::size_t length,
                                     const unsigned char* iv, std::size_t iv_length,
                                     const unsigned char* extra, std::size_t extra_length,
                                     const unsigned char* input, unsigned char* output,
                                     std::size_t tag_length, unsigned char* tag) {
  NettleGcm* cipher = gcm_registry.find(context, iv_length, tag_length);
  if (cipher == nullptr) {
    return __real_mbedtls_gcm_crypt_and_tag(context, mode, length, iv, iv_length, extra,
                                            extra_length, input, output, tag_length, tag);
  }
  cipher->process(mode, iv, {extra, extra_length}, {input, length}, output, tag);
  return 0;
}

int __wrap_mbedtls_gcm_auth_decrypt(mbedtls_gcm_context* context, std::size_t length,
                                    const unsigned char* iv, std::size_t iv_length,
                                    const unsigned char* extra, std::size_t extra_length,
                                    const unsigned char* tag, std::size_t tag_length,
                                    const unsigned char* input, unsigned char* output) {
  NettleGcm* cipher = gcm_registry.find(context, iv_length, tag_length);
  if (cipher == nullptr) {
    return __real_mbedtls_gcm_auth_decrypt(context, length, iv, iv_length, extra, extra_length, tag,
                                           tag_length, input, output);
  }
  std::array<unsigned char, GCM_DIGEST_SIZE> expected{};
  cipher->process(MBEDTLS_GCM_DECRYPT, iv, {extra, extra_length}, {input, length}, output,
                  expected.data());
  if (memeql_sec(expected.data(), tag, expected.size()) != 0) return 0;
  mbedtls_platform_zeroize(output, length);
  return MBEDTLS_ERR_GCM_AUTH_FAILED;
}
}
