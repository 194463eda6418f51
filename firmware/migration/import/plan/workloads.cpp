#include "firmware/migration/import/plan/workloads.h"

#include <algorithm>
#include <format>

#include "firmware/claims/objects/plan.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
namespace {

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

bool mounts_claim(const json::Value& object, std::string_view claim) {
  const auto [name_space, name] = migration::cut(claim, '/');
  const json::Value* pod = migration::pod_of(object);
  if (pod == nullptr || kube::namespace_of(object) != name_space) return false;
  if (migration::ordinal_of_claim(object, name)) return true;
  return std::ranges::any_of(json::items_of(*pod, "spec", "volumes"), [&](const json::Value& each) {
    return json::get_string(each, "persistentVolumeClaim", "claimName") == name;
  });
}

std::set<std::string> backend_services(const json::Value& object) {
  std::set<std::string> keys;
  if (objects::kind_name(object) == "APIService.apiregistration.k8s.io")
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

}  // namespace tripod::operations::importing
