// AES-GCM of this program beside the library's own: the same messages, keys and tags.

#include <gtest/gtest.h>
#include <mbedtls/gcm.h>

#include <optional>
#include <random>
#include <string>

extern "C" {
// The library's function; by its usual name everybody gets ours (platform/tls/aead.cpp).
int __real_mbedtls_gcm_crypt_and_tag(mbedtls_gcm_context* context, int mode, std::size_t length,
                                     const unsigned char* iv, std::size_t iv_length,
                                     const unsigned char* extra, std::size_t extra_length,
                                     const unsigned char* input, unsigned char* output,
                                     std::size_t tag_length, unsigned char* tag);
}

namespace tripod::tls {
namespace {

using Text = std::basic_string<unsigned char>;

Text from_hex(std::string_view hex) {
  Text bytes;
  for (std::size_t at = 0; at < hex.size(); at += 2) {
    bytes += static_cast<unsigned char>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16));
  }
  return bytes;
}

struct Sealed {
  Text text;
  Text tag = Text(16, 0);

  bool operator==(const Sealed&) const = default;
};

class Cipher {
 public:
  explicit Cipher(const Text& key) {
    mbedtls_gcm_init(&context_);
    set_key(key);
  }
  void set_key(const Text& key) {
    EXPECT_EQ(mbedtls_gcm_setkey(&context_, MBEDTLS_CIPHER_ID_AES, key.data(),
                                 static_cast<unsigned>(key.size() * 8)),
              0);
  }
  ~Cipher() { mbedtls_gcm_free(&context_); }
  Cipher(const Cipher&) = delete;
  Cipher& operator=(const Cipher&) = delete;

  /// `crypt`: ours or the library's.
  template <typename Function>
  Sealed seal(Function crypt, const Text& iv, const Text& extra, const Text& plain) {
    Sealed sealed{Text(plain.size(), 0)};
    EXPECT_EQ(
        crypt(&context_, MBEDTLS_GCM_ENCRYPT, plain.size(), iv.data(), iv.size(), extra.data(),
              extra.size(), plain.data(), sealed.text.data(), sealed.tag.size(), sealed.tag.data()),
        0);
    return sealed;
  }

  /// In place, as sessions do. Nothing when the tag is wrong.
  std::optional<Text> open(const Text& iv, const Text& extra, Sealed sealed) {
    const int code = mbedtls_gcm_auth_decrypt(
        &context_, sealed.text.size(), iv.data(), iv.size(), extra.data(), extra.size(),
        sealed.tag.data(), sealed.tag.size(), sealed.text.data(), sealed.text.data());
    if (code == 0) return sealed.text;
    EXPECT_EQ(code, MBEDTLS_ERR_GCM_AUTH_FAILED);
    EXPECT_EQ(sealed.text, Text(sealed.text.size(), 0));
    return std::nullopt;
  }

 private:
  mbedtls_gcm_context context_;
};

class AesGcm : public testing::Test {
 protected:
  Text some(std::size_t size) {
    Text bytes(size, 0);
    for (unsigned char& byte : bytes) byte = static_cast<unsigned char>(random_());
    return bytes;
  }

  std::mt19937 random_{1};
};

// Test case 4 of "The Galois/Counter Mode of Operation" (McGrew, Viega), appendix B.
TEST_F(AesGcm, SealsAsPublished) {
  Cipher cipher(from_hex("feffe9928665731c6d6a8f9467308308"));
  const Text plain = from_hex(
      "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a721c3c0c95956809532fcf0e2449a6"
      "b525"
      "b16aedf5aa0de657ba637b39");
  const Sealed sealed = cipher.seal(mbedtls_gcm_crypt_and_tag, from_hex("cafebabefacedbaddecaf888"),
                                    from_hex("feedfacedeadbeeffeedfacedeadbeefabaddad2"), plain);
  EXPECT_EQ(sealed.text, from_hex("42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e2329aca12e"
                                  "21d514b25466931c7d8f6a5aac84aa051ba30b396a0aac973d58e091"));
  EXPECT_EQ(sealed.tag, from_hex("5bc94fbc3221a5db94fae95ae7121a47"));
}

TEST_F(AesGcm, AgreesWithTheLibrary) {
  for (int round = 0; round < 3000; ++round) {
    Cipher cipher(some(16 + 8 * (random_() % 3)));
    const Text iv = some(round % 50 == 0 ? 16 : 12);
    const Text extra = some(random_() % 40);
    const Text plain = some(random_() % (round % 10 == 0 ? 5000 : 300));
    const Sealed expected = cipher.seal(__real_mbedtls_gcm_crypt_and_tag, iv, extra, plain);
    ASSERT_EQ(cipher.seal(mbedtls_gcm_crypt_and_tag, iv, extra, plain), expected) << plain.size();
    ASSERT_EQ(cipher.open(iv, extra, expected), plain) << plain.size();
  }
}

TEST_F(AesGcm, UsesTheLastKeyOfAContext) {
  Cipher cipher(some(16));
  const Text iv = some(12);
  const Text plain = some(100);
  for (const std::size_t key_bytes : {32U, 24U, 16U, 16U}) {
    const Text key = some(key_bytes);
    cipher.set_key(key);
    EXPECT_EQ(cipher.seal(mbedtls_gcm_crypt_and_tag, iv, {}, plain),
              Cipher(key).seal(__real_mbedtls_gcm_crypt_and_tag, iv, {}, plain));
  }
}

TEST_F(AesGcm, RefusesWhatWasChanged) {
  for (int round = 0; round < 300; ++round) {
    Cipher cipher(some(16));
    const Text iv = some(12);
    Text extra = some(13);
    Sealed sealed = cipher.seal(mbedtls_gcm_crypt_and_tag, iv, extra, some(1 + random_() % 400));
    Text& changed = round % 3 == 0 ? extra : round % 3 == 1 ? sealed.text : sealed.tag;
    changed[random_() % changed.size()] ^= static_cast<unsigned char>(1U << random_() % 8);
    ASSERT_EQ(cipher.open(iv, extra, sealed), std::nullopt);
  }
}

}  // namespace
}  // namespace tripod::tls
