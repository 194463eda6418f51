#include "platform/pki/key.h"

#include <mbedtls/error.h>

#include <array>
#include <format>
#include <span>

#include "platform/base/hash/sha256.h"
#include "platform/pki/key_request.h"
#include "platform/pki/x509/der.h"

namespace tripod::pki {
namespace {

constexpr std::size_t key_pem_bytes_max = 8192;
constexpr std::size_t key_info_bytes_max = 2048;

const unsigned char* unsigned_data(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

Bytes take_number(x509::der::Reader& reader) {
  BytesView digits = reader.take(x509::der::integer).value_or("");
  while (digits.starts_with('\0')) digits.remove_prefix(1);
  return Bytes(digits);
}

Result<std::string> write_key(const mbedtls_pk_context& key,
                              decltype(mbedtls_pk_write_key_pem) write) {
  std::array<unsigned char, key_pem_bytes_max> text{};
  if (const int code = write(&key, text.data(), text.size()); code != 0)
    return library_failure("writing a key", code);
  return std::string(reinterpret_cast<const char*>(text.data()));
}

}  // namespace

PublicKeyInfo::PublicKeyInfo(const mbedtls_pk_context& key) {
  namespace der = x509::der;
  std::array<unsigned char, key_info_bytes_max> buffer{};
  const int size = mbedtls_pk_write_pubkey_der(&key, buffer.data(), buffer.size());
  if (size <= 0) return;
  encoded.assign(buffer.end() - size, buffer.end());  // the library writes from the end
  der::Reader parts = der::Reader(encoded).enter(der::sequence);
  der::Reader algorithm = parts.enter(der::sequence);
  const BytesView kind = algorithm.take(der::oid).value_or("");
  if (kind == oid_curve_key) curve = algorithm.take(der::oid).value_or("");
  const BytesView bits = parts.take(der::bit_string).value_or("");
  if (kind != oid_rsa_key || bits.empty()) return;
  der::Reader numbers = der::Reader(bits.substr(1)).enter(der::sequence);
  modulus = take_number(numbers);
  exponent = take_number(numbers);
}

Result<> Key::generate(os::Entropy& entropy) {
  return read_private(make_p256_key(entropy), entropy);
}

Result<> Key::read_private(const std::string& pem, os::Entropy& entropy) {
  const int code = mbedtls_pk_parse_key(&context_, unsigned_data(pem), pem.size() + 1, nullptr, 0,
                                        draw_entropy, &entropy);
  return code == 0 ? Result<>() : library_failure("reading the key", code);
}

Result<> Key::read_public(const std::string& pem) {
  return read_public_der({pem.c_str(), pem.size() + 1});  // the library knows PEM by its final zero
}

Result<> Key::read_public_der(BytesView encoded) {
  const int code = mbedtls_pk_parse_public_key(&context_, unsigned_data(encoded), encoded.size());
  return code == 0 ? Result<>() : library_failure("reading the public key", code);
}

Result<std::string> Key::private_pem() const {
  return write_key(context_, mbedtls_pk_write_key_pem);
}

Result<std::string> Key::public_pem() const {
  return write_key(context_, mbedtls_pk_write_pubkey_pem);
}

Result<Bytes> Key::sign(BytesView message, os::Entropy& entropy) {
  const Bytes digest = sha256(message);
  std::array<unsigned char, MBEDTLS_PK_SIGNATURE_MAX_SIZE> signature{};
  std::size_t size = 0;
  const int code =
      mbedtls_pk_sign(&context_, MBEDTLS_MD_SHA256, unsigned_data(digest), digest.size(),
                      signature.data(), signature.size(), &size, draw_entropy, &entropy);
  if (code != 0) return library_failure("signing", code);
  return Bytes(reinterpret_cast<const char*>(signature.data()), size);
}

bool Key::has_signed(BytesView message, BytesView signature, SignatureScheme scheme,
                     mbedtls_md_type_t hash) {
  const mbedtls_md_info_t* function = mbedtls_md_info_from_type(hash);
  std::array<unsigned char, MBEDTLS_MD_MAX_SIZE> digest{};
  if (mbedtls_md(function, unsigned_data(message), message.size(), digest.data()) != 0)
    return false;
  const mbedtls_pk_rsassa_pss_options pss{hash, MBEDTLS_RSA_SALT_LEN_ANY};
  const bool is_pss = scheme == SignatureScheme::rsa_pss;
  const mbedtls_pk_type_t rsa_type = is_pss ? MBEDTLS_PK_RSASSA_PSS : MBEDTLS_PK_RSA;
  return mbedtls_pk_verify_ext(scheme == SignatureScheme::ecdsa ? MBEDTLS_PK_ECDSA : rsa_type,
                               is_pss ? &pss : nullptr, &context_, hash, digest.data(),
                               mbedtls_md_get_size(function), unsigned_data(signature),
                               signature.size()) == 0;
}

int draw_entropy(void* entropy, unsigned char* out, std::size_t size) {
  static_cast<os::Entropy*>(entropy)->fill(std::as_writable_bytes(std::span(out, size)));
  return 0;
}

std::unexpected<Error> library_failure(std::string_view doing, int code) {
  std::array<char, 128> text{};
  mbedtls_strerror(code, text.data(), text.size());
  return fail(ErrorCode::invalid, std::format("{}: {}", doing, text.data()));
}

}  // namespace tripod::pki
