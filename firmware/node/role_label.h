#pragma once
// Keeps the label node-role.kubernetes.io/control-plane on the Node of a board that has an API
// server. A kubelet may not give its node a role. Loop thread only.

#include "firmware/kube/client/client.h"
#include "firmware/kube/client/store.h"

namespace tripod::node {

class RoleLabel {
 public:
  /// `api`, `nodes` and `clock` outlive it. `storage_problem`: why the board can never hold
  /// replicated volumes; unless it is empty, the Node also gets it as an annotation.
  RoleLabel(std::string node_name, std::string storage_problem, http::Transport& api,
            kube::Store& nodes, os::Clock& clock);

  /// Until its scope is cancelled.
  Task<void> run();

 private:
  std::string node_name_;
  std::string storage_problem_;
  kube::Client api_;
  async::Signal missing_;
};

}  // namespace tripod::node
