// DeviceAdminAccess: a claim gets devices that others use only in a namespace that is meant for it.

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {
namespace {

/// In the spec of a claim or of a template, or in what a claim was allocated.
std::size_t count_admin_access(const json::Value& object) {
  std::size_t count = 0;
  for (const auto entries :
       {json::items_of(object, "spec", "devices", "requests"),
        json::items_of(object, "spec", "spec", "devices", "requests"),
        json::items_of(object, "status", "allocation", "devices", "results")}) {
    for (const json::Value& entry : entries)
      if (json::get_bool(entry, "exactly", "adminAccess") || json::get_bool(entry, "adminAccess"))
        ++count;
  }
  return count;
}

}  // namespace

kube::Outcome<> check_admin_access(Write& write) {
  if (write.row.group_resource().group != "resource.k8s.io" ||
      count_admin_access(write.object) <= (write.old ? count_admin_access(*write.old) : 0))
    return {};
  const json::Value* name_space = write.cluster.find(namespaces, {}, write.name_space);
  if (name_space && kube::label(*name_space, "resource.kubernetes.io/admin-access") == "true")
    return {};
  return write.refuse(
      "admin access to devices requires the `resource.kubernetes.io/admin-access: "
      "true` label on the containing namespace");
}

}  // namespace tripod::apiserver::admission
