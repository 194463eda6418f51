#pragma once
// The node's side of dynamic resource allocation (k8s.io/kubelet/pkg/apis/dra, v1 and v1beta1). A
// ResourceClaim is prepared before the first container of its first pod here, and unprepared after
// its last pod. A call that fails may be repeated. Loop thread only.

#include <set>

#include "firmware/kubelet/devices/dra_health.h"
#include "firmware/kubelet/plugins/watcher.h"

namespace tripod::kubelet {

class Dra final : public PluginHandler {
 public:
  /// What a container has of one entry of its `resources.claims`, or for an extended resource.
  struct ClaimUse {
    std::string name;   // in allocatedResourcesStatus: "claim:gpu/first", "example.com/gpu"
    std::string claim;  // the ResourceClaim
    /// {"driver", "pool", "device", "shareID", "requests": [], "cdiDevices": []}
    std::vector<const json::Value*> devices;
  };

  /// `on_health_change`: health() may say something else.
  Dra(Commons& commons, std::function<void()> on_health_change)
      : commons_(commons), health_(commons, std::move(on_health_change)) {}

  /// Reads which claims an earlier process has prepared. Before anything else.
  Task<Result<>> restore();
  /// Deletes the ResourceSlices of drivers that have been gone for half a minute.
  Task<void> remove_stale_slices();

  /// Called every few seconds. The streams of the drivers run in `scope`.
  void poll_health(Scope& scope);
  const DraHealth& health() const { return health_; }

  bool has_devices(const std::string& pod_uid) const { return pods_.contains(pod_uid); }
  /// Those that are prepared. Good until the next suspension.
  std::vector<ClaimUse> devices_of(const json::Value& pod, const json::Value& container) const;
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
    bool reports_health = false;
  };
  struct PodClaims {
    json::Array record;                    // claims.json
    json::Value devices = json::Object();  // claim-devices.json
    std::set<std::string> prepared;        // by this process
  };

  Task<Result<>> prepare_claim(kube::ObjectPtr pod, std::string name);
  /// `entry`: of claims.json. Returns the part of the response that is about this claim.
  Task<Result<Bytes>> call(std::string method, json::Value entry);
  Task<Result<>> write_record(std::string pod_uid);
  const Driver* find_driver(std::string_view name) const;

  Commons& commons_;
  DraHealth health_;
  std::map<std::string, Driver> drivers_;            // by registration socket
  std::map<std::string, MonotonicTime> gone_since_;  // by driver
  std::map<std::string, PodClaims> pods_;            // by uid
  Semaphore calling_{1};  // a claim must not be prepared for one pod while another unprepares it
};

}  // namespace tripod::kubelet
