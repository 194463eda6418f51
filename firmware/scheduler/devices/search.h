#pragma once
// What the ResourceClaims of one pod say to each node: upstream's plugin DynamicResources. For one
// attempt to place the pod. Pure; borrows everything.

#include <map>
#include <optional>

#include "firmware/kube/client/resource.h"
#include "firmware/scheduler/devices/allocator.h"
#include "firmware/scheduler/devices/extended.h"
#include "firmware/scheduler/plugins/neighbours.h"

namespace tripod::scheduler {

inline constexpr kube::Resource resource_claims{"resource.k8s.io", "v1", "resourceclaims",
                                                "ResourceClaim"};
inline constexpr kube::Resource device_classes{"resource.k8s.io", "v1", "deviceclasses",
                                               "DeviceClass", false};
inline constexpr kube::Resource device_taint_rules{"resource.k8s.io", "v1", "devicetaintrules",
                                                   "DeviceTaintRule", false};
inline constexpr kube::Resource resource_slices{"resource.k8s.io", "v1", "resourceslices",
                                                "ResourceSlice", false};

/// Allocations that are on their way into their claims, by the claim's key.
using PendingAllocations = std::map<std::string, json::Value>;

struct DeviceSources {
  const kube::Store& claims;
  const kube::Store& classes;
  const Inventory& inventory;
  Selectors& selectors;
  const PendingAllocations& pending;
  WallTime now{};
  Duration binding_timeout = default_profile().device_binding_timeout;
};

/// What has to be written into a claim before the pod may have its node.
struct Reservation {
  kube::ObjectPtr claim;     // without a uid: it has to be made first
  json::Value allocation;    // null: it has one
  json::Value pod_status{};  // of the claim for extended resources: what the pod is to say of it
};

bool is_reserved_for(const json::Value& claim, std::string_view uid);

/// How much longer to wait for the bindingConditions of an allocated claim's devices. Zero: they
/// are met. Nothing: a device has failed, or the time is over.
std::optional<Duration> time_to_wait(const json::Value& claim, WallTime now, Duration timeout);

class DeviceSearch {
 public:
  /// `object` is the pod; only one with `device_resources` needs it.
  DeviceSearch(const DeviceSources& sources, const PodInfo& pod,
               const json::Value* object = nullptr);

  /// Why the pod can go nowhere yet; empty if nothing speaks against it.
  const std::string& problem() const { return problem_; }
  Refusal refuse(const NodeInfo& node);
  /// Of a node that was asked and said yes.
  std::vector<Reservation> reservations(const std::string& node) const;
  /// Likewise: the more, the better the alternatives that the claims get there.
  std::int64_t preference(const std::string& node) const;
  /// A claim whose devices are elsewhere or have failed, and that nobody else uses; or null.
  kube::ObjectPtr idle_elsewhere() const;
  /// Such a claim, whoever uses it; or null.
  const kube::ObjectPtr& elsewhere() const { return elsewhere_; }

 private:
  struct Answer {
    std::string reason;
    std::vector<Reservation> reservations;
  };
  std::string find_claims();
  std::string check_classes(const json::Value& claim) const;
  bool is_usable(const json::Value& claim, const NodeInfo& node) const;
  Answer ask(const NodeInfo& node);

  const DeviceSources sources_;
  const PodInfo& pod_;
  const json::Value* object_;
  std::string problem_;
  kube::ObjectPtr extended_;  // the claim that an earlier attempt made for extended resources
  std::vector<kube::ObjectPtr> allocated_;
  std::vector<kube::ObjectPtr> unallocated_;
  std::optional<DeviceMarket> market_;                  // when something is to be allocated
  std::map<std::string, Answer, std::less<>> answers_;  // by node
  kube::ObjectPtr elsewhere_;
};

}  // namespace tripod::scheduler
