#pragma once
// The parts of a certificate in DER, whatever its algorithms are. Pure.

#include "platform/pki/x509/der.h"

namespace tripod::x509 {

inline constexpr BytesView oid_ed25519 = "\x2b\x65\x70";

/// The contents of the fields of a TBSCertificate (RFC 5280, 4.1), as far as they can be found.
struct Fields {
  explicit Fields(BytesView encoded) {
    der::Reader body = der::Reader(encoded).enter(der::sequence).enter(der::sequence);
    body.take(der::constructed_field + 0);  // version
    serial = body.take(der::integer).value_or("");
    signature_algorithm = body.take(der::sequence).value_or("");
    issuer = body.take(der::sequence).value_or("");
    validity = body.take(der::sequence).value_or("");
    subject = body.take(der::sequence).value_or("");
    der::Reader key_info = body.enter(der::sequence);
    key_algorithm = key_info.take(der::sequence).value_or("");
    key = key_info.take(der::bit_string).value_or("");
    der::Reader wrapper = body.enter(der::constructed_field + 3);
    extensions = wrapper.take(der::sequence).value_or("");
    is_complete = !serial.empty() && !key.empty() && body.empty() && wrapper.empty();
  }

  BytesView serial, signature_algorithm, issuer, validity, subject, key_algorithm, key, extensions;
  bool is_complete = false;
};

}  // namespace tripod::x509
