#pragma once
// The volumes of one pod: brought to the node before its containers start, and kept as the objects
// are that they come from. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/pods/view.h"
#include "firmware/kubelet/volumes/files.h"

namespace tripod::kubelet {

class PodVolumes {
 public:
  explicit PodVolumes(Commons& commons) : commons_(commons) {}

  /// May be called again, and then takes what has changed. Fails with a word on the first volume
  /// that cannot be there.
  Task<Result<>> prepare(kube::ObjectPtr pod);
  /// Where the volume is on this machine; empty: it is not there.
  std::string path_of(std::string_view volume) const;
  /// Its source says so, whatever its mounts say.
  bool is_read_only(std::string_view volume) const { return read_only_.contains(volume); }
  /// It has volumes whose objects may change.
  bool may_change() const { return may_change_; }

 private:
  struct Token {
    std::string text;
    WallTime renew_at{};
  };

  Task<Result<>> prepare_one(kube::ObjectPtr pod, const json::Value* volume, const Objects* objects,
                             const Tokens* tokens);
  Task<Result<>> fill_tokens(kube::ObjectPtr pod, Tokens* tokens);
  Task<Result<>> write(kube::ObjectPtr pod, std::string name, std::vector<VolumeFile> files);
  Task<Result<>> make_empty(kube::ObjectPtr pod, const json::Value* volume);
  Task<Result<>> find_on_host(const json::Value* volume);
  Task<Result<>> find_claimed(kube::ObjectPtr pod, std::string name, std::string claim);
  /// `source`: the field `nfs` or `csi`; `persistent`: its PersistentVolume, or null.
  Task<Result<>> mount_nfs(kube::ObjectPtr pod, std::string name, const json::Value* source,
                           const json::Value* persistent);
  Task<Result<>> mount_csi(kube::ObjectPtr pod, std::string name, const json::Value* source,
                           const json::Value* persistent);

  Commons& commons_;
  std::map<std::string, std::string, std::less<>> paths_;  // by volume
  std::map<std::string, std::uint64_t> written_;           // hash of the files, by volume
  std::set<std::string, std::less<>> read_only_;
  std::map<TokenWish, Token> tokens_;
  bool may_change_ = false;
};

}  // namespace tripod::kubelet
