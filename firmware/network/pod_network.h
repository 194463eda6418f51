#pragma once
// What the kubelet asks of the network: a place in it for each pod that has a network namespace of
// its own. Loop thread only.

#include <string>
#include <vector>

#include "firmware/kube/client/objects.h"
#include "platform/async/task.h"

namespace tripod::network {

class PodNetwork {
 public:
  virtual ~PodNetwork() = default;

  /// Connects the namespace and returns the pod's addresses, the primary one first. When it
  /// returns, the pod's policies and host ports are in effect. It may be called again after a
  /// failure.
  virtual Task<Result<std::vector<std::string>>> attach(kube::ObjectPtr pod,
                                                        std::string namespace_file) = 0;
  /// No error when the pod is not attached.
  virtual Task<Result<>> detach(std::string uid, std::string namespace_file) = 0;
  /// The pod has changed. Ignored when it is not attached.
  virtual void update(const kube::ObjectPtr& pod) = 0;

  /// The cluster's DNS, for a pod's resolv.conf; none when there is none.
  virtual Task<Result<std::vector<std::string>>> name_servers() = 0;

  /// A pod that an earlier process has attached.
  virtual void restore(kube::ObjectPtr pod, const std::vector<std::string>& ips) = 0;
  /// All such pods were told. Until then, the rules of the earlier process stay as they are.
  virtual void resume() = 0;
};

}  // namespace tripod::network
