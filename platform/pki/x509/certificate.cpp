#include "platform/pki/x509/certificate.h"

#include <mbedtls/error.h>
#include <mbedtls/oid.h>
#include <mbedtls/pem.h>

#include <algorithm>
#include <array>
#include <format>
#include <set>

#include "platform/pki/key.h"
#include "platform/pki/x509/fields.h"

namespace tripod::x509 {
namespace {

constexpr BytesView oid_ed448 = "\x2b\x65\x71";
constexpr BytesView oid_any_policy(MBEDTLS_OID_ANY_POLICY,
                                   MBEDTLS_OID_SIZE(MBEDTLS_OID_ANY_POLICY));

/// These may be critical although mbedTLS does not know them.
constexpr BytesView handled_extensions[] = {
    MBEDTLS_OID_NAME_CONSTRAINTS,   MBEDTLS_OID_CERTIFICATE_POLICIES,
    MBEDTLS_OID_POLICY_CONSTRAINTS, MBEDTLS_OID_POLICY_MAPPINGS,
    MBEDTLS_OID_INIHIBIT_ANYPOLICY, MBEDTLS_OID_CRL_DISTRIBUTION_POINTS};
/// These must not be critical although mbedTLS allows it.
constexpr BytesView never_critical_extensions[] = {MBEDTLS_OID_SUBJECT_KEY_IDENTIFIER,
                                                   MBEDTLS_OID_AUTHORITY_KEY_IDENTIFIER,
                                                   MBEDTLS_OID_NS_CERT_TYPE};

std::string parse_failure(BytesView encoded, int code) {
  if (encoded.empty()) return "is not valid PEM";
  const Fields fields(encoded);
  for (const BytesView algorithm : {fields.key_algorithm, fields.signature_algorithm}) {
    const auto id = der::Reader(algorithm).take(der::oid);
    if (id == oid_ed25519) return "uses Ed25519, which is not supported";
    if (id == oid_ed448) return "uses Ed448, which is not supported";
  }
  if (code == MBEDTLS_ERR_X509_FEATURE_UNAVAILABLE) return "has an unknown critical extension";
  if (code == MBEDTLS_ERR_PK_INVALID_PUBKEY) return "has an invalid key, or RSA above 4096 bits";
  std::array<char, 160> text{};
  mbedtls_strerror(code, text.data(), text.size());
  return std::format("cannot be parsed: {}", text.data());
}

/// RFC 5480 forbids explicit curve parameters, and makes compressed points optional.
bool has_unusual_curve_encoding(const Fields& fields) {
  constexpr BytesView uncompressed("\0\4", 2);
  der::Reader algorithm(fields.key_algorithm);
  if (algorithm.take(der::oid) == pki::oid_rsa_key) return false;
  return !algorithm.take(der::oid) || !fields.key.starts_with(uncompressed);
}

/// The usual parameters are one hash for message and mask, and a salt of that hash's length.
bool is_unusual_pss(BytesView signature_algorithm) {
  der::Reader algorithm(signature_algorithm);
  if (algorithm.take(der::oid) != BytesView(MBEDTLS_OID_RSASSA_PSS)) return false;
  der::Reader parameters = algorithm.enter(der::sequence);
  const auto hash =
      parameters.enter(der::constructed_field + 0).enter(der::sequence).take(der::oid);
  der::Reader mask = parameters.enter(der::constructed_field + 1).enter(der::sequence);
  mask.take(der::oid);
  const auto salt = parameters.enter(der::constructed_field + 2).take(der::integer);
  if (mask.enter(der::sequence).take(der::oid) != hash) return true;
  constexpr std::pair<BytesView, char> usual[] = {{MBEDTLS_OID_DIGEST_ALG_SHA256, 32},
                                                  {MBEDTLS_OID_DIGEST_ALG_SHA384, 48},
                                                  {MBEDTLS_OID_DIGEST_ALG_SHA512, 64}};
  return std::ranges::none_of(usual, [&](const auto& row) {
    return hash == row.first && salt == BytesView(&row.second, 1);
  });
}

Result<> read_basic_constraints(Certificate& certificate, BytesView value) {
  der::Reader whole(value);
  der::Reader fields = whole.enter(der::sequence);
  const bool is_ca = fields.take(der::boolean) == BytesView("\xff");
  if (const auto length = fields.take(der::integer)) {
    std::size_t limit = 0;  // mbedTLS has checked that it fits into an int
    for (const char byte : *length) limit = limit << 8 | static_cast<std::uint8_t>(byte);
    certificate.intermediates_max = limit;
  }
  if (!whole.empty() || !fields.empty() ||
      is_ca != (mbedtls_x509_crt_get_ca_istrue(&certificate.parsed) == 1))
    return fail(ErrorCode::invalid, "has malformed basic constraints");
  return {};
}

Result<> read_extension(Certificate& certificate, BytesView id, BytesView value) {
  if (id == MBEDTLS_OID_BASIC_CONSTRAINTS) return read_basic_constraints(certificate, value);
  if (id == MBEDTLS_OID_SUBJECT_ALT_NAME) {
    certificate.names = TRY(parse_alternative_names(value));
  } else if (id == MBEDTLS_OID_NAME_CONSTRAINTS) {
    certificate.constraints = TRY(NameConstraints::parse(value));
  } else if (id == MBEDTLS_OID_POLICY_CONSTRAINTS) {
    // Only inhibitPolicyMapping, without requireExplicitPolicy before it, refuses no path.
    if (!der::Reader(value).enter(der::sequence).take(der::primitive_field + 1))
      certificate.needs_policy_validation = true;
  } else if (id == MBEDTLS_OID_POLICY_MAPPINGS && value.contains(oid_any_policy)) {
    certificate.needs_policy_validation = true;
  }
  return {};
}

Result<> read_extensions(Certificate& certificate, BytesView extensions) {
  std::set<BytesView> seen;
  for (der::Reader list(extensions); !list.empty();) {
    der::Reader extension = list.enter(der::sequence);
    const auto id = extension.take(der::oid);
    const auto flag = extension.take(der::boolean);
    const auto value = extension.take(der::octet_string);
    if (!id || !value) return fail(ErrorCode::invalid, "has a malformed extension");
    if (!seen.insert(*id).second) return fail(ErrorCode::invalid, "has an extension twice");
    TRY(read_extension(certificate, *id, *value));
    const bool is_critical = flag && flag != BytesView("\0", 1);
    const bool has_only_other_names =
        *id == MBEDTLS_OID_SUBJECT_ALT_NAME && certificate.names.empty();
    if (is_critical &&
        (has_only_other_names || std::ranges::contains(never_critical_extensions, *id)))
      return fail(ErrorCode::invalid, "has an extension that must not be critical");
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<Certificate>> Certificate::parse(BytesView encoded) {
  auto certificate = std::make_unique<Certificate>();
  TRY(append_certificate(certificate->parsed, encoded));
  const Fields fields(encoded);
  if (!fields.is_complete) return fail(ErrorCode::invalid, "is not valid DER");
  if (static_cast<std::int8_t>(fields.serial.front()) < 0)
    return fail(ErrorCode::invalid, "has a negative serial number");
  if (has_unusual_curve_encoding(fields))
    return fail(ErrorCode::invalid, "has a compressed key or explicit curve parameters");
  certificate->has_unusual_pss = is_unusual_pss(fields.signature_algorithm);
  TRY(read_extensions(*certificate, fields.extensions));
  return certificate;
}

std::vector<Bytes> decode_certificates(const std::string& pem) {
  constexpr const char* header = "-----BEGIN CERTIFICATE-----";
  if (!pem.contains(header)) return {pem};
  std::vector<Bytes> all;
  for (std::size_t at = pem.find(header); at != std::string::npos;) {
    // Each block is read alone, so that one without an end does not swallow the next.
    const std::size_t next = pem.find(header, at + 1);
    const std::string block = pem.substr(at, next - at);
    at = next;
    mbedtls_pem_context reader;
    mbedtls_pem_init(&reader);
    std::size_t size = 0;
    Bytes& encoded = all.emplace_back();
    if (mbedtls_pem_read_buffer(&reader, header, "-----END CERTIFICATE-----",
                                reinterpret_cast<const unsigned char*>(block.c_str()), nullptr, 0,
                                &size) == 0) {
      const unsigned char* data = mbedtls_pem_get_buffer(&reader, &size);
      encoded.assign(data, data + size);
    }
    mbedtls_pem_free(&reader);
  }
  return all;
}

Result<> append_certificate(mbedtls_x509_crt& list, BytesView encoded) {
  const auto on_extension = [](void*, const mbedtls_x509_crt*, const mbedtls_x509_buf* id, int,
                               const unsigned char*, const unsigned char*) {
    const bool is_handled = std::ranges::contains(handled_extensions, view_of(*id));
    return is_handled ? 0 : MBEDTLS_ERR_X509_FEATURE_UNAVAILABLE;
  };
  const int code = mbedtls_x509_crt_parse_der_with_ext_cb(
      &list, reinterpret_cast<const unsigned char*>(encoded.data()), encoded.size(), 1,
      on_extension, nullptr);
  if (code != 0) return fail(ErrorCode::invalid, parse_failure(encoded, code));
  return {};
}

Result<> append_certificates(mbedtls_x509_crt& list, const std::string& pem) {
  const std::vector<Bytes> all = decode_certificates(pem);
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (const auto added = append_certificate(list, all[i]); !added)
      return fail(ErrorCode::invalid, label_of(i, all[i]) + " " + added.error().message);
  }
  return {};
}

BytesView subject_of(BytesView encoded) {
  return Fields(encoded).subject;
}

BytesView issuer_of(BytesView encoded) {
  return Fields(encoded).issuer;
}

std::string displayed_name(BytesView distinguished_name) {
  std::string shown = "no name";
  der::Reader parts(distinguished_name);
  while (const auto part = parts.take(der::set)) {
    der::Reader attribute = der::Reader(*part).enter(der::sequence);
    const BytesView type = attribute.take(der::oid).value_or("");
    const BytesView value = attribute.next().value_or(der::Element()).content;
    if (type == MBEDTLS_OID_AT_CN) return "CN=" + displayed(value);
    if (type == MBEDTLS_OID_AT_ORGANIZATION) shown = "O=" + displayed(value);
  }
  return shown;
}

std::string label_of(std::size_t index, BytesView encoded) {
  const BytesView subject = subject_of(encoded);
  if (subject.empty()) return std::format("certificate {}", index + 1);
  return std::format("certificate {} ({})", index + 1, displayed_name(subject));
}

}  // namespace tripod::x509
