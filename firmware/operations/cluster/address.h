#pragma once
// `tripod address`: the address that all boards of a cluster share, while it runs.

#include <span>
#include <string>

#include "firmware/admin/changes/profiles.h"

namespace tripod::operations {

/// Makes the session's kubeconfig, and what joining nodes are told, name `url`. `shared`: it is the
/// address of all boards.
Task<Result<>> publish_server(Session session, std::string url, bool shared);
/// Makes the shared address, cluster-info and the user's kubeconfig agree with `site`.
Task<Result<>> announce(Context* context, const Cluster* cluster, const Site* site);
/// Whether the session's API server answers.
Task<bool> answers_version(Session session);
/// Makes `url` the server of the context's login. No file changes.
Result<> use_server(Context& context, const std::string& url);
/// For the outcome of telling the consoles the new server. The change itself has succeeded.
void warn_unless_recorded(const Context& context, const Result<>& recorded);

}  // namespace tripod::operations
