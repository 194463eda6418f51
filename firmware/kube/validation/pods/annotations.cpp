// The annotations of a pod that Kubernetes reads.

#include <format>

#include "firmware/kube/status.h"
#include "firmware/kube/validation/pods/pods.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

constexpr std::string_view app_armor = "container.apparmor.security.beta.kubernetes.io/";
constexpr std::string_view mirror = "kubernetes.io/config.mirror";
constexpr std::string_view of_the_node = "localhost/";

std::set<std::string_view> container_names(const json::Value& spec) {
  std::set<std::string_view> names;
  for (std::string_view list : {"containers", "initContainers", "ephemeralContainers"}) {
    if (const json::Array* all = json::get_array(spec, list)) {
      for (const json::Value& container : *all) names.insert(json::get_string(container, "name"));
    }
  }
  return names;
}

void check_seccomp(const Scope& annotations, std::string_view key, std::string_view profile) {
  const FieldPath path = annotations.path.child(key);
  if (profile == "runtime/default" || profile == "docker/default" || profile == "unconfined")
    return;
  if (!profile.starts_with(of_the_node))
    return annotations.add(invalid(path, profile, "must be a valid seccomp profile"));
  const json::Value file = json::Object{{key, profile.substr(of_the_node.size())}};
  check_descending({file, annotations.path, annotations.errors}, key);
}

}  // namespace

void check_pod_annotations(const Scope& meta, const json::Value& spec) {
  meta.with("annotations", [&spec](const Scope& annotations) {
    std::optional<std::set<std::string_view>> containers;
    for (const auto& [name, value] : annotations.value.get_object()) {
      const std::string_view key = name;
      const std::string_view text = json::as_string(value);
      const auto refuse = [&](std::string_view what, std::string_view why) {
        annotations.add(invalid(annotations.path.key(key), what, why));
      };
      if (key == mirror) {
        if (json::get_string(spec, "nodeName").empty())
          refuse(text, "must set spec.nodeName if mirror pod annotation is set");
      } else if (key == "controller.kubernetes.io/pod-deletion-cost") {
        if (!to_number<std::int32_t>(text) || (text.starts_with('0') && text != "0"))
          refuse(text, "must be a 32bit integer");
      } else if (key == "seccomp.security.alpha.kubernetes.io/pod" ||
                 key.starts_with("container.seccomp.security.alpha.kubernetes.io/")) {
        check_seccomp(annotations, key, text);
      } else if (key.starts_with(app_armor)) {
        if (!containers) containers = container_names(spec);
        if (const auto container = key.substr(app_armor.size()); !containers->contains(container))
          refuse(container, "container not found");
        if (!text.empty() && text != "runtime/default" && text != "unconfined" &&
            !text.starts_with(of_the_node))
          refuse(text, "invalid AppArmor profile name: " + go_quote(text));
      }
    }
  });
}

void check_annotations_update(const Scope& pod, const json::Value& old) {
  const json::Object* now = json::get_object(pod.value, "metadata", "annotations");
  const json::Object* before = json::get_object(old, "metadata", "annotations");
  bool differ = false;
  for (const auto& [some, others] : {std::pair(before, now), std::pair(now, before)}) {
    if (!some) continue;
    for (const auto& [name, value] : *some) {
      const std::string_view key = name;
      const json::Value* other = others ? others->if_contains(key) : nullptr;
      if (other && (some == now || json::equal(*other, value))) continue;
      differ = true;
      if (key != mirror && !key.starts_with(app_armor)) continue;
      pod.add(
          forbidden(FieldPath("metadata.annotations").key(key),
                    std::format("may not {} {}", some == now ? "add" : "remove or update",
                                key == mirror ? "mirror pod annotation" : "AppArmor annotations")));
    }
  }
  if (!differ) return;
  check_what_is_new(pod, &old, [](const Scope& one) {
    if (const json::Value* spec = one.find("spec"))
      one.with("metadata", [spec](const Scope& meta) { check_pod_annotations(meta, *spec); });
  });
}

}  // namespace tripod::kube::validation
