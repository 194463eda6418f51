#pragma once
// A public or private key of mbedTLS. Its kind and its numbers are read from its encoding, because
// version 4 of the library hides them.
//
// Inside platform/pki and platform/tls only.

#include <mbedtls/pk.h>

#include <string>

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/os/clock.h"

namespace tripod::pki {

inline constexpr BytesView oid_p256 = "\x2a\x86\x48\xce\x3d\x03\x01\x07";
inline constexpr BytesView oid_p384("\x2b\x81\x04\x00\x22", 5);
inline constexpr BytesView oid_p521("\x2b\x81\x04\x00\x23", 5);
inline constexpr BytesView oid_curve_key = "\x2a\x86\x48\xce\x3d\x02\x01";
inline constexpr BytesView oid_rsa_key = "\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01";

/// What a SubjectPublicKeyInfo holds (RFC 5480, RFC 3279). It is empty for RSA far above 4096 bits.
struct PublicKeyInfo {
  explicit PublicKeyInfo(const mbedtls_pk_context& key);

  bool is_rsa() const { return !modulus.empty(); }

  Bytes encoded;
  Bytes curve;    // its OID
  Bytes modulus;  // big-endian, without leading zeros
  Bytes exponent;
};

enum class SignatureScheme : std::uint8_t { ecdsa, rsa_pkcs1, rsa_pss };

class Key {
 public:
  Key() { mbedtls_pk_init(&context_); }
  ~Key() { mbedtls_pk_free(&context_); }
  Key(const Key&) = delete;
  Key& operator=(const Key&) = delete;

  /// On the curve P-256.
  Result<> generate(os::Entropy& entropy);
  Result<> read_private(const std::string& pem, os::Entropy& entropy);
  Result<> read_public(const std::string& pem);
  Result<> read_public_der(BytesView encoded);

  mbedtls_pk_context& context() { return context_; }
  PublicKeyInfo info() const { return PublicKeyInfo(context_); }
  std::size_t bits() const { return mbedtls_pk_get_bitlen(&context_); }
  Result<std::string> private_pem() const;
  Result<std::string> public_pem() const;

  /// With SHA-256: ECDSA in DER, or RSA as in PKCS #1 v1.5.
  Result<Bytes> sign(BytesView message, os::Entropy& entropy);
  bool has_signed(BytesView message, BytesView signature, SignatureScheme scheme,
                  mbedtls_md_type_t hash);

 private:
  mbedtls_pk_context context_;
};

/// The callback through which mbedTLS draws from an os::Entropy.
int draw_entropy(void* entropy, unsigned char* out, std::size_t size);
std::unexpected<Error> library_failure(std::string_view doing, int code);

}  // namespace tripod::pki
