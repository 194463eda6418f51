#pragma once
// The CSI drivers of this node: each has a socket in `plugins_registry`. The node's CSINode, its
// labels and an annotation tell the cluster of them. Loop thread only.

#include "firmware/kubelet/plugins/watcher.h"
#include "firmware/kubelet/volumes/csi/messages.h"

namespace tripod::kubelet::csi {

inline constexpr kube::Resource csi_drivers{"storage.k8s.io", "v1", "csidrivers", "CSIDriver",
                                            false};

class Drivers final : public PluginHandler {
 public:
  explicit Drivers(Commons& commons) : commons_(commons) {}

  Task<Result<>> add_plugin(std::string socket, Bytes info) override;
  Task<void> remove_plugin(std::string socket) override;
  /// Asks for the volume limit again where nodeAllocatableUpdatePeriodSeconds of a CSIDriver has
  /// passed.
  Task<void> update_limits();
  /// Makes that due now.
  void expire_limits() { limit_due_at_.clear(); }
  /// Fails with a word while it is not registered.
  Result<Driver> find(std::string_view name) const;
  /// A method of its service Node.
  Task<Result<Bytes>> call(std::string endpoint, std::string_view method, Bytes request);

 private:
  /// `driver` null: the one of that name is gone.
  Task<Result<>> tell_node(std::string name, const Driver* driver);
  Task<Result<>> tell_csi_node(std::string name, const Driver* driver, std::string node_uid);

  /// The time until it is due again.
  Task<Duration> update_limit(std::string socket);

  Commons& commons_;
  std::map<std::string, MonotonicTime> limit_due_at_;  // by registration socket
  std::map<std::string, Driver> drivers_;              // by registration socket
};

}  // namespace tripod::kubelet::csi
