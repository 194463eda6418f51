// PodResizeValidator and NodeDeclaredFeatureValidator: a resize that the pod's node can never
// grant is refused at once.

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {

/// Runs with the mutating plugins, because the validating ones no longer see what is dropped.
kube::Outcome<> warn_of_resize_mistakes(Write& write) {
  if (write.row.group_resource() != pods || write.context.subresource != "resize" || !write.old)
    return {};
  const auto same_name = [](const json::Value& a, const json::Value& b) {
    return json::get_string(a, "name") == json::get_string(b, "name");
  };
  const auto same_claims = [](const json::Value& a, const json::Value& b) {
    return json::equal_semantic(json::find(a, "resources", "claims"),
                                json::find(b, "resources", "claims"));
  };
  for (const std::string_view list : {"initContainers", "containers"}) {
    const auto warn = [&](std::string_view why) {
      std::string text = std::format("spec.{}: Kubernetes refuses this: {}", list, why);
      if (!std::ranges::contains(write.warnings, text)) write.warnings.push_back(std::move(text));
    };
    const auto wanted = json::items_of(write.object, "spec", list);
    const auto stored = json::items_of(*write.old, "spec", list);
    if (!std::ranges::equal(wanted, stored, same_name)) {
      warn("a resize cannot add, remove, rename or reorder containers; that part is dropped");
    } else if (!std::ranges::equal(wanted, stored, same_claims)) {
      warn("a resize may not change resources.claims");
    }
  }
  return {};
}

kube::Outcome<> check_pod_resize(Write& write) {
  if (write.row.group_resource() != pods || write.context.subresource != "resize") return {};
  const json::Value& spec = *json::find(write.object, "spec");
  const std::string_view name = json::get_string(spec, "nodeName");
  if (name.empty() || json::equal(spec, *json::find(*write.old, "spec"))) return {};
  const json::Value* node = write.cluster.find(nodes, {}, name);
  if (!node) return write.refuse(std::format("node {} not found", kube::go_quote(name)));
  const auto refuse = [&](std::string_view cause, std::string_view why) {
    auto refusal = write.refuse(why);
    json::ensure_array(refusal.error().status, {"details", "causes"})
        .push_back(json::Object{{"reason", cause}});
    return refusal;
  };
  if (const std::string_view system = kube::label(*node, "kubernetes.io/os");
      !system.empty() && system != "linux") {
    return refuse("UnsupportedPlatform",
                  std::format("pod resize is only supported on linux nodes, node {} is {}",
                              kube::go_quote(name), kube::go_quote(system)));
  }
  kube::Amounts wanted = kube::pod_amounts_with_overhead(spec, "requests");
  kube::Amounts allocatable = kube::amounts_of(json::find(*node, "status", "allocatable"));
  std::vector<std::string> lacking;
  for (const std::string resource : {"cpu", "memory"}) {
    const auto number = [&](kube::Amounts& amounts) {
      return resource == "cpu" ? amounts[resource].milli_value() : amounts[resource].value();
    };
    if (wanted[resource] > allocatable[resource])
      lacking.push_back(std::format("{}, requested: {}, allocatable: {}", resource, number(wanted),
                                    number(allocatable)));
  }
  if (lacking.empty()) return {};
  return refuse("NodeCapacity",
                "node didn't have enough allocatable resources: " + join(lacking, "; "));
}

kube::Outcome<> check_declared_features(Write& write) {
  if (write.row.group_resource() != pods || write.context.subresource != "resize") return {};
  const std::string_view name = json::get_string(write.object, "spec", "nodeName");
  if (name.empty()) return {};
  std::vector<std::string_view> needed;
  if (!json::equal_semantic(json::find(write.object, "spec", "resources"),
                            json::find(*write.old, "spec", "resources")))
    needed.emplace_back("InPlacePodLevelResourcesVerticalScaling");
  const auto is_supported_anyway = [](const json::Value& now, const json::Value& before) {
    return json::get_string(before, "restartPolicy") == "Always" ||
           json::equal_semantic(json::find(now, "resources"), json::find(before, "resources"));
  };
  if (!std::ranges::equal(json::items_of(write.object, "spec", "initContainers"),
                          json::items_of(*write.old, "spec", "initContainers"),
                          is_supported_anyway))
    needed.emplace_back("InPlacePodVerticalScalingInitContainers");
  if (needed.empty()) return {};
  const json::Value* node = write.cluster.find(nodes, {}, name);
  if (!node) return write.refuse(std::format("node {} not found", kube::go_quote(name)));
  for (const json::Value& declared : json::items_of(*node, "status", "declaredFeatures"))
    std::erase(needed, json::as_string(declared));
  if (needed.empty()) return {};
  return write.refuse(
      std::format("pod update requires features {} which are not available on node {}",
                  join(needed, ", "), kube::go_quote(name)));
}

}  // namespace tripod::apiserver::admission
