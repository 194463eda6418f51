#pragma once
// The Service kube-system/kube-dns at the tenth address of the Services' range, which many charts
// expect. It is made only in clusters with nodes that answer DNS themselves, and is never changed.
// It selects the pods that kubeadm's does, so a CoreDNS that somebody installs gets its traffic.

#include "firmware/controllers/shell/controller.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

class DnsServiceController final : public Controller {
 public:
  /// Whoever deletes the Service has so long to make one of their own.
  static constexpr Duration grace = std::chrono::minutes(5);

  explicit DnsServiceController(Hub& hub);
  int workers() const override { return 1; }

 private:
  Decision reconcile(const std::string& key, WallTime now) override;

  kube::Store& services_;
  kube::Store& nodes_;
  kube::Store& ranges_;
  kube::Store& addresses_;
  MonotonicTime not_before_;
};

}  // namespace tripod::controllers
