#pragma once
// A cluster's API as an administrator's kubeconfig names it, for commands that speak to it.

#include <string>

#include "firmware/node/provisioning/requests.h"
#include "platform/http/message.h"

namespace tripod::operations {

struct Session {
  node::Caller caller;
  node::EtcdServer server;
  std::string url;
  std::string authority_pem;  // empty with insecure-skip-tls-verify
  std::string file;           // the kubeconfig that defines the cluster
};

/// Fails if the kubeconfig has no certificate authority.
Result<> need_authority(const Session& session);

/// One request on a connection of its own. Fails with `unavailable` if no answer came.
Task<Result<http::Response>> call_api(Session session, std::string method, std::string path,
                                      json::Value body);
/// The same; also fails as document_of() in connection.h.
Task<Result<json::Value>> ask(Session session, std::string method, std::string path,
                              json::Value body);

}  // namespace tripod::operations
