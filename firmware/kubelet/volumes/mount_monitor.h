#pragma once
// Reports the pods whose NFS, SMB or FUSE mounts do not answer, and notices if the lane hangs after
// all: a pod with a hostPath can mount over any folder of the node. It never waits for the lane.
// Loop thread only.

#include <set>

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

class MountMonitor {
 public:
  using Pods = std::function<std::vector<kube::ObjectPtr>()>;
  /// Says why the node cannot run pods. Empty: it can again.
  using OnStall = std::function<void(std::string)>;

  MountMonitor(Commons& commons, Pods pods, OnStall on_stall)
      : commons_(commons), pods_(std::move(pods)), on_stall_(std::move(on_stall)) {}

  /// Until its scope is cancelled.
  Task<void> run();

 private:
  bool is_used_by(const json::Value& pod, const os::RemoteMount& mount) const;
  Task<void> check_mounts(std::vector<os::RemoteMount> mounts);
  Task<void> probe_lane();
  void report_lane(const std::vector<os::RemoteMount>& mounts);

  Commons& commons_;
  Pods pods_;
  OnStall on_stall_;
  std::set<std::string> reported_pods_;  // by key
  std::optional<MonotonicTime> lane_asked_at_;
  std::string stall_;
};

}  // namespace tripod::kubelet
