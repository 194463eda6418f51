// Checking a signature costs what the signer's key asks for: 0.4 s for RSA of 8192 bits with an
// exponent as long, and a stranger may show nine such certificates. The library has no limit of its
// own. So the linker puts this function in front of the library's (CMakeLists.txt), and no
// certificate with such a key is ever read.

#include "platform/pki/key.h"

namespace {

constexpr std::size_t rsa_bytes_max = 4096 / 8;
constexpr std::size_t exponent_bytes_max = 4;  // 65537 everywhere

bool is_modest(const mbedtls_pk_context& key) {
  const tripod::pki::PublicKeyInfo info(key);
  return !info.encoded.empty() && info.modulus.size() <= rsa_bytes_max &&
         info.exponent.size() <= exponent_bytes_max;
}

}  // namespace

extern "C" {

/// The library's own.
int __real_mbedtls_pk_parse_subpubkey(unsigned char** at, const unsigned char* end,
                                      mbedtls_pk_context* key);
/// What everybody who calls mbedtls_pk_parse_subpubkey gets.
int __wrap_mbedtls_pk_parse_subpubkey(unsigned char** at, const unsigned char* end,
                                      mbedtls_pk_context* key);

int __wrap_mbedtls_pk_parse_subpubkey(unsigned char** at, const unsigned char* end,
                                      mbedtls_pk_context* key) {
  const int code = __real_mbedtls_pk_parse_subpubkey(at, end, key);
  return code != 0 || is_modest(*key) ? code : MBEDTLS_ERR_PK_INVALID_PUBKEY;
}
}
