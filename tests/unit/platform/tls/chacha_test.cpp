// ChaCha20-Poly1305 through platform/tls/aead.cpp, against mbedTLS's own implementation.

#include <gtest/gtest.h>
#include <mbedtls/chachapoly.h>

#include <optional>
#include <random>
#include <vector>

extern "C" decltype(mbedtls_chachapoly_encrypt_and_tag) __real_mbedtls_chachapoly_encrypt_and_tag;

namespace tripod::tls {
namespace {

class ChaChaPoly : public testing::Test {
 protected:
  using Octets = std::vector<unsigned char>;

  struct Record {
    Octets nonce, extra, text, tag;

    bool operator==(const Record&) const = default;
  };

  void SetUp() override { mbedtls_chachapoly_init(&context_); }
  void TearDown() override { mbedtls_chachapoly_free(&context_); }

  Octets some(std::size_t size) {
    Octets bytes(size);
    for (unsigned char& byte : bytes) byte = static_cast<unsigned char>(random_());
    return bytes;
  }

  void change_key() { ASSERT_EQ(mbedtls_chachapoly_setkey(&context_, some(32).data()), 0); }

  /// In place, as sessions do.
  Record seal(decltype(mbedtls_chachapoly_encrypt_and_tag)* encrypt, Record record) {
    record.tag.resize(16);
    EXPECT_EQ(
        encrypt(&context_, record.text.size(), record.nonce.data(), record.extra.data(),
                record.extra.size(), record.text.data(), record.text.data(), record.tag.data()),
        0);
    return record;
  }

  std::optional<Octets> open(Record record) {
    const int code = mbedtls_chachapoly_auth_decrypt(
        &context_, record.text.size(), record.nonce.data(), record.extra.data(),
        record.extra.size(), record.tag.data(), record.text.data(), record.text.data());
    if (code == 0) return record.text;
    EXPECT_EQ(code, MBEDTLS_ERR_CHACHAPOLY_AUTH_FAILED);
    EXPECT_EQ(record.text, Octets(record.text.size(), 0));
    return std::nullopt;
  }

 private:
  std::mt19937 random_{1};
  mbedtls_chachapoly_context context_{};
};

TEST_F(ChaChaPoly, AgreesWithMbedTlsAtAllSizesAndAfterAChangeOfKey) {
  for (std::size_t size = 0; size < 17'000; size += size < 600 ? 1 : 331) {
    if (size % 3 == 0) change_key();
    const Record plain{some(12), some(size % 35), some(size)};
    const Record expected = seal(__real_mbedtls_chachapoly_encrypt_and_tag, plain);
    ASSERT_EQ(seal(mbedtls_chachapoly_encrypt_and_tag, plain), expected) << size;
    ASSERT_EQ(open(expected), plain.text) << size;
  }
}

TEST_F(ChaChaPoly, RefusesAChangeOfAnyByte) {
  change_key();
  const Record plain{some(12), some(13), some(300)};
  const Record sealed = seal(mbedtls_chachapoly_encrypt_and_tag, plain);
  for (const auto part : {&Record::nonce, &Record::extra, &Record::text, &Record::tag}) {
    for (std::size_t at = 0; at < (sealed.*part).size(); ++at) {
      Record changed = sealed;
      (changed.*part)[at] ^= 1U;
      ASSERT_EQ(open(changed), std::nullopt) << at;
    }
  }
  EXPECT_EQ(open(sealed), plain.text);
}

}  // namespace
}  // namespace tripod::tls
