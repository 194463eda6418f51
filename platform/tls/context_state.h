#pragma once
// The mbedTLS objects of a Context; inside platform/tls only. Handshakes, which use the key and
// verify chains, all run on one lane; record protection needs none of it.

#include <mbedtls/pk.h>
#include <mbedtls/ssl.h>
#include <mbedtls/x509_crt.h>

#include <map>
#include <set>

#include "platform/tls/context.h"
#include "platform/tls/verified_chains.h"

namespace tripod::tls {

enum class Ciphers : std::uint8_t {
  aes_first,  // a server follows its client's order
  chacha20_first,
  chacha20_only_in_tls13,  // servers only; see Session::shake_hands()
};

/// The settings that differ between the sessions of one context.
struct Offer {
  Ciphers ciphers = Ciphers::aes_first;
  bool has_pss = true;

  friend auto operator<=>(const Offer&, const Offer&) = default;
};

struct Context::State {
  State();
  ~State();
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  std::map<Offer, mbedtls_ssl_config> configs;  // they share the certificates and the key
  mbedtls_x509_crt certificate;
  x509::TrustStore authority;
  x509::TrustStore further;  // authorities of servers
  mbedtls_x509_crt hints;    // of servers: both, as they are named to clients
  mbedtls_pk_context key;
  VerifiedChains clients;  // of servers
  VerifiedChains further_clients;
  std::vector<const char*> alpn;  // null-terminated, into Options

  // mbedTLS 3.6.6 offers RSA-PSS, which TLS 1.3 needs, and then refuses it from a TLS 1.2 server
  // (Mbed-TLS/mbedtls#10668). Such a server gets another handshake without that offer. TLS 1.3 is
  // still offered, so nobody can force a lower version this way.
  bool has_pss_fallback = false;
  std::set<std::string> servers_without_pss;  // loop thread only
};

/// "doing: SSL - A fatal alert message was received from our peer".
Error mbedtls_error(int code, std::string_view doing);

}  // namespace tripod::tls
