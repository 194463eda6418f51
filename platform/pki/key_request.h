#pragma once
// Keys for other programs, and the requests (PKCS #10, RFC 2986) that prove their possession and
// say nothing else. Pure but for the entropy.

#include <array>
#include <string>

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/os/clock.h"

namespace tripod::pki {

inline constexpr std::array<std::string_view, 6> key_types{"RSA3072",   "RSA4096",   "ECDSAP256",
                                                           "ECDSAP384", "ECDSAP521", "ED25519"};

struct KeyRequest {
  std::string key_pem;  // "PRIVATE KEY" (PKCS #8)
  Bytes request;        // DER
};

/// A new key of one of the `key_types`; `unsupported` for another type. RSA takes seconds.
Result<KeyRequest> make_key_request(std::string_view key_type, os::Entropy& entropy);

/// A new key on the curve P-256, as "PRIVATE KEY" (PKCS #8).
std::string make_p256_key(os::Entropy& entropy);

/// The SubjectPublicKeyInfo of a request in DER; empty if it is no request.
Bytes public_key_of_request(BytesView request);

/// Fails with `invalid` for what is no request, `unsupported` for a key that is none of the
/// `key_types`, and `denied` unless that key has signed the request.
Result<> verify_key_request(BytesView request);

}  // namespace tripod::pki
