#include "platform/pki/password_hash.h"

#include <gtest/gtest.h>
#include <mbedtls/pkcs5.h>

#include "platform/base/bytes.h"
#include "platform/base/hash/pbkdf2.h"

namespace tripod::pki {
namespace {

constexpr PasswordSalt salt{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};

std::string pbkdf2_in_hex(BytesView password, BytesView salt_bytes, unsigned iterations,
                          std::size_t size) {
  Bytes key(size, '\0');
  pbkdf2_sha256(password, salt_bytes, iterations, std::as_writable_bytes(std::span(key)));
  return to_hex(key);
}

TEST(Pbkdf2, gives_the_results_of_rfc_7914) {
  EXPECT_EQ(pbkdf2_in_hex("passwd", "salt", 1, 64),
            "55ac046e56e3089fec1691c22544b605f94185216dde0465e68b9d57c20dacbc"
            "49ca9cccf179b645991664b39d77ef317c71b845b1e30bd509112041d3a19783");
  EXPECT_EQ(pbkdf2_in_hex("Password", "NaCl", 80'000, 64),
            "4ddcd8f60b98be21830cee5ef22701f9641a4418d04c0414aeff08876b34ab56"
            "a1d425a1225833549adb841b51c9b3176a272bdebba1d078478f62b397f33c8d");
}

// Release 0.3.0 made its hashes and keys with this function. HMAC hashes keys above 64 bytes first.
TEST(Pbkdf2, agrees_with_mbedtls_for_passwords_of_any_length_and_bytes) {
  const Bytes salt_bytes(salt.begin(), salt.end());
  for (Bytes password; password.size() <= 257; password += static_cast<char>(password.size())) {
    std::array<unsigned char, 32> key{};
    ASSERT_EQ(mbedtls_pkcs5_pbkdf2_hmac_ext(
                  MBEDTLS_MD_SHA256, reinterpret_cast<const unsigned char*>(password.data()),
                  password.size(), salt.data(), salt.size(), 3, 32, key.data()),
              0);
    EXPECT_EQ(pbkdf2_in_hex(password, salt_bytes, 3, key.size()),
              to_hex(Bytes(key.begin(), key.end())));
  }
}

TEST(PasswordHash, a_hash_with_zero_iterations_matches_nothing) {
  std::string hash = hash_password("secret", salt, 1);
  hash.replace(hash.find("$1$"), 3, "$0$");
  EXPECT_FALSE(password_matches("secret", hash));
}

TEST(PasswordHash, has_the_documented_form) {
  // Reference: Python's hashlib.pbkdf2_hmac("sha256", b"secret", bytes(range(1, 17)), 4096).
  EXPECT_EQ(
      hash_password("secret", salt, 4096),
      "pbkdf2-sha256$4096$AQIDBAUGBwgJCgsMDQ4PEA==$5fkbUT8i7Lk3tOnTwBj8R0QoKLJRkj3fUj4t240H4+w=");
}

TEST(PasswordHash, only_the_password_itself_matches) {
  const std::string hash = hash_password("secret", salt, 10);
  EXPECT_TRUE(password_matches("secret", hash));
  EXPECT_FALSE(password_matches("Secret", hash));
  EXPECT_FALSE(password_matches("", hash));
  EXPECT_TRUE(password_matches("", hash_password("", salt, 10)));
}

TEST(PasswordHash, what_is_no_hash_matches_nothing) {
  for (const std::string_view hash :
       {"", "$2a$10$bcrypt", "pbkdf2-sha256$",
        "pbkdf2-sha256$0$AQ==$AQ==", "pbkdf2-sha256$99999999999$AQIDBAUGBwgJCgsMDQ4PEA==$AQ==",
        "pbkdf2-sha256$10$AQIDBAUGBwgJCgsMDQ4PEA==$",
        "pbkdf2-sha256$10$AQIDBAUGBwgJCgsMDQ4PEA==", "pbkdf2-sha256$10$????$AQ=="}) {
    EXPECT_FALSE(password_matches("", hash)) << hash;
  }
}

}  // namespace
}  // namespace tripod::pki
