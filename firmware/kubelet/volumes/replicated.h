#pragma once
// The board's replicated volumes (firmware/storage), as the kubelet needs them. Loop thread only.

#include <string>

#include "platform/async/task.h"
#include "platform/base/result.h"

namespace tripod::kubelet {

class ReplicatedVolumes {
 public:
  virtual ~ReplicatedVolumes() = default;
  /// Brings the volume to this node, and returns its folder. May be repeated.
  virtual Task<Result<std::string>> acquire(std::string volume, std::string pod_uid) = 0;
  /// All that the pod has or waits for.
  virtual void release(const std::string& pod_uid) = 0;
};

}  // namespace tripod::kubelet
