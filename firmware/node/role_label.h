#pragma once
// Keeps the label node-role.kubernetes.io/control-plane on the Node of a board that has an API
// server. A kubelet may not give its node a role. Loop thread only.

#include "firmware/kube/client/client.h"
#include "firmware/kube/client/store.h"

namespace tripod::node {

class RoleLabel {
 public:
  /// `api`, `nodes` and `clock` outlive it.
  RoleLabel(std::string node_name, http::Transport& api, kube::Store& nodes, os::Clock& clock);

  /// Until its scope is cancelled.
  Task<void> run();

 private:
  std::string node_name_;
  kube::Client api_;
  async::Signal missing_;
};

}  // namespace tripod::node
