#pragma once
// A cluster's API as an administrator's kubeconfig names it, for commands that speak to it.

#include <string>

#include "firmware/cli/admin.h"
#include "firmware/node/provisioning/requests.h"

namespace tripod::cli {

struct Session {
  node::Caller caller;
  node::EtcdServer server;
  std::string url;
  std::string authority_pem;  // empty with insecure-skip-tls-verify
  std::string file;           // the kubeconfig that defines the cluster
};

Result<Session> open_session(os::World world, const Flags& flags);
/// Fails if the kubeconfig has no certificate authority.
Result<> need_authority(const Session& session);

/// A request whose failure is the command's: `not_found`, `conflict`, else `denied`, with the
/// server's words.
Task<Result<json::Value>> ask(Session session, std::string method, std::string path,
                              json::Value body);

}  // namespace tripod::cli
