#include "platform/pki/web_signature.h"

extern "C" {  // which this header forgets
#include <mbedtls/psa_util.h>
}

#include <algorithm>
#include <array>
#include <format>

#include "platform/base/encoding/base64.h"
#include "platform/base/hash/sha256.h"
#include "platform/pki/key.h"

namespace tripod::pki {
namespace {

constexpr std::size_t curve_bits = 256;
constexpr std::size_t coordinate_bytes = 32;
constexpr std::size_t rsa_bits_min = 2048;
constexpr std::size_t rsa_bits_max = 4096;
constexpr std::size_t key_bytes_max = 4096;
constexpr std::size_t foreign_rsa_bits_min = 1024;

struct WebAlgorithm {
  std::string_view name;
  SignatureScheme scheme;
  mbedtls_md_type_t hash;
  std::size_t curve_bits = 0;
  BytesView curve_oid = {};  // RFC 5480

  std::size_t coordinate_bytes() const { return (curve_bits + 7) / 8; }
};
constexpr WebAlgorithm web_algorithms[] = {
    {"RS256", SignatureScheme::rsa_pkcs1, MBEDTLS_MD_SHA256},
    {"RS384", SignatureScheme::rsa_pkcs1, MBEDTLS_MD_SHA384},
    {"RS512", SignatureScheme::rsa_pkcs1, MBEDTLS_MD_SHA512},
    {"PS256", SignatureScheme::rsa_pss, MBEDTLS_MD_SHA256},
    {"PS384", SignatureScheme::rsa_pss, MBEDTLS_MD_SHA384},
    {"PS512", SignatureScheme::rsa_pss, MBEDTLS_MD_SHA512},
    {"ES256", SignatureScheme::ecdsa, MBEDTLS_MD_SHA256, 256, oid_p256},
    {"ES384", SignatureScheme::ecdsa, MBEDTLS_MD_SHA384, 384, oid_p384},
    {"ES512", SignatureScheme::ecdsa, MBEDTLS_MD_SHA512, 521, oid_p521},
};

Result<WebAlgorithm> find_web_algorithm(std::string_view name) {
  const auto* found = std::ranges::find(web_algorithms, name, &WebAlgorithm::name);
  if (found != std::end(web_algorithms)) return *found;
  return fail(ErrorCode::invalid, "an unknown signature algorithm");
}

const unsigned char* data_of(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

bool is_curve(const Key& key) {
  return !key.info().curve.empty();
}

/// For the keys of the cluster's own tokens.
Result<> check_token_key(const Key& key) {
  const PublicKeyInfo info = key.info();
  if (!info.curve.empty() && key.bits() == curve_bits) return {};
  if (info.is_rsa() && key.bits() >= rsa_bits_min && key.bits() <= rsa_bits_max) return {};
  return fail(ErrorCode::invalid, "expected a key on the curve P-256, or RSA of 2048 to 4096 bits");
}

Result<> read_key_for(Key& key, const WebAlgorithm& algorithm, const std::string& pem) {
  TRY(key.read_public(pem));
  const bool fits =
      algorithm.scheme == SignatureScheme::ecdsa
          ? is_curve(key) && key.bits() == algorithm.curve_bits
          : key.info().is_rsa() && key.bits() >= foreign_rsa_bits_min && key.bits() <= rsa_bits_max;
  if (fits) return {};
  return fail(ErrorCode::invalid, std::format("expected a key for {}", algorithm.name));
}

Bytes text_of(const unsigned char* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

/// One value in DER: its tag, its length, and what is in it.
Bytes der(char tag, BytesView content) {
  Bytes out(1, tag);
  const std::size_t size = content.size();
  if (size >= 256) {
    out += {'\x82', static_cast<char>(size >> 8)};
  } else if (size >= 128) {
    out += '\x81';
  }
  out += static_cast<char>(size & 0xff);
  return out.append(content);
}

/// An unsigned number: zeros in front only where the sign needs one.
Bytes der_number(BytesView digits) {
  while (digits.size() > 1 && digits.front() == 0) digits.remove_prefix(1);
  const bool looks_negative = !digits.empty() && (digits.front() & '\x80') != 0;
  return der('\x02', Bytes(looks_negative ? 1 : 0, '\0').append(digits));
}

Result<> verify_with(Key& key, const WebAlgorithm& algorithm, BytesView text, BytesView signature) {
  const auto refused = [] { return fail(ErrorCode::denied, "the signature does not fit"); };
  Bytes checked(signature);
  if (algorithm.scheme == SignatureScheme::ecdsa) {
    if (signature.size() != 2 * algorithm.coordinate_bytes()) return refused();
    std::array<unsigned char, MBEDTLS_PK_SIGNATURE_MAX_SIZE> der{};
    std::size_t size = 0;
    if (mbedtls_ecdsa_raw_to_der(algorithm.curve_bits, data_of(signature), signature.size(),
                                 der.data(), der.size(), &size) != 0) {
      return refused();
    }
    checked = text_of(der.data(), size);
  }
  if (!key.has_signed(text, checked, algorithm.scheme, algorithm.hash)) return refused();
  return {};
}

}  // namespace

Result<WebKey> describe_web_key(const std::string& public_pem) {
  Key key;
  TRY(key.read_public(public_pem));
  TRY(check_token_key(key));
  const PublicKeyInfo info = key.info();
  const std::string id = to_base64_url(sha256(info.encoded));
  if (info.is_rsa()) return WebKey{id, "RS256", info.modulus, info.exponent};
  // Such a key ends with its point: 4, x, y.
  const Bytes point = info.encoded.substr(info.encoded.size() - 2 * coordinate_bytes);
  return WebKey{id, "ES256", point.substr(0, coordinate_bytes), point.substr(coordinate_bytes)};
}

Result<std::string> public_key_of(const WebKey& key) {
  constexpr char sequence = '\x30';
  constexpr char bits = '\x03';
  constexpr char oid = '\x06';
  // RFC 5480 and RFC 3279: the kind of a key, before its numbers.
  static constexpr BytesView of_curve = "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01";
  static constexpr BytesView of_rsa("\x30\x0d\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00",
                                    15);
  if (std::max(key.first.size(), key.second.size()) > key_bytes_max / 4)
    return fail(ErrorCode::too_large, "the key is too long");
  const WebAlgorithm algorithm = TRY(find_web_algorithm(key.algorithm));
  Bytes content;
  if (const std::size_t size = algorithm.coordinate_bytes(); size > 0) {
    if (key.first.size() != size || key.second.size() != size) {
      return fail(ErrorCode::invalid,
                  std::format("expected a point of the curve P-{}", algorithm.curve_bits));
    }
    content = der(sequence, Bytes(of_curve) + der(oid, algorithm.curve_oid)) +
              der(bits, Bytes("\0\x04", 2) + key.first + key.second);
  } else {
    const Bytes numbers = der(sequence, der_number(key.first) + der_number(key.second));
    content = Bytes(of_rsa) + der(bits, Bytes(1, '\0') + numbers);
  }
  std::string pem = std::format("-----BEGIN PUBLIC KEY-----\n{}\n-----END PUBLIC KEY-----\n",
                                to_base64(der(sequence, content)));
  Key read;
  TRY(read_key_for(read, algorithm, pem));
  return pem;
}

Result<std::string> public_half(const std::string& private_pem, os::Entropy& entropy) {
  Key key;
  TRY(key.read_private(private_pem, entropy));
  TRY(check_token_key(key));
  return key.public_pem();
}

Result<Bytes> sign_token(const std::string& private_pem, BytesView text, os::Entropy& entropy) {
  Key key;
  TRY(key.read_private(private_pem, entropy));
  TRY(check_token_key(key));
  Bytes signature = TRY(key.sign(text, entropy));
  if (!is_curve(key)) return signature;
  std::array<unsigned char, 2 * coordinate_bytes> raw{};
  std::size_t size = 0;
  const int code = mbedtls_ecdsa_der_to_raw(curve_bits, data_of(signature), signature.size(),
                                            raw.data(), raw.size(), &size);
  if (code != 0) return library_failure("signing", code);
  return text_of(raw.data(), size);
}

Result<> verify_token(const std::string& public_pem, BytesView text, BytesView signature) {
  Key key;
  TRY(key.read_public(public_pem));
  TRY(check_token_key(key));
  const WebAlgorithm algorithm = TRY(find_web_algorithm(is_curve(key) ? "ES256" : "RS256"));
  return verify_with(key, algorithm, text, signature);
}

Result<> verify_token_by(std::string_view algorithm, const std::string& public_pem, BytesView text,
                         BytesView signature) {
  const WebAlgorithm found = TRY(find_web_algorithm(algorithm));
  Key key;
  TRY(read_key_for(key, found, public_pem));
  return verify_with(key, found, text, signature);
}

}  // namespace tripod::pki
