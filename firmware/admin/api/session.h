#pragma once
// One API server, and the credentials with which an operation speaks to it.

#include <string>

#include "firmware/admin/console.h"
#include "firmware/kube/client/client.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/http/message.h"

namespace tripod::operations {

/// The connections of one context, by server and credentials.
struct ApiTransports;
std::shared_ptr<ApiTransports> make_api_transports();
/// Later calls connect again.
Task<void> close_api_transports(std::shared_ptr<ApiTransports> transports);

/// What a call does if the server or a webhook has given no verdict.
enum class Retry : std::uint8_t { never, until_timeout };

/// A context makes it, and outlives it and its clients.
struct Session {
  node::Caller caller;
  node::EtcdServer server;
  std::string url;
  std::string authority_pem;  // empty with insecure-skip-tls-verify
  std::string file;           // the kubeconfig that defines the cluster
  std::shared_ptr<ApiTransports> transports;
  std::string credentials_id;
  Console* console = nullptr;
  Duration timeout = {};  // of all attempts of a call

  /// Its errors convert to an Error. requests.h has the calls that take several requests.
  kube::Client client(Retry retry = Retry::never) const;
  /// The transport below client().
  http::Transport& transport(Retry retry = Retry::never) const;
};

/// Fails if the kubeconfig has no certificate authority.
Result<> need_authority(const Session& session);

}  // namespace tripod::operations
