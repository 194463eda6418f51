#pragma once
// Volumes for clusters that have no storage of their own: a directory on the node where the first
// pod of a claim runs, and a default StorageClass that asks for it. Only nodes make directories, so
// a short-lived pod has the kubelet make one (hostPath, DirectoryOrCreate); its container does
// nothing. The volume is of type `local`: the kubelet gives it to the pod's fsGroup.
//
// Our own nodes do that without a container (firmware/kube/volumes/local_volume_jobs.h), and they
// delete the directory with its volume. A directory that any other kubelet has made stays on its
// node.

#include "firmware/controllers/shell/controller.h"
#include "firmware/controllers/storage/rancher_claims.h"
#include "firmware/kube/client/store.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/rancher_classes.h"

namespace tripod::controllers {

/// The name that charts written for k3s ask for.
inline constexpr std::string_view local_class_name = kube::rancher_classes::class_name;
inline constexpr std::string_view local_provisioner = kube::local_volume_jobs::provisioner;

/// The class as a new cluster has it; it is no default where there is another one. Whoever wants
/// another default later changes the annotation.
json::Value local_storage_class();

struct LocalView {
  kube::ObjectPtr claim;                 // null: gone
  kube::ObjectPtr storage_class;         // the claim's, or null
  kube::ObjectPtr node;                  // that the scheduler has chosen, or null
  std::vector<kube::ObjectPtr> volumes;  // made here for claims of that name
  std::vector<kube::ObjectPtr> makers;   // pods that make a directory for it
  WallTime now;
  std::vector<kube::ObjectPtr> deleters = {};  // pods that delete the directory of one of `volumes`
  std::function<bool(std::string_view)> has_node = {};
  kube::ObjectPtr source =
      {};  // the volume of the claim that this one clones; `node` is then its node
};
/// The next step for one claim. `directory`: where nodes keep the volumes. Pure.
Decision provide_volume(const LocalView& view, std::string_view directory);

/// Whether the claim's volume exists, or the pod that makes its directory.
bool has_begun_volume(const json::Value& claim, const kube::Store& volumes,
                      const kube::Store& pods);

class LocalVolumeController final : public Controller {
 public:
  LocalVolumeController(Hub& hub, std::string directory);

 private:
  Task<kube::ApiResult<>> sync(std::string key) override;
  Decision reconcile(const std::string& key, WallTime now) override;
  Decision make_class() const;
  /// Null unless the claim clones one that is bound.
  kube::ObjectPtr source_volume_of(const json::Value& claim) const;

  std::string directory_;
  kube::Store& claims_;
  kube::Store& volumes_;
  kube::Store& classes_;
  kube::Store& nodes_;
  kube::Store& pods_;
  RancherClaims rancher_claims_;
};

}  // namespace tripod::controllers
