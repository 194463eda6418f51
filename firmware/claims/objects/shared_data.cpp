#include "firmware/claims/objects/shared_data.h"

#include <algorithm>
#include <format>

#include "firmware/claims/objects/clean.h"
#include "firmware/claims/objects/workloads.h"
#include "firmware/controllers/nodes/failover.h"
#include "firmware/kube/object.h"
#include "firmware/kube/pods/pod_references.h"
#include "firmware/kube/volumes/shared_claims.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

/// No node has this label.
constexpr std::string_view stopped_selector = "tripod.dev/stopped-copy";
constexpr int controller_depth_max = 16;  // owner references may form a cycle

constexpr std::string_view disk_paths[] = {"/dev/disk/", "/dev/mapper/", "/dev/mmcblk", "/dev/nvme",
                                           "/dev/sd",    "/dev/vd",      "/run/media/"};

bool may_hold_data(std::string_view host_path) {
  return !controllers::is_system_path(host_path) ||
         std::ranges::any_of(disk_paths, [&](auto each) { return host_path.starts_with(each); });
}

/// A phrase for the first volume outside the pod to which it writes. Empty if there is none.
std::string shared_volume_of(const json::Value& pod) {
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    const std::string_view name = json::get_string(volume, "name");
    if (controllers::is_private_volume(volume) || !kube::writes_to_volume(pod, name)) continue;
    for (const auto& [kind, source] : volume.get_object()) {
      if (!source.is_object() || kind == "persistentVolumeClaim" || kind == "ephemeral" ||
          json::get_bool(source, "readOnly"))
        continue;
      const std::string_view path = json::get_string(source, "path");
      if (kind != "hostPath")
        return std::format("it would write to the original's volume {} of the type {}", name,
                           std::string_view(kind));
      if (may_hold_data(path))
        return std::format("it would write to the original's host path {}", path);
    }
  }
  return "";
}

/// Whether `text` has that name as a whole host, or with ".svc" behind it.
bool names_host(std::string_view text, const std::string& host) {
  const auto continues = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-';
  };
  for (std::size_t at = text.find(host); at != std::string_view::npos;
       at = text.find(host, at + 1)) {
    const std::string_view rest = text.substr(at + host.size());
    if ((at == 0 || !continues(text[at - 1])) &&
        (rest.empty() || rest.starts_with(".svc") || (!continues(rest[0]) && rest[0] != '.')))
      return true;
  }
  return false;
}

void append_strings(std::string& text, const json::Value& value, bool is_encoded) {
  if (value.is_string()) {
    const std::string_view own = json::as_string(value);
    text.append(is_encoded ? from_base64(own).value_or("") : std::string(own)).append("\n");
  }
  for (const json::Value& item : json::items_of(value)) append_strings(text, item, is_encoded);
  if (!value.is_object()) return;
  for (const auto& member : value.get_object()) append_strings(text, member.value(), is_encoded);
}

std::string strings_in_spec(const json::Value& object) {
  std::string text;
  if (const json::Value* spec = json::find(object, "spec")) append_strings(text, *spec, false);
  return text;
}

/// The strings in the pod's spec, and in the ConfigMaps and Secrets that it names.
std::string configuration_of(ObjectPlan& plan, const PlannedObject& workload) {
  const json::Value& pod = *pod_of(workload.saved);
  std::string text = strings_in_spec(pod);
  for (const kube::PodReference& reference : kube::references_of(pod)) {
    const bool is_secret = reference.resource == "secrets";
    if (!is_secret && reference.resource != "configmaps") continue;
    const PlannedObject* source =
        plan.find(is_secret ? "Secret" : "ConfigMap",
                  kube::make_key(kube::namespace_of(workload.saved), reference.name));
    if (const json::Value* data = source != nullptr ? json::find(source->saved, "data") : nullptr)
      append_strings(text, *data, is_secret);
  }
  return text;
}

std::string shared_service_in(const ObjectPlan& plan, std::string_view text,
                              std::string_view from) {
  for (const PlannedObject& service : plan.objects) {
    const std::string host = std::format("{}.{}", kube::name_of(service.saved), from);
    if (kind_name(service.saved) == "Service" && names_host(text, host))
      return "its settings name the original's Service " + host;
  }
  return "";
}

/// The custom object that keeps the workload running. Null if there is none.
PlannedObject* custom_controller_of(ObjectPlan& plan, const PlannedObject& workload) {
  const PlannedObject* at = &workload;
  for (int depth = 0; depth < controller_depth_max; ++depth) {
    const auto owner = kube::controller_of(at->saved);
    const auto found = std::ranges::find_if(plan.objects, [&](const PlannedObject& each) {
      return owner && kube::uid_of(each.saved) == owner->uid;
    });
    if (found == plan.objects.end()) break;
    if (pod_of(found->saved) == nullptr) return &*found;
    at = &*found;
  }
  return plan.find("HelmRelease.helm.toolkit.fluxcd.io",
                   kube::make_key(kube::namespace_of(at->saved),
                                  kube::label(at->saved, "helm.toolkit.fluxcd.io/name")));
}

void stop_workload(PlannedObject& workload, const std::string& reason) {
  const std::string kind = kind_name(workload.saved);
  if (kind == "Pod") return workload.decide(Action::omit, reason);
  std::string_view how = "scale it up";
  if (kind == "CronJob.batch" || kind == "Job.batch") {
    json::set(workload.object, {"spec", "suspend"}, true);
    how = "resume it";
  } else if (kind == "DaemonSet.apps") {
    json::set(workload.object, {"spec", "template", "spec", "nodeSelector", stopped_selector},
              "true");
    how = "remove the nodeSelector that stops it";
  } else {
    json::set(workload.object, {"spec", "replicas"}, 0);
  }
  workload.is_stopped = true;
  workload.notes.push_back(
      std::format("it is created stopped, because {}; change that, and then {}", reason, how));
}

}  // namespace

void stop_writers_of_shared_data(ObjectPlan& plan, std::string_view from) {
  for (PlannedObject& object : plan.objects) {
    const std::string alias(json::get_string(object.saved, "spec", "externalName"));
    if (object.is_wanted() && !alias.empty() && !shared_service_in(plan, alias, from).empty())
      object.decide(Action::omit, "it leads to the original's Service " + alias);
    const json::Value* pod = pod_of(object.saved);
    if (pod == nullptr || is_finished_job(object.saved)) continue;
    std::string reason = shared_volume_of(*pod);
    PlannedObject* controller = custom_controller_of(plan, object);
    const bool is_controlled = controller != nullptr && controller->is_wanted();
    // An operator writes the names of its own Services anew.
    if (reason.empty() && object.is_wanted() && kube::owners_of(object.saved).empty())
      reason = shared_service_in(plan, configuration_of(plan, object), from);
    if (reason.empty() && is_controlled)
      reason = shared_service_in(plan, strings_in_spec(controller->saved), from);
    if (reason.empty()) continue;
    if (is_controlled) {
      controller->decide(Action::refuse, std::format("its copy would run {}, and {}",
                                                     label_of(object.saved), reason));
    } else if (object.is_wanted()) {
      stop_workload(object, reason);
    }
  }
}

}  // namespace tripod::operations::objects
