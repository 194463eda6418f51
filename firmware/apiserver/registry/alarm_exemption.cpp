#include "firmware/apiserver/registry/alarm_exemption.h"

#include "firmware/kube/object.h"

namespace tripod::apiserver {
namespace {

struct ExemptObjects {
  std::string_view group;
  std::string_view plural;
  std::string_view name_space;
  std::string_view name;  // empty: any
};

constexpr ExemptObjects exempt_objects[] = {
    {"coordination.k8s.io", "leases", "kube-system", ""},
    {"coordination.k8s.io", "leases", "kube-node-lease", ""},
    {"", "endpoints", "kube-system", "kube-controller-manager"},
    {"", "endpoints", "kube-system", "kube-scheduler"},
    {"", "endpoints", "default", "kubernetes"},
    {"discovery.k8s.io", "endpointslices", "default", "kubernetes"},
    {"", "services", "default", "kubernetes"},
};

/// A server is not ready until the default roles are those of its release.
bool is_default_role(const Resource& resource, const json::Value& object) {
  return resource.kind.group == "rbac.authorization.k8s.io" &&
         json::get_string(object, "metadata", "labels", "kubernetes.io/bootstrapping") ==
             "rbac-defaults";
}

}  // namespace

etcd::AlarmExemption alarm_exemption(const Resource& resource, const json::Value& object) {
  const bool is_listed = std::ranges::any_of(exempt_objects, [&](const ExemptObjects& each) {
    return each.plural == resource.plural && each.group == resource.kind.group &&
           each.name_space == kube::namespace_of(object) &&
           (each.name.empty() || each.name == kube::name_of(object));
  });
  return is_listed || kube::is_deleting(object) || is_default_role(resource, object)
             ? etcd::AlarmExemption::no_space
             : etcd::AlarmExemption::none;
}

}  // namespace tripod::apiserver
