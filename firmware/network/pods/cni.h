#pragma once
// CNI plugins, called as a container runtime calls them (CNI specification 1.0, section 3).
//
// What was asked for a pod is written to a file before the first plugin runs. So the same plugins
// take the pod away again, also after their configuration has changed or the power was gone.
// Loop thread only.

#include "firmware/kube/client/objects.h"
#include "firmware/kube/values/cidr.h"
#include "firmware/network/options.h"
#include "platform/async/task.h"
#include "platform/os/board.h"
#include "platform/os/pod_links.h"

namespace tripod::network {

/// The first file of the folder by name, as a list of plugins; null when there is none. Blocks.
Result<json::Value> read_cni_network(os::Storage& storage, const std::string& folder);

class Cni {
 public:
  /// All outlive it.
  Cni(const Options& options, os::World world, os::PodLinks& links, os::Lane& lane)
      : options_(options), world_(world), links_(links), lane_(lane) {}

  /// The pod's addresses. `network`: of read_cni_network().
  Task<Result<std::vector<kube::Cidr>>> add(json::Value network, kube::ObjectPtr pod,
                                            std::string namespace_file);
  /// Nothing is done for a pod that no plugin was asked for.
  Task<Result<>> remove(std::string uid);
  /// Of the pods that plugins were asked for.
  Task<Result<std::vector<std::string>>> uids();

 private:
  /// What the plugin answers. `record`: as in the pod's file.
  Task<Result<json::Value>> call(std::string command, json::Value record, json::Value plugin);
  Task<Result<>> write(json::Value record);

  const Options& options_;
  os::World world_;
  os::PodLinks& links_;
  os::Lane& lane_;
};

}  // namespace tripod::network
