#include "firmware/kube/volumes/shared_claims.h"

#include <algorithm>
#include <format>

#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/rancher_classes.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "platform/json/items.h"

namespace tripod::kube {
namespace {

/// Whoever runs several replicas on one claim means them to share it.
bool overlaps_by_accident(const json::Value& deployment) {
  return json::get_string(deployment, "spec", "strategy", "type") != "Recreate" &&
         json::get_int(deployment, "spec", "replicas").value_or(1) <= 1;
}

}  // namespace

bool writes_to_volume(const json::Value& pod, std::string_view volume) {
  for (const char* containers : {"initContainers", "containers", "ephemeralContainers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", containers)) {
      for (const char* uses : {"volumeMounts", "volumeDevices"}) {
        for (const json::Value& use : json::items_of(container, uses))
          if (json::get_string(use, "name") == volume && !json::get_bool(use, "readOnly"))
            return true;
      }
    }
  }
  return false;
}

std::vector<std::string> claims_shared_in_updates(const json::Value& deployment) {
  std::vector<std::string> claims;
  const json::Value* pod = json::find(deployment, "spec", "template");
  if (pod == nullptr || !overlaps_by_accident(deployment)) return claims;
  for (const json::Value& each : json::items_of(*pod, "spec", "volumes")) {
    const std::string_view claim = json::get_string(each, "persistentVolumeClaim", "claimName");
    if (!claim.empty() && !json::get_bool(each, "persistentVolumeClaim", "readOnly") &&
        writes_to_volume(*pod, json::get_string(each, "name")))
      claims.emplace_back(claim);
  }
  return claims;
}

std::string shared_claim_warning(const json::Value& deployment, const json::Value& claim,
                                 const json::Value& storage_class) {
  const std::string_view provisioner = json::get_string(storage_class, "provisioner");
  const auto has_mode = [&](std::string_view mode) {
    return std::ranges::any_of(
        json::items_of(claim, "spec", "accessModes"),
        [&](const json::Value& each) { return json::as_string(each) == mode; });
  };
  if ((provisioner != replicated::driver && provisioner != local_volume_jobs::provisioner &&
       provisioner != rancher_classes::provisioner) ||
      !has_mode("ReadWriteOnce") || has_mode("ReadWriteMany"))
    return {};
  return std::format(
      "during an update of Deployment {}, its old and new pod write to claim {} at the same time, "
      "which can corrupt a database; set spec.strategy to {{type: Recreate}}, or use a StatefulSet",
      name_of(deployment), name_of(claim));
}

}  // namespace tripod::kube
