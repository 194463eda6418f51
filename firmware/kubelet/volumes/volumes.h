#pragma once
// The volumes of one pod: brought to the node before its containers start, and kept as the objects
// are that they come from. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/pods/view.h"
#include "firmware/kubelet/volumes/file_volumes.h"

namespace tripod::kubelet {

class PodVolumes {
 public:
  explicit PodVolumes(Commons& commons) : commons_(commons), files_(commons) {}

  /// May be called again, and then takes what has changed. Fails with a word on the first volume
  /// that cannot be there. `resync_csi`: CSI volumes are also republished and expanded, where that
  /// is due.
  Task<Result<>> prepare(kube::ObjectPtr pod, bool resync_csi = false);
  /// Where the volume is on this machine; empty: it is not there.
  std::string path_of(std::string_view volume) const;
  /// Its source says so, whatever its mounts say.
  bool is_read_only(std::string_view volume) const { return read_only_.contains(volume); }
  /// It has volumes whose objects may change.
  bool may_change() const { return !files_.empty() || !of_csi_.empty(); }
  /// prepare() has failed because a driver attaches no more volumes to this node.
  bool exceeds_attach_limit() const { return exceeds_attach_limit_; }
  /// Its path is a block device.
  bool is_block(std::string_view volume) const { return block_.contains(volume); }
  /// The names of their claims, by volume.
  const std::map<std::string, std::string>& claims() const { return claims_; }

 private:
  bool is_written(const json::Value& pod, std::string_view volume) const;
  bool takes_fs_group(std::string_view volume) const {
    return !is_read_only(volume) && !with_kept_modes_.contains(volume);
  }
  Task<Result<>> prepare_one(kube::ObjectPtr pod, const json::Value* volume);
  Task<Result<>> make_empty(kube::ObjectPtr pod, const json::Value* volume);
  Task<Result<>> find_on_host(kube::ObjectPtr pod, std::string name, const json::Value* source,
                              bool is_claimed);
  Task<Result<>> find_local(kube::ObjectPtr pod, std::string name, const json::Value* persistent);
  Task<Result<>> mount_replicated(kube::ObjectPtr pod, std::string name,
                                  const json::Value* persistent);
  /// Applies the pod's fsGroup to `folder`, unless another pod uses the volume at `path`.
  Task<Result<>> share_volume(kube::ObjectPtr pod, std::string path, std::string folder,
                              bool is_writable);
  Task<Result<>> find_claimed(kube::ObjectPtr pod, std::string name, std::string claim,
                              bool is_ephemeral);
  /// Makes the volume `name` seen at `path` below claims_folder(), too.
  Task<Result<>> bind_for_backups(kube::ObjectPtr pod, std::string name, std::string path);
  /// `source`: the field `nfs` or `csi`; `persistent`: its PersistentVolume, or null.
  Task<Result<>> mount_nfs(kube::ObjectPtr pod, std::string name, const json::Value* source,
                           const json::Value* persistent);
  Task<Result<>> mount_csi(kube::ObjectPtr pod, std::string name, const json::Value* source,
                           const json::Value* persistent, const json::Value* claim = nullptr);

  Commons& commons_;
  FileVolumes files_;
  std::map<std::string, std::string, std::less<>> paths_;  // of the other volumes, by name
  std::set<std::string, std::less<>> read_only_;
  std::set<std::string, std::less<>> with_kept_modes_;
  std::set<std::string, std::less<>> block_;
  std::set<std::string, std::less<>> of_csi_;
  std::map<std::string, std::string> claims_;
  bool exceeds_attach_limit_ = false;
};

}  // namespace tripod::kubelet
