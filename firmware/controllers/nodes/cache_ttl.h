#pragma once
// Tells each kubelet, by the annotation node.alpha.kubernetes.io/ttl of its node, for how long it
// may cache Secrets and ConfigMaps: the larger the cluster, the longer. Upstream's ttl controller.

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

/// Seconds, for a cluster of so many nodes that had `before`. A cluster that shrinks keeps its
/// value for a while, so that one node that comes and goes does not make all nodes change. Pure.
int cache_ttl_seconds(std::size_t nodes, int before);

class CacheTtlController final : public Controller {
 public:
  explicit CacheTtlController(Hub& hub);
  int workers() const override { return 1; }

 private:
  Decision reconcile(const std::string& key, WallTime now) override;

  kube::Store& nodes_;
  int seconds_ = 0;
};

}  // namespace tripod::controllers
