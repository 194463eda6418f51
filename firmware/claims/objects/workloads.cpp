#include "firmware/claims/objects/workloads.h"

#include <algorithm>
#include <format>

#include "firmware/claims/objects/plan.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

bool has_pod_template(std::string_view api_version, std::string_view kind) {
  constexpr std::string_view groups[] = {"", "apps", "batch", "extensions"};
  constexpr std::string_view kinds[] = {"Deployment", "StatefulSet",           "DaemonSet",
                                        "ReplicaSet", "ReplicationController", "Job",
                                        "CronJob"};
  return std::ranges::contains(kinds, kind) &&
         std::ranges::contains(groups, kube::parse_group_version(api_version).group);
}

void add_service(std::set<std::string>& keys, const json::Value* reference) {
  if (reference == nullptr || !reference->is_object()) return;
  keys.insert(std::format("{}/{}", json::get_string(*reference, "namespace"),
                          json::get_string(*reference, "name")));
}

bool matches_new_pods(const json::Value& rule) {
  const auto has = [&](std::string_view field, std::string_view wanted) {
    return std::ranges::any_of(json::items_of(rule, field), [&](const json::Value& each) {
      const std::string_view text = json::as_string(each);
      return text == wanted || text == "*" || text == "*/*";
    });
  };
  return has("operations", "CREATE") && has("apiGroups", "") && has("resources", "pods");
}

}  // namespace

std::string defined_kind(const json::Value& object) {
  if (kind_name(object) != definition_kind) return {};
  return std::format("{}.{}", json::get_string(object, "spec", "names", "kind"),
                     json::get_string(object, "spec", "group"));
}

const json::Value* pod_of(const json::Value& object) {
  const std::string_view version = json::get_string(object, "apiVersion");
  const std::string_view kind = json::get_string(object, "kind");
  if (kind == "Pod" && version == "v1") return &object;
  if (!has_pod_template(version, kind)) return nullptr;
  return kind == "CronJob" ? json::find(object, "spec", "jobTemplate", "spec", "template")
                           : json::find(object, "spec", "template");
}

bool is_made_by_workload(const json::Value& object) {
  if (pod_of(object) == nullptr && kind_name(object) != "ControllerRevision.apps") return false;
  const auto controller = kube::controller_of(object);
  return controller && has_pod_template(controller->api_version, controller->kind);
}

std::optional<int> ordinal_of_claim(const json::Value& set, std::string_view claim) {
  for (const json::Value& each : json::items_of(set, "spec", "volumeClaimTemplates")) {
    const std::string prefix = std::format("{}-{}-", kube::name_of(each), kube::name_of(set));
    if (!claim.starts_with(prefix)) continue;
    if (const auto ordinal = to_number<int>(claim.substr(prefix.size())); ordinal >= 0)
      return ordinal;
  }
  return std::nullopt;
}

bool mounts_claim(const json::Value& object, std::string_view claim) {
  const auto [name_space, name] = kube::split_key(claim);
  const json::Value* pod = pod_of(object);
  if (pod == nullptr || kube::namespace_of(object) != name_space) return false;
  if (ordinal_of_claim(object, name)) return true;
  return std::ranges::any_of(json::items_of(*pod, "spec", "volumes"), [&](const json::Value& each) {
    return json::get_string(each, "persistentVolumeClaim", "claimName") == name;
  });
}

std::set<std::string> backend_services(const json::Value& object) {
  std::set<std::string> keys;
  if (kind_name(object) == "APIService.apiregistration.k8s.io")
    add_service(keys, json::find(object, "spec", "service"));
  for (const json::Value& webhook : json::items_of(object, "webhooks"))
    add_service(keys, json::find(webhook, "clientConfig", "service"));
  return keys;
}

std::set<std::string> pod_webhook_services(const json::Value& configuration) {
  std::set<std::string> keys;
  for (const json::Value& webhook : json::items_of(configuration, "webhooks")) {
    if (std::ranges::any_of(json::items_of(webhook, "rules"), matches_new_pods))
      add_service(keys, json::find(webhook, "clientConfig", "service"));
  }
  return keys;
}

}  // namespace tripod::operations::objects
