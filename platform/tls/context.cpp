#include "platform/tls/context.h"

#include <mbedtls/error.h>
#include <mbedtls/ssl_ciphersuites.h>
#include <mbedtls/version.h>
#include <psa/crypto.h>

#include <array>
#include <format>

#include "platform/base/check.h"
#include "platform/tls/context_state.h"

namespace tripod::tls {
namespace {

// ECDHE with AEAD only (RFC 9325, section 4.2).
constexpr int aes_first[] = {MBEDTLS_TLS1_3_AES_128_GCM_SHA256,
                             MBEDTLS_TLS1_3_AES_256_GCM_SHA384,
                             MBEDTLS_TLS1_3_CHACHA20_POLY1305_SHA256,
                             MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
                             MBEDTLS_TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
                             MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
                             MBEDTLS_TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
                             MBEDTLS_TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
                             MBEDTLS_TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
                             0};
constexpr int chacha20_first[] = {MBEDTLS_TLS1_3_CHACHA20_POLY1305_SHA256,
                                  MBEDTLS_TLS1_3_AES_128_GCM_SHA256,
                                  MBEDTLS_TLS1_3_AES_256_GCM_SHA384,
                                  MBEDTLS_TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
                                  MBEDTLS_TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
                                  MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
                                  MBEDTLS_TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
                                  MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
                                  MBEDTLS_TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
                                  0};
constexpr int chacha20_only_in_tls13[] = {MBEDTLS_TLS1_3_CHACHA20_POLY1305_SHA256,
                                          MBEDTLS_TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
                                          MBEDTLS_TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
                                          MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
                                          MBEDTLS_TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
                                          MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
                                          MBEDTLS_TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
                                          0};

// Without the finite fields that the library would take too: one handshake over ffdhe8192 keeps the
// crypto lane busy for seconds.
constexpr std::uint16_t groups[] = {
    MBEDTLS_SSL_IANA_TLS_GROUP_X25519, MBEDTLS_SSL_IANA_TLS_GROUP_SECP256R1,
    MBEDTLS_SSL_IANA_TLS_GROUP_SECP384R1, MBEDTLS_SSL_IANA_TLS_GROUP_SECP521R1,
    MBEDTLS_SSL_IANA_TLS_GROUP_NONE};

constexpr unsigned version_with_pss_bug = 0x03060600;  // see Context::State
constexpr std::uint16_t signatures_without_pss[] = {MBEDTLS_TLS1_3_SIG_ECDSA_SECP256R1_SHA256,
                                                    MBEDTLS_TLS1_3_SIG_ECDSA_SECP384R1_SHA384,
                                                    MBEDTLS_TLS1_3_SIG_ECDSA_SECP521R1_SHA512,
                                                    MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA256,
                                                    MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA384,
                                                    MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA512,
                                                    MBEDTLS_TLS1_3_SIG_NONE};

int draw(void* entropy, unsigned char* out, std::size_t size) {
  static_cast<os::Entropy*>(entropy)->fill(std::as_writable_bytes(std::span(out, size)));
  return 0;
}

const unsigned char* data_of(const std::string& pem) {
  return reinterpret_cast<const unsigned char*>(pem.c_str());
}

/// A side that could not finish any handshake is refused before it tries.
Result<> check(Context::Side side, const Options& options) {
  if (side == Context::Side::server && options.certificate_pem.empty()) {
    return fail(ErrorCode::invalid, "a TLS server needs a certificate");
  }
  bool verifies = options.peers != PeerCertificates::none;
  if (verifies && options.authority_pem.empty() && options.ca_bundles.empty()) {
    return fail(ErrorCode::invalid, "verifying peers needs an authority's certificate");
  }
  return {};
}

Result<> load_identity(Context::State& state, const Options& options, os::Entropy& entropy) {
  TRY(x509::append_certificates(state.certificate, options.certificate_pem));
  int code = mbedtls_pk_parse_key(&state.key, data_of(options.key_pem), options.key_pem.size() + 1,
                                  nullptr, 0, draw, &entropy);
  if (code != 0) return std::unexpected(mbedtls_error(code, "reading the key"));
  code = mbedtls_pk_check_pair(&state.certificate.pk, &state.key, draw, &entropy);
  if (code != 0) return fail(ErrorCode::invalid, "the key is not the certificate's");
  return {};
}

Result<> load_trust(Context::State& state, Context::Side side, const Options& options) {
  if (!options.authority_pem.empty()) state.authority.add(options.authority_pem, "the CA bundle");
  for (const CaBundle& bundle : options.ca_bundles)
    state.authority.add(bundle.pem, bundle.origin, bundle.allows_common_name);
  if (!options.cluster_ca_pem.empty())
    state.authority.forbid_common_name_below(options.cluster_ca_pem);
  TRY(state.authority.check_usable());
  if (side == Context::Side::client) return {};
  if (!options.further_authority_pem.empty())
    state.further.add(options.further_authority_pem, "the further CA bundle");
  TRY(state.further.check_usable());
  // Clients are told whose certificates will do, and many show none that is not of these.
  for (const x509::TrustStore* store : {&state.authority, &state.further}) {
    for (const auto& anchor : store->anchors())
      TRY(x509::append_certificate(state.hints, x509::view_of(anchor->parsed.raw)));
  }
  return {};
}

void set_ciphers(mbedtls_ssl_config& config, Ciphers ciphers) {
  switch (ciphers) {
    case Ciphers::aes_first:
      mbedtls_ssl_conf_ciphersuites(&config, aes_first);
      mbedtls_ssl_conf_preference_order(&config, MBEDTLS_SSL_SRV_CIPHERSUITE_ORDER_CLIENT);
      break;
    case Ciphers::chacha20_first: mbedtls_ssl_conf_ciphersuites(&config, chacha20_first); break;
    case Ciphers::chacha20_only_in_tls13:
      mbedtls_ssl_conf_ciphersuites(&config, chacha20_only_in_tls13);
      break;
  }
}

Result<> add_config(const Context& context, Offer offer, os::Entropy& entropy) {
  Context::State& state = context.state();
  CHECK(!state.configs.contains(offer));
  mbedtls_ssl_config& config = state.configs[offer];
  mbedtls_ssl_config_init(&config);
  const Options& options = context.options();
  const bool is_server = context.side() == Context::Side::server;
  int code = mbedtls_ssl_config_defaults(&config,
                                         is_server ? MBEDTLS_SSL_IS_SERVER : MBEDTLS_SSL_IS_CLIENT,
                                         MBEDTLS_SSL_TRANSPORT_STREAM, MBEDTLS_SSL_PRESET_DEFAULT);
  if (code != 0) return std::unexpected(mbedtls_error(code, "setting up TLS"));
  mbedtls_ssl_conf_rng(&config, draw, &entropy);
  mbedtls_ssl_conf_min_tls_version(&config, MBEDTLS_SSL_VERSION_TLS1_2);
  set_ciphers(config, offer.ciphers);
  if (!offer.has_pss) mbedtls_ssl_conf_sig_algs(&config, signatures_without_pss);
  mbedtls_ssl_conf_groups(&config, groups);
  // The library gets no CA, and only checks that the peer has its certificate's key. Session asks
  // the TrustStore about the chain, and refuses the peer by itself.
  mbedtls_ssl_conf_authmode(&config, options.peers == PeerCertificates::none
                                         ? MBEDTLS_SSL_VERIFY_NONE
                                         : MBEDTLS_SSL_VERIFY_OPTIONAL);
  mbedtls_ssl_conf_renegotiation(&config, MBEDTLS_SSL_RENEGOTIATION_DISABLED);
  mbedtls_ssl_conf_session_tickets(&config, MBEDTLS_SSL_SESSION_TICKETS_DISABLED);
  if (is_server) mbedtls_ssl_conf_dn_hints(&config, &state.hints);
  if (!options.certificate_pem.empty()) {
    code = mbedtls_ssl_conf_own_cert(&config, &state.certificate, &state.key);
    if (code != 0) return std::unexpected(mbedtls_error(code, "presenting the certificate"));
  }
  if (!options.alpn.empty()) {
    code = mbedtls_ssl_conf_alpn_protocols(&config, state.alpn.data());
    if (code != 0) return std::unexpected(mbedtls_error(code, "setting ALPN"));
  }
  return {};
}

}  // namespace

Error mbedtls_error(int code, std::string_view doing) {
  std::array<char, 160> text{};
  mbedtls_strerror(code, text.data(), text.size());
  return {ErrorCode::invalid, std::format("{}: {}", doing, text.data())};
}

Context::State::State() {
  mbedtls_x509_crt_init(&certificate);
  mbedtls_x509_crt_init(&hints);
  mbedtls_pk_init(&key);
}

Context::State::~State() {
  for (auto& [offer, config] : configs) mbedtls_ssl_config_free(&config);
  mbedtls_x509_crt_free(&certificate);
  mbedtls_x509_crt_free(&hints);
  mbedtls_pk_free(&key);
}

Context::Context(Side side, Options options)
    : side_(side), options_(std::move(options)), state_(std::make_unique<State>()) {}
Context::~Context() = default;

Result<std::shared_ptr<const Context>> Context::open(Side side, Options options,
                                                     os::Entropy& entropy) {
  TRY(check(side, options));
  CHECK(psa_crypto_init() ==
        PSA_SUCCESS);  // TLS 1.3 needs it; every call after the first does nothing
  std::shared_ptr<Context> context(new Context(side, std::move(options)));
  State& state = *context->state_;
  const Options& own = context->options_;
  TRY(load_trust(state, side, own));
  if (!own.certificate_pem.empty()) TRY(load_identity(state, own, entropy));
  for (const std::string& name : own.alpn) state.alpn.push_back(name.c_str());
  state.alpn.push_back(nullptr);
  state.has_pss_fallback =
      side == Side::client && mbedtls_version_get_number() == version_with_pss_bug;
  for (const Ciphers ciphers : {Ciphers::aes_first, Ciphers::chacha20_first}) {
    TRY(add_config(*context, {.ciphers = ciphers}, entropy));
    if (state.has_pss_fallback)
      TRY(add_config(*context, {.ciphers = ciphers, .has_pss = false}, entropy));
  }
  if (side == Side::server)
    TRY(add_config(*context, {.ciphers = Ciphers::chacha20_only_in_tls13}, entropy));
  return context;
}

}  // namespace tripod::tls
