#pragma once
// The volumes of one pod whose files come from the API: writes them, keeps them up to date, and
// bounds them. `configMap` volumes are on the disk and count as ephemeral storage. The others may
// hold secrets: they are in memory and count against the MemoryBudget. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/volumes/pod_certificates.h"

namespace tripod::kubelet {

class FileVolumes {
 public:
  /// Of all `configMap` volumes of a pod.
  static constexpr std::uint64_t disk_bytes_max = 32 * 1024 * 1024;
  static constexpr std::size_t tokens_max = 64;

  explicit FileVolumes(Commons& commons) : commons_(commons), certificates_(commons) {}

  /// Writes what has changed. A volume that is there and would grow beyond a limit keeps its files,
  /// and an event says so; that is no failure.
  Task<Result<>> update(kube::ObjectPtr pod);
  /// Empty: it is none of these, or not written yet.
  std::string path_of(std::string_view volume) const;
  bool empty() const { return volumes_.empty(); }

 private:
  struct Token {
    std::string text;
    WallTime renew_at{};
  };
  struct Volume {
    std::string folder;
    bool on_disk = false;
    bool written = false;
    std::optional<std::uint64_t> hash = {};  // of its files; unknown for an earlier process' ones
    std::uint64_t bytes = 0;
  };
  using Sources = std::vector<const json::Value*>;  // entries of spec.volumes

  /// Chooses the folders, and takes over what an earlier process has written.
  Task<void> locate(kube::ObjectPtr pod, const Sources* sources);
  Task<Result<>> update_all(kube::ObjectPtr pod, const Sources* sources);
  Task<Result<>> update_one(kube::ObjectPtr pod, const json::Value* source, const Objects* objects,
                            const Tokens* tokens, const Certificates* certificates);
  Task<Result<>> fill_tokens(kube::ObjectPtr pod, Tokens* tokens);
  Result<> reserve(const json::Value& pod, const json::Value& source, std::uint64_t bytes);

  Commons& commons_;
  std::map<std::string, Volume, std::less<>> volumes_;  // by name
  std::map<TokenWish, Token> tokens_;
  PodCertificates certificates_;
};

/// The answered TokenRequest for a token that is bound to the pod.
Task<Result<json::Value>> request_token(Commons* commons, kube::ObjectPtr pod, TokenWish wish);

/// Of the files in a pod's volumes: root, and the pod's fsGroup.
os::FileOwner volume_owner(const json::Value& pod);

}  // namespace tripod::kubelet
