#pragma once
// `tripod address`: the address that all boards of a cluster share, while it runs.

#include <span>
#include <string>

#include "firmware/operations/client/session.h"

namespace tripod::operations {

/// Makes the session's kubeconfig, and what joining nodes are told, name `url`. `shared`: it is the
/// address of all boards.
Task<Result<>> publish_server(Session session, std::string url, bool shared);

}  // namespace tripod::operations
