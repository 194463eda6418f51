#include "platform/pki/authority.h"

#include <mbedtls/oid.h>
#include <mbedtls/x509_crt.h>
#include <mbedtls/x509_csr.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <format>
#include <memory>

#include "platform/base/check.h"
#include "platform/base/hash/sha256.h"
#include "platform/pki/key.h"
#include "platform/pki/names.h"
#include "platform/pki/validity.h"
#include "platform/pki/x509/trust_store.h"

namespace tripod::pki {
namespace {

constexpr std::size_t pem_bytes_max = 8192;
constexpr std::size_t serial_bytes = 16;

struct Certificate {
  mbedtls_x509_crt context;
  Certificate() { mbedtls_x509_crt_init(&context); }
  ~Certificate() { mbedtls_x509_crt_free(&context); }
  Certificate(const Certificate&) = delete;
  Certificate& operator=(const Certificate&) = delete;
};

struct Writer {
  mbedtls_x509write_cert context;
  Writer() { mbedtls_x509write_crt_init(&context); }
  ~Writer() { mbedtls_x509write_crt_free(&context); }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;
};

/// "20261121090842", as the library wants it.
std::string compact(WallTime time) {
  std::string text = to_rfc3339(time);
  std::erase_if(text, [](char c) { return c < '0' || c > '9'; });
  return text;
}

const unsigned char* pem_data(const std::string& pem) {
  return reinterpret_cast<const unsigned char*>(pem.c_str());
}

Result<> load(const KeyPair& pair, Certificate& certificate, Key& key, os::Entropy& entropy) {
  TRY(x509::append_certificates(certificate.context, pair.certificate_pem));
  if (const Result<> read = key.read_private(pair.key_pem, entropy); !read)
    return wrap("the authority's key", read.error());
  const int code =
      mbedtls_pk_check_pair(&certificate.context.pk, &key.context(), draw_entropy, &entropy);
  if (code != 0)
    return library_failure("the authority's certificate and key do not belong together", code);
  return {};
}

/// Issuers are found by the bytes of their names. So each value is written as RFC 4514 has it for
/// DER, which keeps its string type: kubeadm, for one, uses PrintableString.
Result<std::string> exact_name(const mbedtls_x509_name& first) {
  const auto unsupported = fail(
      ErrorCode::unsupported,
      "the authority's name repeats an attribute, or has several in one part, or a very long one");
  std::array<char, 2048> text{};
  if (mbedtls_x509_dn_gets(text.data(), text.size(), &first) <= 0 ||
      std::string_view(text.data()).contains(" + "))
    return unsupported;
  std::string out;
  for (const mbedtls_x509_name* name = &first; name != nullptr; name = name->next) {
    constexpr std::size_t short_length_max = 127;
    if (mbedtls_oid_get_numeric_string(text.data(), text.size(), &name->oid) <= 0 ||
        name->val.len > short_length_max || ("," + out).contains(std::format(",{}=", text.data())))
      return unsupported;
    out += std::format("{}{}=#{:02x}{:02x}", out.empty() ? "" : ",", text.data(), name->val.tag,
                       name->val.len);
    for (const unsigned char byte : std::span(name->val.p, name->val.len))
      out += std::format("{:02x}", byte);
  }
  return out;
}

/// Who signs what for how long; shared by an authority's own certificate and those it issues.
struct Signing {
  std::string subject;
  std::string issuer;
  mbedtls_pk_context& subject_key;
  mbedtls_pk_context& issuer_key;
  WallTime not_before;
  WallTime not_after;
};

Result<> begin(Writer& writer, const Signing& signing, os::Entropy& entropy) {
  mbedtls_x509write_cert* out = &writer.context;
  mbedtls_x509write_crt_set_version(out, MBEDTLS_X509_CRT_VERSION_3);
  mbedtls_x509write_crt_set_md_alg(out, MBEDTLS_MD_SHA256);
  mbedtls_x509write_crt_set_subject_key(out, &signing.subject_key);
  mbedtls_x509write_crt_set_issuer_key(out, &signing.issuer_key);
  std::array<unsigned char, serial_bytes> serial{};
  draw_entropy(&entropy, serial.data(), serial.size());
  serial[0] = static_cast<unsigned char>((serial[0] & 0x7f) | 0x40);  // positive, of full length
  int code = mbedtls_x509write_crt_set_serial_raw(out, serial.data(), serial.size());
  if (code == 0) code = mbedtls_x509write_crt_set_subject_name(out, signing.subject.c_str());
  if (code == 0) code = mbedtls_x509write_crt_set_issuer_name(out, signing.issuer.c_str());
  if (code == 0) {
    code = mbedtls_x509write_crt_set_validity(out, compact(signing.not_before).c_str(),
                                              compact(signing.not_after).c_str());
  }
  if (code == 0) code = mbedtls_x509write_crt_set_subject_key_identifier(out);
  if (code == 0) code = mbedtls_x509write_crt_set_authority_key_identifier(out);
  if (code != 0) return library_failure("describing a certificate", code);
  return {};
}

Result<std::string> written(Writer& writer, os::Entropy& entropy) {
  std::array<unsigned char, pem_bytes_max> text{};
  int code =
      mbedtls_x509write_crt_pem(&writer.context, text.data(), text.size(), draw_entropy, &entropy);
  if (code != 0) return library_failure("signing a certificate", code);
  return std::string(reinterpret_cast<const char*>(text.data()));
}

Result<KeyPair> sign(Writer& writer, Key& subject_key, os::Entropy& entropy) {
  auto certificate = TRY(written(writer, entropy));
  auto key = TRY(subject_key.private_pem());
  return KeyPair{std::move(certificate), std::move(key)};
}

struct Request {
  mbedtls_x509_csr context;
  Request() { mbedtls_x509_csr_init(&context); }
  ~Request() { mbedtls_x509_csr_free(&context); }
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;
};

/// ECDSA on P-256, as make_key() makes it.
Result<> check_kind(const mbedtls_pk_context& key) {
  const PublicKeyInfo info(key);
  if (info.curve == oid_p256) return {};
  return fail(ErrorCode::unsupported,
              std::format("the request is for a key of another kind ({}, {} bits): expected an "
                          "elliptic-curve key on P-256 (prime256v1)",
                          info.curve.empty() ? "RSA" : "EC", mbedtls_pk_get_bitlen(&key)));
}

/// Whoever asks has the key: the request is signed by it.
Result<> check_possession(mbedtls_x509_csr& request) {
  const auto hash = request.MBEDTLS_PRIVATE(sig_md);
  const mbedtls_md_info_t* info = mbedtls_md_info_from_type(hash);
  std::array<unsigned char, MBEDTLS_MD_MAX_SIZE> digest{};
  int code = info == nullptr ? MBEDTLS_ERR_X509_UNKNOWN_SIG_ALG
                             : mbedtls_md(info, request.cri.p, request.cri.len, digest.data());
  if (code == 0) {
    code = mbedtls_pk_verify_ext(request.MBEDTLS_PRIVATE(sig_pk), request.MBEDTLS_PRIVATE(sig_opts),
                                 &request.pk, hash, digest.data(), mbedtls_md_get_size(info),
                                 request.MBEDTLS_PRIVATE(sig).p, request.MBEDTLS_PRIVATE(sig).len);
  }
  if (code != 0) return library_failure("the request is not signed by its own key", code);
  return {};
}

Result<> set_extended_usage(Writer& writer, const CertificateRequest& request) {
  auto oid = [](const char* bytes, std::size_t size) {
    // The library only reads the identifier.
    return mbedtls_asn1_buf{MBEDTLS_ASN1_OID, size,
                            reinterpret_cast<unsigned char*>(const_cast<char*>(bytes))};
  };
  mbedtls_asn1_sequence server{
      oid(MBEDTLS_OID_SERVER_AUTH, MBEDTLS_OID_SIZE(MBEDTLS_OID_SERVER_AUTH)), nullptr};
  mbedtls_asn1_sequence client{
      oid(MBEDTLS_OID_CLIENT_AUTH, MBEDTLS_OID_SIZE(MBEDTLS_OID_CLIENT_AUTH)), nullptr};
  if (request.server && request.client) server.next = &client;
  int code =
      mbedtls_x509write_crt_set_ext_key_usage(&writer.context, request.server ? &server : &client);
  if (code != 0) return library_failure("setting the usage of a certificate", code);
  return {};
}

Result<> describe_authority(Writer& writer, std::string_view names) {
  mbedtls_x509write_cert* out = &writer.context;
  int code = mbedtls_x509write_crt_set_basic_constraints(out, 1, 0);
  if (code == 0) {
    code = mbedtls_x509write_crt_set_key_usage(
        out, MBEDTLS_X509_KU_KEY_CERT_SIGN | MBEDTLS_X509_KU_CRL_SIGN);
  }
  if (code == 0 && !names.empty()) {
    TRY(set_extended_usage(writer, {.server = true}));
    code = mbedtls_x509write_crt_set_extension(
        out, MBEDTLS_OID_NAME_CONSTRAINTS, MBEDTLS_OID_SIZE(MBEDTLS_OID_NAME_CONSTRAINTS),
        /*critical=*/1, reinterpret_cast<const unsigned char*>(names.data()), names.size());
  }
  if (code != 0) return library_failure("describing an authority", code);
  return {};
}

}  // namespace

Result<Authority> Authority::create(std::string common_name, std::chrono::days lifetime,
                                    WallTime now, os::Entropy& entropy,
                                    std::string_view name_constraints) {
  Key key;
  TRY(key.generate(entropy));
  auto name = TRY(distinguished_name(common_name, ""));
  Writer writer;
  Signing signing{name,          name, key.context(), key.context(), now - default_backdating,
                  now + lifetime};
  TRY(begin(writer, signing, entropy));
  TRY(describe_authority(writer, name_constraints));
  auto pair = TRY(tripod::pki::sign(writer, key, entropy));
  return Authority(std::move(pair));
}

Result<Authority> Authority::open(KeyPair pair, os::Entropy& entropy) {
  Certificate certificate;
  Key key;
  TRY(load(pair, certificate, key, entropy));
  if (mbedtls_x509_crt_get_ca_istrue(&certificate.context) != 1) {
    return fail(ErrorCode::invalid, "the certificate is not an authority's");
  }
  TRY(exact_name(certificate.context.subject));
  return Authority(std::move(pair));
}

namespace {

/// Describes the certificate that `own` signs for `key`, up to the signature.
Result<> prepare(Writer& writer, const CertificateRequest& request, const std::string& own_pem,
                 Key& own_key, mbedtls_pk_context& key, WallTime now, os::Entropy& entropy) {
  CHECK(request.server || request.client);
  auto facts = TRY(describe(own_pem));
  auto subject = distinguished_name(request.common_name, request.organization);
  Certificate own;
  TRY(x509::append_certificates(own.context, own_pem));
  auto issuer = exact_name(own.context.subject);
  if (!subject) return std::unexpected(subject.error());
  if (!issuer) return std::unexpected(issuer.error());
  const WallTime end_at = std::min<WallTime>(now + request.lifetime, facts.not_after);
  WallTime begin_at = now - request.backdating;
  if (request.since_authority) {
    begin_at = request.client ? facts.not_before
                              : std::min<WallTime>(begin_at, end_at - server_validity_max);
  }
  Signing signing{*subject, *issuer, key, own_key.context(), std::max(begin_at, facts.not_before),
                  end_at};
  TRY(begin(writer, signing, entropy));
  AlternativeNames names(request.names);
  int code = mbedtls_x509write_crt_set_basic_constraints(&writer.context, 0, -1);
  if (code == 0) {
    code = mbedtls_x509write_crt_set_key_usage(&writer.context, MBEDTLS_X509_KU_DIGITAL_SIGNATURE);
  }
  if (code == 0 && !request.names.empty()) {
    code = mbedtls_x509write_crt_set_subject_alternative_name(&writer.context, names.list());
  }
  if (code != 0) return library_failure("describing a certificate", code);
  return set_extended_usage(writer, request);
}

}  // namespace

Result<KeyPair> Authority::issue(const CertificateRequest& request, WallTime now,
                                 os::Entropy& entropy) const {
  Certificate own;
  Key own_key;
  Key key;
  TRY(load(pair_, own, own_key, entropy));
  TRY(key.generate(entropy));
  Writer writer;
  TRY(prepare(writer, request, pair_.certificate_pem, own_key, key.context(), now, entropy));
  return tripod::pki::sign(writer, key, entropy);
}

Result<std::string> Authority::sign(const std::string& request_pem,
                                    const CertificateRequest& request, WallTime now,
                                    os::Entropy& entropy) const {
  Request asked;
  const int code =
      mbedtls_x509_csr_parse(&asked.context, pem_data(request_pem), request_pem.size() + 1);
  if (code != 0) return library_failure("reading a certificate request", code);
  if (!request.any_key) {
    TRY(check_kind(asked.context.pk));
  }
  TRY(check_possession(asked.context));
  Certificate own;
  Key own_key;
  TRY(load(pair_, own, own_key, entropy));
  Writer writer;
  TRY(prepare(writer, request, pair_.certificate_pem, own_key, asked.context.pk, now, entropy));
  return written(writer, entropy);
}

bool has_other_subject(const std::string& certificate_pem, std::string_view common_name) {
  const Bytes encoded = x509::decode_certificates(certificate_pem).front();
  const BytesView subject = x509::subject_of(encoded);
  return !subject.empty() && !subject.contains(common_name);
}

bool is_matching_pair(const KeyPair& pair, os::Entropy& entropy) {
  Certificate certificate;
  Key key;
  return load(pair, certificate, key, entropy).has_value();
}

Result<CertificateFacts> describe(const std::string& certificate_pem) {
  Certificate certificate;
  TRY(x509::append_certificates(certificate.context, certificate_pem));
  CertificateFacts facts;
  const mbedtls_x509_name& subject = certificate.context.subject;
  facts.common_name = subject_values(subject, MBEDTLS_OID_AT_CN).value_or_empty();
  facts.organizations = subject_values(subject, MBEDTLS_OID_AT_ORGANIZATION).values;
  facts.names = alternative_names(certificate.context.subject_alt_names);
  facts.not_before = to_wall_time(certificate.context.valid_from);
  facts.not_after = to_wall_time(certificate.context.valid_to);
  facts.is_authority = mbedtls_x509_crt_get_ca_istrue(&certificate.context) == 1;
  const auto meant_for = [&](const char* oid, std::size_t size) {
    return mbedtls_x509_crt_check_extended_key_usage(&certificate.context, oid, size) == 0;
  };
  facts.server = meant_for(MBEDTLS_OID_SERVER_AUTH, MBEDTLS_OID_SIZE(MBEDTLS_OID_SERVER_AUTH));
  facts.client = meant_for(MBEDTLS_OID_CLIENT_AUTH, MBEDTLS_OID_SIZE(MBEDTLS_OID_CLIENT_AUTH));
  return facts;
}

Result<BundleFacts> describe_bundle(const std::string& pem, std::string_view origin) {
  x509::TrustStore store;
  store.add(pem, origin);
  TRY(store.check_usable());
  BundleFacts facts;
  for (const auto& anchor : store.anchors())
    facts.not_after = std::max(facts.not_after, to_wall_time(anchor->parsed.valid_to));
  for (const auto& each : store.skipped()) facts.skipped.push_back(each.message);
  return facts;
}

std::vector<std::string> servers_by_common_name(const std::string& pem,
                                                const std::vector<std::string>& hosts) {
  x509::TrustStore store;
  store.add(pem, "");
  std::vector<std::string> servers;
  for (const auto& anchor : store.anchors()) {
    const std::size_t before = servers.size();
    std::ranges::copy_if(hosts, std::back_inserter(servers), [&](const std::string& host) {
      return x509::fallback_name_for(*anchor, host).has_value();
    });
    // `openssl req -x509` marks a server's certificate as a CA, and version 1 has no such mark.
    const bool may_be_authority =
        anchor->parsed.version < 3 || mbedtls_x509_crt_get_ca_istrue(&anchor->parsed) == 1;
    if (may_be_authority || servers.size() > before) continue;
    for (const std::string& name : x509::fallback_names(*anchor))
      servers.push_back(x509::displayed(name));
  }
  return servers;
}

Result<RequestFacts> describe_request(const std::string& request_pem) {
  Request request;
  const int code =
      mbedtls_x509_csr_parse(&request.context, pem_data(request_pem), request_pem.size() + 1);
  if (code != 0) return library_failure("reading a certificate request", code);
  const mbedtls_x509_name& subject = request.context.subject;
  return RequestFacts{.common_name = subject_values(subject, MBEDTLS_OID_AT_CN).value_or_empty(),
                      .organizations = subject_values(subject, MBEDTLS_OID_AT_ORGANIZATION).values,
                      .names = alternative_names(request.context.subject_alt_names)};
}

bool is_signed_by(const std::string& certificate_pem, const std::string& authority_pem) {
  x509::TrustStore store;
  store.add(authority_pem, "the CA");
  const std::vector<Bytes> encoded = x509::decode_certificates(certificate_pem);
  const std::vector<BytesView> chain(encoded.begin(), encoded.end());
  return store.verify(chain, {.checks_only_issuance = true}).is_trusted();
}

Result<std::string> make_key(os::Entropy& entropy) {
  Key key;
  TRY(key.generate(entropy));
  return key.private_pem();
}

Result<std::string> make_request(const std::string& key_pem, const std::string& common_name,
                                 os::Entropy& entropy) {
  Key key;
  TRY(key.read_private(key_pem, entropy));
  auto name = TRY(distinguished_name(common_name, ""));
  mbedtls_x509write_csr writer;
  mbedtls_x509write_csr_init(&writer);
  mbedtls_x509write_csr_set_md_alg(&writer, MBEDTLS_MD_SHA256);
  mbedtls_x509write_csr_set_key(&writer, &key.context());
  std::array<unsigned char, pem_bytes_max> text{};
  int code = mbedtls_x509write_csr_set_subject_name(&writer, name.c_str());
  if (code == 0) {
    code = mbedtls_x509write_csr_pem(&writer, text.data(), text.size(), draw_entropy, &entropy);
  }
  mbedtls_x509write_csr_free(&writer);
  if (code != 0) return library_failure("making a certificate request", code);
  return std::string(reinterpret_cast<const char*>(text.data()));
}

Result<std::string> public_key_pin(const std::string& certificate_pem) {
  Certificate certificate;
  TRY(x509::append_certificates(certificate.context, certificate_pem));
  // Whoever trusts the pin trusts all that stands beside it.
  if (certificate.context.next != nullptr) {
    return fail(ErrorCode::invalid, "several certificates where one authority's is expected");
  }
  const mbedtls_x509_buf& key = certificate.context.pk_raw;
  return "sha256:" + to_hex(sha256(BytesView(reinterpret_cast<const char*>(key.p), key.len)));
}

Result<std::vector<std::string>> requested_organizations(const std::string& request_pem) {
  Request asked;
  const int code =
      mbedtls_x509_csr_parse(&asked.context, pem_data(request_pem), request_pem.size() + 1);
  if (code != 0) return library_failure("reading a certificate request", code);
  return subject_values(asked.context.subject, MBEDTLS_OID_AT_ORGANIZATION).values;
}

}  // namespace tripod::pki
