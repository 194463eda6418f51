#include "firmware/migration/objects/workloads.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/pods/pod_references.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::migration {

std::pair<std::string_view, std::string_view> cut(std::string_view text, char separator) {
  const std::size_t at = text.find(separator);
  if (at == std::string_view::npos) return {text, {}};
  return {text.substr(0, at), text.substr(at + 1)};
}

std::string group_kind_of(const json::Value& object) {
  return kube::kind_of(object).group_kind().to_string();
}

std::string object_id(std::string_view group_kind, std::string_view name_space,
                      std::string_view name) {
  return std::format("{}/{}/{}", group_kind, name_space, name);
}

std::string object_id(const json::Value& object) {
  return object_id(group_kind_of(object), kube::namespace_of(object), kube::name_of(object));
}

bool selects(const json::Object* labels, const json::Value& workload) {
  const json::Value* pod = pod_of(workload);
  if (pod == nullptr || labels == nullptr || labels->empty()) return false;
  return std::ranges::all_of(*labels, [&](const auto& label) {
    const json::Value* value = json::find(*pod, "metadata", "labels", label.key());
    return value != nullptr && *value == label.value();
  });
}

std::string_view repository_of(std::string_view image) {
  image = cut(image, '@').first;
  const std::size_t last = image.find_last_of(":/");
  return last != std::string_view::npos && image[last] == ':' ? image.substr(0, last) : image;
}

std::vector<std::string_view> images_of(const json::Value& workload) {
  std::vector<std::string_view> images;
  const json::Value* pod = pod_of(workload);
  if (pod == nullptr) return images;
  for (const json::Value& container : json::items_of(*pod, "spec", "containers")) {
    const std::string_view image = json::get_string(container, "image");
    if (!image.empty()) images.push_back(repository_of(image));
  }
  return images;
}

std::vector<std::string> required_ids(const json::Value& object) {
  const std::string_view own = kube::namespace_of(object);
  std::vector<std::string> ids;
  const auto add = [&](std::string_view kind, std::string_view name_space, std::string_view name) {
    if (!name.empty()) ids.push_back(object_id(kind, name_space, name));
  };
  const std::string_view role = json::get_string(object, "roleRef", "kind");
  add(std::format("{}.rbac.authorization.k8s.io", role), role == "Role" ? own : "",
      json::get_string(object, "roleRef", "name"));
  for (const json::Value& tls : json::items_of(object, "spec", "tls"))
    add("Secret", own, json::get_string(tls, "secretName"));
  // Traefik's IngressRoute and TLSStore
  add("Secret", own, json::get_string(object, "spec", "tls", "secretName"));
  add("Secret", own, json::get_string(object, "spec", "defaultCertificate", "secretName"));

  const json::Value* pod = pod_of(object);
  if (pod == nullptr) return ids;
  add("ServiceAccount", own, json::get_string(*pod, "spec", "serviceAccountName"));
  add("PriorityClass.scheduling.k8s.io", "", json::get_string(*pod, "spec", "priorityClassName"));
  add("RuntimeClass.node.k8s.io", "", json::get_string(*pod, "spec", "runtimeClassName"));
  for (const kube::PodReference& each : kube::references_of(*pod)) {
    if (each.resource == "secrets") add("Secret", own, each.name);
    if (each.resource == "configmaps") add("ConfigMap", own, each.name);
    if (each.resource == "persistentvolumeclaims") add("PersistentVolumeClaim", own, each.name);
  }
  return ids;
}

}  // namespace tripod::migration
