#include "firmware/controllers/nodes/failover.h"

#include <format>

#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/shared_claims.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view private_volume_kinds[] = {"emptyDir",    "configMap", "secret",
                                                     "downwardAPI", "projected", "image"};
constexpr std::string_view system_paths[] = {"/dev/",         "/etc/localtime/", "/etc/timezone/",
                                             "/lib/modules/", "/proc/",          "/run/",
                                             "/sys/",         "/var/run/"};

std::string volume_obstacle(const FailoverView& view, const json::Value& volume) {
  const std::string_view name = json::get_string(volume, "name");
  if (is_private_volume(volume)) return {};
  const std::string claim =
      json::find(volume, "ephemeral")
          ? std::format("{}-{}", kube::name_of(view.pod), name)
          : std::string(json::get_string(volume, "persistentVolumeClaim", "claimName"));
  const kube::ObjectPtr persistent = claim.empty() ? nullptr : view.volume_of(claim);
  if (!claim.empty() && (!persistent || !kube::replicated::volume_of(*persistent).empty()))
    return {};
  const json::Value& source = persistent ? *json::find(*persistent, "spec") : volume;
  if (is_system_path(json::get_string(source, "hostPath", "path"))) return {};
  if (json::find(source, "local") || json::find(source, "hostPath"))
    return std::format("the data of volume {} are on that node", name);
  if (!kube::writes_to_volume(view.pod, name) ||
      json::get_bool(volume, "persistentVolumeClaim", "readOnly") ||
      json::get_bool(source, "nfs", "readOnly") || json::get_bool(source, "csi", "readOnly"))
    return {};
  return std::format("it may still be writing to volume {}, which cannot be fenced", name);
}

/// The first toleration of an unreachable node.
const json::Value* toleration_of(const json::Value& pod) {
  const json::Value taint =
      json::Object{{"key", "node.kubernetes.io/unreachable"}, {"effect", "NoExecute"}};
  for (const json::Value& toleration : json::items_of(pod, "spec", "tolerations"))
    if (kube::tolerates(toleration, taint)) return &toleration;
  return nullptr;
}

bool has_own_toleration(const FailoverView& view) {
  constexpr int upstream_default_seconds =
      300;  // the setting may have changed since the pod was made
  const json::Value* toleration = toleration_of(view.pod);
  if (toleration == nullptr) return false;
  if (view.pod_template != nullptr && toleration_of(*view.pod_template) != nullptr) return true;
  const auto seconds = json::get_int(*toleration, "tolerationSeconds");
  return seconds != view.default_toleration_seconds && seconds != upstream_default_seconds;
}

}  // namespace

bool is_private_volume(const json::Value& volume) {
  return std::ranges::any_of(private_volume_kinds,
                             [&](auto kind) { return json::find(volume, kind) != nullptr; });
}

bool is_system_path(std::string_view path) {
  const std::string folder = std::string(path) + "/";
  return std::ranges::any_of(system_paths, [&](auto prefix) { return folder.starts_with(prefix); });
}

bool belongs_to_node(const json::Value& pod) {
  const auto owner = kube::controller_of(pod);
  return owner && (owner->kind == "DaemonSet" || owner->kind == "Node");
}

bool is_drained(const json::Value& pod) {
  return !kube::is_pod_finished(pod) && kube::controller_of(pod) && !belongs_to_node(pod);
}

std::string failover_obstacle(const FailoverView& view) {
  const std::string_view choice = kube::annotation(view.pod, failover_annotation);
  if (!choice.empty() && choice != "true")
    return std::format("its annotation {} is not \"true\"", failover_annotation);
  for (const json::Value& volume : json::items_of(view.pod, "spec", "volumes"))
    if (std::string why = volume_obstacle(view, volume); choice.empty() && !why.empty()) return why;
  if (kube::is_deleting(view.pod)) return {};
  if (!kube::controller_of(view.pod)) return "no controller would replace it";
  if (view.pod_template != nullptr &&
      !json::get_string(*view.pod_template, "spec", "nodeName").empty())
    return "its template names that node";
  return has_own_toleration(view) ? "it tolerates an unreachable node" : "";
}

}  // namespace tripod::controllers
