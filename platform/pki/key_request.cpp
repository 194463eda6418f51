#include "platform/pki/key_request.h"

#include <nettle/bignum.h>
#include <nettle/ecc-curve.h>
#include <nettle/ecdsa.h>
#include <nettle/eddsa.h>
#include <nettle/rsa.h>

#include <algorithm>
#include <format>

#include "platform/base/hash/sha256.h"
#include "platform/pki/key.h"
#include "platform/pki/pem.h"
#include "platform/pki/x509/fields.h"

namespace tripod::pki {
namespace {

namespace der = x509::der;

constexpr BytesView der_zero("\x02\x01\x00", 3);
constexpr BytesView der_null("\x05\x00", 2);
// RFC 5758 and RFC 4055.
constexpr BytesView oid_ecdsa_sha256 = "\x2a\x86\x48\xce\x3d\x04\x03\x02";
constexpr BytesView oid_rsa_sha256 = "\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0b";

struct Curve {
  std::string_view key_type;
  BytesView oid;
  const ecc_curve* (*get)();
};
constexpr Curve curves[] = {{"ECDSAP256", oid_p256, nettle_get_secp_256r1},
                            {"ECDSAP384", oid_p384, nettle_get_secp_384r1},
                            {"ECDSAP521", oid_p521, nettle_get_secp_521r1}};

struct SignatureAlgorithm {
  BytesView oid;
  SignatureScheme scheme;
  mbedtls_md_type_t hash;
};
constexpr SignatureAlgorithm signature_algorithms[] = {
    {oid_ecdsa_sha256, SignatureScheme::ecdsa, MBEDTLS_MD_SHA256},
    {"\x2a\x86\x48\xce\x3d\x04\x03\x03", SignatureScheme::ecdsa, MBEDTLS_MD_SHA384},
    {"\x2a\x86\x48\xce\x3d\x04\x03\x04", SignatureScheme::ecdsa, MBEDTLS_MD_SHA512},
    {oid_rsa_sha256, SignatureScheme::rsa_pkcs1, MBEDTLS_MD_SHA256},
    {"\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0c", SignatureScheme::rsa_pkcs1, MBEDTLS_MD_SHA384},
    {"\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0d", SignatureScheme::rsa_pkcs1, MBEDTLS_MD_SHA512}};

const std::uint8_t* octets(BytesView bytes) {
  return reinterpret_cast<const std::uint8_t*>(bytes.data());
}
std::uint8_t* writable_octets(Bytes& bytes) {
  return reinterpret_cast<std::uint8_t*>(bytes.data());
}

void fill_random(void* entropy, std::size_t size, std::uint8_t* out) {
  static_cast<os::Entropy*>(entropy)->fill(std::as_writable_bytes(std::span(out, size)));
}

/// A structure of Nettle or GMP that is cleared at the end of its scope.
template <typename T, auto init, auto clear>
struct Scoped {
  explicit Scoped(auto... arguments) { init(&value, arguments...); }
  ~Scoped() { clear(&value); }
  Scoped(const Scoped&) = delete;
  Scoped& operator=(const Scoped&) = delete;
  T value;
};
using Number = Scoped<std::remove_extent_t<mpz_t>, mpz_init, mpz_clear>;

Bytes big_endian(mpz_srcptr number, std::size_t size) {
  Bytes bytes(size, '\0');
  nettle_mpz_get_str_256(size, writable_octets(bytes), number);
  return bytes;
}

Bytes der_integer(mpz_srcptr number) {
  return der::encode(der::integer, big_endian(number, nettle_mpz_sizeinbase_256_s(number)));
}
Bytes der_bits(BytesView bytes) {
  return der::encode(der::bit_string, '\0' + Bytes(bytes));
}
Bytes der_sequence(std::initializer_list<BytesView> elements) {
  Bytes content;
  for (const BytesView element : elements) content += element;
  return der::encode(der::sequence, content);
}
Bytes der_algorithm(BytesView oid, BytesView parameters = {}) {
  return der_sequence({der::encode(der::oid, oid), parameters});
}

struct EncodedKey {
  Bytes algorithm;
  Bytes public_key;
  Bytes private_key;

  /// The CertificationRequestInfo, without subject and attributes.
  Bytes to_be_signed() const {
    return der_sequence({der_zero, der_sequence({}),
                         der_sequence({algorithm, der_bits(public_key)}),
                         der::encode(der::constructed_field, "")});
  }
  std::string pem() const {
    const Bytes secret = der::encode(der::octet_string, private_key);
    return write_pem("PRIVATE KEY", der_sequence({der_zero, algorithm, secret}));
  }
  KeyRequest with_signature(BytesView signature_algorithm, BytesView signature) const {
    return {pem(), der_sequence({to_be_signed(), signature_algorithm, der_bits(signature)})};
  }
};

/// RFC 8017, A.1.
Result<KeyRequest> make_rsa_request(unsigned bits, os::Entropy& entropy) {
  constexpr unsigned exponent = 65537;
  Scoped<rsa_public_key, rsa_public_key_init, rsa_public_key_clear> open;
  Scoped<rsa_private_key, rsa_private_key_init, rsa_private_key_clear> secret;
  mpz_set_ui(open.value.e, exponent);
  if (!rsa_generate_keypair(&open.value, &secret.value, &entropy, fill_random, nullptr, nullptr,
                            bits, 0))
    return fail(ErrorCode::invalid, "the RSA key could not be generated");
  const Bytes numbers = der_integer(open.value.n) + der_integer(open.value.e);
  const rsa_private_key& own = secret.value;
  const EncodedKey key{
      der_algorithm(oid_rsa_key, der_null), der_sequence({numbers}),
      der_sequence({der_zero, numbers, der_integer(own.d), der_integer(own.p), der_integer(own.q),
                    der_integer(own.a), der_integer(own.b), der_integer(own.c)})};
  Number signature;
  if (!rsa_sha256_sign_digest_tr(&open.value, &own, &entropy, fill_random,
                                 octets(sha256(key.to_be_signed())), &signature.value))
    return fail(ErrorCode::invalid, "the new RSA key could not sign");
  return key.with_signature(der_algorithm(oid_rsa_sha256, der_null),
                            big_endian(&signature.value, open.value.size));
}

using Scalar = Scoped<ecc_scalar, ecc_scalar_init, ecc_scalar_clear>;

/// RFC 5480 and RFC 5915. `scalar` gets the private key.
EncodedKey make_ecdsa_key(const Curve& curve, Scalar& scalar, os::Entropy& entropy) {
  Scoped<ecc_point, ecc_point_init, ecc_point_clear> point(curve.get());
  ecdsa_generate_keypair(&point.value, &scalar.value, &entropy, fill_random);
  Number x;
  Number y;
  Number secret;
  ecc_point_get(&point.value, &x.value, &y.value);
  ecc_scalar_get(&scalar.value, &secret.value);
  const std::size_t size = (ecc_bit_size(curve.get()) + 7) / 8;
  const Bytes uncompressed = '\4' + big_endian(&x.value, size) + big_endian(&y.value, size);
  return {der_algorithm(oid_curve_key, der::encode(der::oid, curve.oid)), uncompressed,
          der_sequence({der::encode(der::integer, "\1"),
                        der::encode(der::octet_string, big_endian(&secret.value, size)),
                        der::encode(der::constructed_field + 1, der_bits(uncompressed))})};
}

KeyRequest make_ecdsa_request(const Curve& curve, os::Entropy& entropy) {
  Scalar scalar(curve.get());
  const EncodedKey key = make_ecdsa_key(curve, scalar, entropy);
  const Bytes digest = sha256(key.to_be_signed());
  Scoped<dsa_signature, dsa_signature_init, dsa_signature_clear> signature;
  ecdsa_sign(&scalar.value, &entropy, fill_random, digest.size(), octets(digest), &signature.value);
  return key.with_signature(
      der_algorithm(oid_ecdsa_sha256),
      der_sequence({der_integer(signature.value.r), der_integer(signature.value.s)}));
}

/// RFC 8410.
KeyRequest make_ed25519_request(os::Entropy& entropy) {
  Bytes seed(ED25519_KEY_SIZE, '\0');
  Bytes open(ED25519_KEY_SIZE, '\0');
  fill_random(&entropy, seed.size(), writable_octets(seed));
  ed25519_sha512_public_key(writable_octets(open), octets(seed));
  const EncodedKey key{der_algorithm(x509::oid_ed25519), open,
                       der::encode(der::octet_string, seed)};
  const Bytes message = key.to_be_signed();
  Bytes signature(ED25519_SIGNATURE_SIZE, '\0');
  ed25519_sha512_sign(octets(open), octets(seed), message.size(), octets(message),
                      writable_octets(signature));
  return key.with_signature(key.algorithm, signature);
}

/// The parts of a request. It borrows from its input.
struct RequestParts {
  explicit RequestParts(BytesView request) {
    der::Reader whole(request);
    der::Reader parts = whole.enter(der::sequence);
    signed_part = parts.take(der::sequence).value_or("");
    signature_algorithm = parts.enter(der::sequence).take(der::oid).value_or("");
    signature = take_bits(parts);
    der::Reader info(signed_part);
    const bool has_subject = info.take(der::integer) && info.take(der::sequence);
    key_info = info.take(der::sequence).value_or("");
    der::Reader key_parts(key_info);
    der::Reader algorithm = key_parts.enter(der::sequence);
    key_algorithm = algorithm.take(der::oid).value_or("");
    curve = algorithm.take(der::oid).value_or("");
    key = take_bits(key_parts);
    is_complete = has_subject && !key.empty() && !signature.empty() && parts.empty() &&
                  whole.empty() && key_parts.empty();
  }
  static BytesView take_bits(der::Reader& reader) {
    const BytesView bits = reader.take(der::bit_string).value_or("");
    return bits.starts_with('\0') ? bits.substr(1) : BytesView();
  }

  BytesView signed_part, signature_algorithm, signature, key_info, key_algorithm, curve, key;
  bool is_complete = false;
};

/// Before any arithmetic: whoever asks could choose a key that takes minutes to check.
Result<> check_key_type(const RequestParts& parts) {
  if (parts.key_algorithm == x509::oid_ed25519) return {};
  if (parts.key_algorithm == oid_curve_key) {
    if (std::ranges::contains(curves, parts.curve, &Curve::oid)) return {};
    return fail(ErrorCode::unsupported, "elliptic public keys must use curve P256, P384, or P521");
  }
  if (parts.key_algorithm != oid_rsa_key) {
    return fail(ErrorCode::unsupported,
                "unknown public key type; supported types are Ed25519, ECDSA, and RSA");
  }
  der::Reader numbers = der::Reader(parts.key).enter(der::sequence);
  BytesView modulus = numbers.take(der::integer).value_or("");
  while (modulus.starts_with('\0')) modulus.remove_prefix(1);
  if (modulus.size() * 8 != 3072 && modulus.size() * 8 != 4096)
    return fail(ErrorCode::unsupported, "RSA keys must have modulus size 3072 or 4096");
  if (numbers.take(der::integer).value_or("").size() > sizeof(std::int32_t))
    return fail(ErrorCode::unsupported, "the exponent of an RSA key must be below 2^31");
  return {};
}

bool is_signed_by_own_key(const RequestParts& parts) {
  const Bytes message = der::encode(der::sequence, parts.signed_part);
  if (parts.key_algorithm == x509::oid_ed25519) {
    return parts.signature_algorithm == x509::oid_ed25519 && parts.key.size() == ED25519_KEY_SIZE &&
           parts.signature.size() == ED25519_SIGNATURE_SIZE &&
           ed25519_sha512_verify(octets(parts.key), message.size(), octets(message),
                                 octets(parts.signature)) != 0;
  }
  const auto* algorithm =
      std::ranges::find(signature_algorithms, parts.signature_algorithm, &SignatureAlgorithm::oid);
  if (algorithm == std::end(signature_algorithms)) return false;
  Key key;
  return key.read_public_der(der::encode(der::sequence, parts.key_info)) &&
         key.has_signed(message, parts.signature, algorithm->scheme, algorithm->hash);
}

}  // namespace

Result<KeyRequest> make_key_request(std::string_view key_type, os::Entropy& entropy) {
  if (key_type == "RSA3072") return make_rsa_request(3072, entropy);
  if (key_type == "RSA4096") return make_rsa_request(4096, entropy);
  if (key_type == "ED25519") return make_ed25519_request(entropy);
  const auto* curve = std::ranges::find(curves, key_type, &Curve::key_type);
  if (curve != std::end(curves)) return make_ecdsa_request(*curve, entropy);
  return fail(ErrorCode::unsupported, std::format("unknown key type \"{}\"", key_type));
}

std::string make_p256_key(os::Entropy& entropy) {
  const Curve& curve = *std::ranges::find(curves, oid_p256, &Curve::oid);
  Scalar scalar(curve.get());
  return make_ecdsa_key(curve, scalar, entropy).pem();
}

Bytes public_key_of_request(BytesView request) {
  const RequestParts parts(request);
  return parts.is_complete ? der::encode(der::sequence, parts.key_info) : Bytes();
}

Result<> verify_key_request(BytesView request) {
  const RequestParts parts(request);
  if (!parts.is_complete) return fail(ErrorCode::invalid, "must be a valid PKCS#10 CSR");
  TRY(check_key_type(parts));
  if (!is_signed_by_own_key(parts)) return fail(ErrorCode::denied, "invalid signature");
  return {};
}

}  // namespace tripod::pki
