#include "platform/tls/peer.h"

#include <mbedtls/oid.h>

#include <format>
#include <utility>

#include "platform/base/encoding/utf8.h"

namespace tripod::tls {
namespace {

constexpr std::pair<int, std::string_view> library_limits[] = {
    // The handshake parses the peer's certificates without a callback for extensions.
    {MBEDTLS_ERR_X509_INVALID_EXTENSIONS + MBEDTLS_ERR_ASN1_UNEXPECTED_TAG,
     "it sent a certificate with an unsupported critical extension; a CA with critical name "
     "constraints must be in the CA file, and not in the chain that is sent"},
    {MBEDTLS_ERR_PK_UNKNOWN_PK_ALG,
     "it sent a certificate with an unsupported kind of key, such as Ed25519"},
    {MBEDTLS_ERR_X509_UNKNOWN_SIG_ALG + MBEDTLS_ERR_OID_NOT_FOUND,
     "it sent a certificate with an unsupported kind of signature, such as Ed25519"},
    {MBEDTLS_ERR_PK_INVALID_PUBKEY,
     "it sent a certificate with an invalid key, or RSA above 4096 bits"},
    {MBEDTLS_ERR_X509_FATAL_ERROR, "it sent a certificate chain with more than 8 intermediate CAs"},
    {MBEDTLS_ERR_SSL_BAD_INPUT_DATA,
     "it sent a malformed message, or a certificate chain above 16 KiB"},
};

// RFC 8446, section 6.2.
constexpr std::pair<int, std::string_view> alert_names[] = {
    {MBEDTLS_SSL_ALERT_MSG_UNEXPECTED_MESSAGE, "unexpected message"},
    {MBEDTLS_SSL_ALERT_MSG_BAD_RECORD_MAC, "bad record MAC"},
    {MBEDTLS_SSL_ALERT_MSG_HANDSHAKE_FAILURE, "handshake failure"},
    {MBEDTLS_SSL_ALERT_MSG_BAD_CERT, "bad certificate"},
    {MBEDTLS_SSL_ALERT_MSG_UNSUPPORTED_CERT, "unsupported certificate"},
    {MBEDTLS_SSL_ALERT_MSG_CERT_REVOKED, "certificate revoked"},
    {MBEDTLS_SSL_ALERT_MSG_CERT_EXPIRED, "certificate expired"},
    {MBEDTLS_SSL_ALERT_MSG_CERT_UNKNOWN, "certificate unknown"},
    {MBEDTLS_SSL_ALERT_MSG_ILLEGAL_PARAMETER, "illegal parameter"},
    {MBEDTLS_SSL_ALERT_MSG_UNKNOWN_CA, "unknown CA"},
    {MBEDTLS_SSL_ALERT_MSG_ACCESS_DENIED, "access denied"},
    {MBEDTLS_SSL_ALERT_MSG_DECODE_ERROR, "decode error"},
    {MBEDTLS_SSL_ALERT_MSG_DECRYPT_ERROR, "decrypt error"},
    {MBEDTLS_SSL_ALERT_MSG_PROTOCOL_VERSION, "protocol version"},
    {MBEDTLS_SSL_ALERT_MSG_INSUFFICIENT_SECURITY, "insufficient security"},
    {MBEDTLS_SSL_ALERT_MSG_INTERNAL_ERROR, "internal error"},
    {MBEDTLS_SSL_ALERT_MSG_MISSING_EXTENSION, "missing extension"},
    {MBEDTLS_SSL_ALERT_MSG_UNRECOGNIZED_NAME, "unrecognized name"},
    {MBEDTLS_SSL_ALERT_MSG_CERT_REQUIRED, "certificate required"},
    {MBEDTLS_SSL_ALERT_MSG_NO_APPLICATION_PROTOCOL, "no application protocol"},
};

/// A BMPString has two bytes for each character, and Go reads a T61String as Latin-1.
std::string decode_name(const mbedtls_asn1_buf& value) {
  const BytesView bytes = x509::view_of(value);
  const std::size_t width = value.tag == MBEDTLS_ASN1_BMP_STRING ? 2 : 1;
  if (width == 1 && value.tag != MBEDTLS_ASN1_T61_STRING) return std::string(bytes);
  std::string text;
  for (std::size_t at = 0; at + width <= bytes.size(); at += width) {
    std::uint32_t code = 0;
    for (const char byte : bytes.substr(at, width))
      code = code << 8U | static_cast<unsigned char>(byte);
    append_utf8(text, code);
  }
  return to_utf8(text);  // without surrogates
}

}  // namespace

std::vector<BytesView> encoded_chain(const mbedtls_x509_crt* list) {
  std::vector<BytesView> chain;
  for (; list != nullptr && list->raw.len > 0; list = list->next)
    chain.push_back(x509::view_of(list->raw));
  return chain;
}

std::shared_ptr<const os::PeerCertificate> describe_certificate(const mbedtls_x509_crt& leaf,
                                                                WallTime not_after) {
  auto peer = std::make_shared<os::PeerCertificate>();
  for (const mbedtls_asn1_named_data* part = &leaf.subject; part != nullptr; part = part->next) {
    std::string_view oid(reinterpret_cast<const char*>(part->oid.p), part->oid.len);
    std::string value = decode_name(part->val);
    if (oid == MBEDTLS_OID_AT_CN) {
      peer->common_name = std::move(value);
    } else if (oid == MBEDTLS_OID_AT_ORGANIZATION) {
      peer->organizations.push_back(std::move(value));
    }
  }
  peer->not_after = not_after;
  return peer;
}

std::optional<std::string_view> describe_limit(int code) {
  for (auto [number, limit] : library_limits) {
    if (number == code) return limit;
  }
  return std::nullopt;
}

unsigned char alert_for(const x509::Verdict& verdict) {
  using enum x509::Verdict::Kind;
  if (verdict.kind == missing) return MBEDTLS_SSL_ALERT_MSG_CERT_REQUIRED;
  if (verdict.kind == unknown_authority) return MBEDTLS_SSL_ALERT_MSG_UNKNOWN_CA;
  if (verdict.kind == expired) return MBEDTLS_SSL_ALERT_MSG_CERT_EXPIRED;
  return MBEDTLS_SSL_ALERT_MSG_BAD_CERT;
}

int received_alert(const mbedtls_ssl_context& ssl) {
  return ssl.MBEDTLS_PRIVATE(in_msg)[1];  // level, description
}

std::string describe_alert(int alert) {
  for (auto [number, name] : alert_names) {
    if (number == alert) return std::string(name);
  }
  return std::format("alert {}", alert);
}

}  // namespace tripod::tls
