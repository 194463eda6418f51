#include "platform/pki/passphrase.h"

#include <mbedtls/pkcs5.h>

#include "platform/base/check.h"
#include "platform/pki/value_cipher.h"

namespace tripod::pki {
namespace {

constexpr std::string_view file_magic = "tripod-encrypted-1\n";
constexpr std::size_t file_salt_bytes = 16;

Bytes file_key(std::string_view passphrase, BytesView salt) {
  constexpr unsigned iterations = 600'000;
  constexpr std::uint32_t key_bytes = 32;
  Bytes key(key_bytes, '\0');
  const int code = mbedtls_pkcs5_pbkdf2_hmac_ext(
      MBEDTLS_MD_SHA256, reinterpret_cast<const unsigned char*>(passphrase.data()),
      passphrase.size(), reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
      iterations, key_bytes, reinterpret_cast<unsigned char*>(key.data()));
  CHECK(code == 0);
  return key;
}

}  // namespace

bool is_encrypted_file(BytesView file) {
  return file.starts_with(file_magic);
}

Bytes encrypt_file(BytesView plain, std::string_view passphrase, os::Entropy& entropy) {
  Bytes salt(file_salt_bytes, '\0');
  entropy.fill(std::as_writable_bytes(std::span(salt)));
  const Bytes header = Bytes(file_magic) + salt;
  return header + seal_gcm(file_key(passphrase, salt), plain, header, entropy);
}

Result<Bytes> decrypt_file(BytesView file, std::string_view passphrase) {
  CHECK(is_encrypted_file(file));
  const BytesView header = file.substr(0, file_magic.size() + file_salt_bytes);
  auto plain = open_gcm(file_key(passphrase, header.substr(file_magic.size())),
                        file.substr(header.size()), header);
  if (!plain) return fail(ErrorCode::denied, "wrong passphrase, or the file is damaged");
  return plain;
}

}  // namespace tripod::pki
