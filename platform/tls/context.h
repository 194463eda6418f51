#pragma once
// What one side of TLS connections presents and trusts: TLS 1.2 and 1.3 on mbedTLS. Immutable and
// shared by its connections, so that renewed certificates are a new Context for new connections.

#include <memory>
#include <string>
#include <vector>

#include "platform/base/result.h"
#include "platform/os/clock.h"

namespace tripod::tls {

enum class PeerCertificates : std::uint8_t {
  none,      // servers: not asked for; clients: anybody will do, to be proven otherwise
  optional,  // servers: asked for; one that does not verify counts as none, and the reason is kept
  required,  // the handshake fails without a good one; so do clients with `optional`
};

struct CaBundle {
  std::string origin;  // for messages: the file's path
  std::string pem;
  /// Clients: a server without alternative names may have its name in its common name. Each such
  /// server is reported (common_name.h).
  bool allows_common_name = false;
};

struct Options {
  std::string certificate_pem;  // own chain, leaf first; clients may have none
  std::string key_pem;
  std::string authority_pem;  // who may vouch for the peer
  PeerCertificates peers = PeerCertificates::required;
  std::vector<std::string> alpn;  // in order of preference
  /// Servers: others who may vouch for clients, of another kind. Their certificates are told apart
  /// by the common name, which begins with `further_prefix` here; organizations do not count.
  std::string further_authority_pem = {};
  std::string further_prefix = {};
  std::vector<CaBundle> ca_bundles = {};  // trusted like `authority_pem`
  bool extends_backdating = true;         // see x509::Purpose; only boards have such certificates
  /// CAs whose applicants choose their own common name, so that it never counts below them.
  std::string cluster_ca_pem = {};
};

class Context {
 public:
  enum class Side : std::uint8_t { client, server };

  /// Fails with `invalid` and what is wrong: unreadable PEM, a key of another certificate. A CA
  /// that cannot be read is skipped if there are others.
  /// `entropy` outlives the context and is called from the loop and from the crypto lane.
  static Result<std::shared_ptr<const Context>> open(Side side, Options options,
                                                     os::Entropy& entropy);
  ~Context();

  struct State;
  State& state() const { return *state_; }
  Side side() const { return side_; }
  const Options& options() const { return options_; }

 private:
  Context(Side side, Options options);

  Side side_;
  Options options_;
  std::unique_ptr<State> state_;
};

}  // namespace tripod::tls
