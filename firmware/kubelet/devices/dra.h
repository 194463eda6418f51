#pragma once
// The node's side of dynamic resource allocation (k8s.io/kubelet/pkg/apis/dra, v1 and v1beta1). A
// ResourceClaim is prepared before the first container of its first pod here, and unprepared after
// its last pod. A call that fails may be repeated. Loop thread only.

#include "firmware/kubelet/plugins/watcher.h"

namespace tripod::kubelet {

class Dra final : public PluginHandler {
 public:
  explicit Dra(Commons& commons) : commons_(commons) {}

  /// Reads which claims an earlier process has prepared. Before anything else.
  Task<void> restore();
  /// Deletes the ResourceSlices of drivers that have been gone for half a minute.
  Task<void> remove_stale_slices();

  /// Prepares all claims of the pod, and returns the edits (cdi.h) of one container.
  Task<Result<json::Value>> prepare(kube::ObjectPtr pod, const json::Value* container);
  /// The pod's folder may be removed only after this has succeeded.
  Task<Result<>> release(std::string pod_uid);

  Task<Result<>> add_plugin(std::string socket, Bytes info) override;
  Task<void> remove_plugin(std::string socket) override;

 private:
  struct Driver {
    std::string name;
    std::string endpoint;
    std::string service;  // "v1.DRAPlugin"
  };
  struct Device {
    std::vector<std::string> requests;  // none: all
    std::vector<std::string> cdi_names;
  };
  struct PodClaims {
    json::Array record;                                   // claims.json
    std::map<std::string, std::vector<Device>> prepared;  // by claim; by this process
  };

  Task<Result<>> prepare_claim(kube::ObjectPtr pod, std::string name);
  /// `entry`: of claims.json. Returns the part of the response that is about this claim.
  Task<Result<Bytes>> call(std::string method, json::Value entry);
  Task<Result<>> write_record(std::string pod_uid);
  const Driver* find_driver(std::string_view name) const;

  Commons& commons_;
  std::map<std::string, Driver> drivers_;            // by registration socket
  std::map<std::string, MonotonicTime> gone_since_;  // by driver
  std::map<std::string, PodClaims> pods_;            // by uid
  Semaphore calling_{1};  // a claim must not be prepared for one pod while another unprepares it
};

}  // namespace tripod::kubelet
