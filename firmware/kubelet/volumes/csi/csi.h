#pragma once
// Volumes of CSI drivers: staged once for the node, published for each pod, and taken away in the
// opposite order. A call that fails may be repeated. Loop thread only.

#include <set>

#include "firmware/kubelet/volumes/csi/drivers.h"

namespace tripod::kubelet {

class Csi {
 public:
  explicit Csi(Commons& commons) : commons_(commons), drivers_(commons) {}

  /// Reads which volumes an earlier process has published. Before anything else.
  Task<Result<>> restore();
  /// Updates status.volumesInUse of the node, if that is due.
  Task<void> report_use();
  /// Of volumes whose last pod is gone. Until its scope is cancelled.
  Task<void> retry_unstaging();
  csi::Drivers& drivers() { return drivers_; }

  struct Order {
    kube::ObjectPtr pod;
    std::string name;                         // of the PersistentVolume, or of the pod's own volume
    const json::Value* source = nullptr;      // its field `csi`
    const json::Value* persistent = nullptr;  // the PersistentVolume; null: there is none
    bool read_only = false;
    const json::Value* claim = nullptr;  // of the PersistentVolume
    bool resync = false;                 // it is published; republish or expand it, if that is due
    bool* exceeds_limit = nullptr;       // is set if the driver attaches no more to this node
  };
  /// Where the volume is.
  Task<Result<std::string>> publish(Order order);
  /// All volumes of a pod. Their folders may be removed only after it has succeeded.
  Task<Result<>> release(std::string pod_uid);

 private:
  /// `settings`: the driver's CSIDriver, or null.
  Task<Result<csi::Volume>> describe(const Order* order, const csi::Driver* driver,
                                     const json::Value* settings);
  Task<Result<csi::Texts>> secrets(const Order* order, std::string_view field);
  /// All that comes before NodePublishVolume.
  Task<Result<>> mount(const Order* order, const csi::Driver* driver, const csi::Volume* volume);
  Task<Result<>> call_publish(const Order* order, const csi::Driver* driver, csi::Volume volume,
                              const json::Value* settings);
  Task<Result<>> expand(const Order* order, const csi::Driver* driver, const csi::Volume* volume);
  Task<Result<>> unmount(csi::Volume volume);
  bool is_staged_for_another_pod(const csi::Volume& volume) const;
  Task<Result<>> unstage(csi::Volume volume);
  Task<Result<>> defer_unstage(csi::Volume volume, Error why);
  /// status.volumesInUse of the node: what must not be detached.
  Task<Result<>> tell_use();

  Commons& commons_;
  csi::Drivers drivers_;
  /// By target: published, or perhaps so. By staging path, without a target: to be unstaged.
  std::map<std::string, csi::Volume> volumes_;
  std::set<std::string> busy_;  // handles that a driver is being asked about
  bool use_told_ = false;
};

}  // namespace tripod::kubelet
