#pragma once
// The device-plugin API (k8s.io/kubelet/pkg/apis/deviceplugin/v1beta1). A plugin registers an
// extended resource at `device-plugins/kubelet.sock` and lists its devices. A device belongs to one
// pod from the start of a container until the pod has ended, also over restarts of this program.
// Loop thread only.

#include <set>

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/node/node_object.h"
#include "firmware/kubelet/pods/steps.h"
#include "platform/grpc/status.h"

namespace tripod::kubelet {

class DevicePlugins {
 public:
  using Ids = std::vector<std::string>;
  using IdsByResource = std::map<std::string, Ids>;

  /// `on_change`: counts() or health_of() may be different.
  DevicePlugins(Commons& commons, std::function<void()> on_change)
      : commons_(commons), on_change_(std::move(on_change)) {}

  /// Reads what an earlier process has allocated. Before anything else.
  Task<Result<>> restore();
  /// Until its scope is cancelled.
  Task<void> run();

  std::map<std::string, DeviceCount> counts() const;
  /// The healthy devices, whether in use or not.
  IdsByResource allocatable() const;
  bool has_devices(const std::string& pod_uid) const { return allocations_.contains(pod_uid); }
  IdsByResource devices_of(const std::string& pod_uid, std::string_view container) const;
  /// "Healthy", "Unhealthy", or "Unknown" while its plugin is not connected.
  std::string_view health_of(const std::string& resource, const std::string& id) const;
  /// The container's edits (cdi.h). Fails while it cannot have its devices.
  Task<Result<json::Value>> allocate(kube::ObjectPtr pod, const Member* container);
  void release(const std::string& pod_uid) { allocations_.erase(pod_uid); }

 private:
  struct Plugin {
    std::string socket;  // empty: it is not connected
    std::uint64_t registration = 0;
    bool needs_pre_start = false;
    bool has_preferences = false;
    std::size_t capacity = 0;
    std::set<std::string> healthy = {};
  };
  struct Request {
    kube::ObjectPtr pod;
    const Member* container = nullptr;
    std::string resource;
    std::size_t count = 0;
  };

  Task<grpc::Reply<Bytes>> on_register(Bytes request, Scope* scope);
  Task<void> follow_plugin(std::string resource, std::string socket);
  Task<Result<>> list_and_watch(std::string resource, std::string socket,
                                std::uint64_t registration);
  Task<Result<json::Value>> allocate_resource(Request request);
  Task<Result<Ids>> choose_devices(const Request* request);

  Commons& commons_;
  std::function<void()> on_change_;
  std::map<std::string, Plugin> plugins_;           // by resource; none is ever removed
  std::map<std::string, json::Value> allocations_;  // devices.json, by pod uid
  Semaphore allocating_{1};
};

}  // namespace tripod::kubelet
