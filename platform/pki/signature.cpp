#include "platform/pki/signature.h"

#include "platform/pki/key.h"

namespace tripod::pki {
namespace {

Result<> check_signing_key(const Key& key) {
  if (key.bits() == 256 && !key.info().curve.empty()) return {};
  return fail(ErrorCode::invalid,
              "the key is not one on the curve P-256, as `tripod pki update-key` makes them");
}

}  // namespace

Result<SigningKeys> make_signing_keys(os::Entropy& entropy) {
  Key key;
  TRY(key.generate(entropy));
  SigningKeys keys;
  keys.private_pem = TRY(key.private_pem());
  keys.public_pem = TRY(key.public_pem());
  return keys;
}

Result<Bytes> sign(const std::string& private_pem, BytesView message, os::Entropy& entropy) {
  Key key;
  TRY(key.read_private(private_pem, entropy));
  TRY(check_signing_key(key));
  return key.sign(message, entropy);
}

Result<> verify(const std::string& public_pem, BytesView message, BytesView signature) {
  Key key;
  TRY(key.read_public(public_pem));
  TRY(check_signing_key(key));
  if (key.has_signed(message, signature, SignatureScheme::ecdsa, MBEDTLS_MD_SHA256)) return {};
  return fail(ErrorCode::denied, "the signature is not by this key, or not over this");
}

Result<std::string> canonical_public_key(const std::string& public_pem) {
  Key key;
  if (key.read_public(public_pem) && check_signing_key(key)) return key.public_pem();
  return fail(ErrorCode::invalid, "expected a public key on the curve P-256, in PEM");
}

}  // namespace tripod::pki
