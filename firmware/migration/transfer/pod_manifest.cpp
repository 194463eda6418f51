#include "firmware/migration/transfer/pod_manifest.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

// Process 1 ignores SIGTERM unless it has a trap, and only `wait` lets a trap run at once.
constexpr std::string_view transfer_main_script = R"(trap 'exit 0' TERM
idle=0
while [ $idle -lt {} ]; do
  sleep 5 & wait $! || exit
  idle=$((idle + 5))
  if [ -s /scratch/alive ]; then : >/scratch/alive; idle=0; fi
done)";

constexpr std::string_view transfer_pod_template = R"({
  "apiVersion": "v1", "kind": "Pod",
  "metadata": {
    "labels": {"sidecar.istio.io/inject": "false", "kuma.io/sidecar-injection": "disabled"},
    "annotations": {"linkerd.io/inject": "disabled", "consul.hashicorp.com/connect-inject": "false"}
  },
  "spec": {
    "restartPolicy": "Never", "terminationGracePeriodSeconds": 5,
    "automountServiceAccountToken": false, "enableServiceLinks": false,
    "securityContext": {"seccompProfile": {"type": "RuntimeDefault"}},
    "volumes": [{"name": "scratch", "emptyDir": {"medium": "Memory", "sizeLimit": "16Mi"}}],
    "containers": [{
      "imagePullPolicy": "IfNotPresent", "terminationMessagePolicy": "FallbackToLogsOnError",
      "volumeMounts": [{"name": "scratch", "mountPath": "/scratch"}],
      "securityContext": {
        "readOnlyRootFilesystem": true, "allowPrivilegeEscalation": false,
        "capabilities": {"drop": ["ALL"]}
      }
    }]
  }
})";

constexpr std::string_view admin_capability = "SYS_ADMIN";

struct TransferResource {
  std::string_view name;
  std::string_view request;
  std::string_view limit;
};
constexpr TransferResource transfer_resources[] = {{"cpu", "10m", "500m"},
                                                   {"memory", "32Mi", "128Mi"}};

constexpr std::string_view image_failure_reasons[] = {"ErrImagePull",         "ImagePullBackOff",
                                                      "InvalidImageName",     "ErrImageNeverPull",
                                                      "CreateContainerError", "RunContainerError"};

json::Value& transfer_container_of(json::Value& pod) {
  return json::ensure_array(pod, {"spec", "containers"}).at(0);
}

std::string reason_with_message(const json::Value& status) {
  const std::string_view message = trim(json::get_string(status, "message"));
  return std::format("{}{}{}", json::get_string(status, "reason"), message.empty() ? "" : ": ",
                     message);
}

}  // namespace

std::string transfer_pod_name(std::string_view purpose, std::string_view subject) {
  return std::format("tripod-{}-{:016x}", purpose, fnv1a(subject));
}

json::Value transfer_pod_manifest(const TransferPodOptions& options) {
  constexpr int nobody = 65534;
  const bool writes = options.access == ClaimAccess::write;
  json::Value pod = json::parse(transfer_pod_template).value();
  json::set(pod, {"metadata", "namespace"}, json::String(options.name_space));
  json::set(pod, {"metadata", "name"}, json::String(options.name));
  kube::set_label(pod, transfer_label, options.purpose);
  json::Object& identity = json::ensure_object(pod, "spec", "securityContext");
  identity["runAsNonRoot"] = options.claims.empty();
  identity["runAsUser"] = options.claims.empty() ? nobody : 0;

  json::Value& container = transfer_container_of(pod);
  json::set(container, {"name"}, json::String(transfer_container));
  json::set(container, {"image"}, json::String(options.image));
  json::set(container, {"command"},
            json::Array{"sh", "-c",
                        std::format(transfer_main_script, transfer_keepalive_timeout.count())});
  if (options.claims.empty()) return pod;

  json::Array& capabilities =
      json::ensure_array(container, {"securityContext", "capabilities", "add"});
  capabilities.emplace_back("DAC_OVERRIDE");
  if (options.has_admin) capabilities.emplace_back(admin_capability);
  if (writes) capabilities.insert(capabilities.end(), {"CHOWN", "FOWNER", "FSETID", "SETFCAP"});
  for (std::size_t index = 0; index < options.claims.size(); ++index) {
    const std::string name = std::format("claim-{}", index);
    // Only the mount is read-only: a volume that is attached so cannot replay its journal.
    json::ensure_array(pod, {"spec", "volumes"})
        .push_back(json::Object{
            {"name", name},
            {"persistentVolumeClaim", json::Object{{"claimName", options.claims[index]}}}});
    json::ensure_array(container, {"volumeMounts"})
        .push_back(json::Object{{"name", name}, {"mountPath", "/" + name}, {"readOnly", !writes}});
  }
  return pod;
}

bool has_admin_capability(const json::Value& pod) {
  return std::ranges::contains(json::items_of(json::items_of(pod, "spec", "containers").front(),
                                              "securityContext", "capabilities", "add"),
                               admin_capability, json::as_string);
}

void drop_admin_capability(json::Value& pod) {
  json::Array& added =
      json::ensure_array(transfer_container_of(pod), {"securityContext", "capabilities", "add"});
  added.erase(std::ranges::find(added, admin_capability, json::as_string));
}

std::string claim_mount_path(const json::Value& pod, std::string_view claim) {
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    if (json::get_string(volume, "persistentVolumeClaim", "claimName") == claim)
      return std::format("/{}", json::get_string(volume, "name"));
  }
  return {};
}

void add_resources_for_quotas(json::Value& pod, const std::vector<json::Value>& quotas) {
  json::Value needed = json::Object();
  for (const json::Value& quota : quotas) {
    for (const TransferResource& resource : transfer_resources) {
      const auto counts = [&](std::string_view prefix) {
        return json::find(quota, "spec", "hard", std::format("{}{}", prefix, resource.name)) !=
               nullptr;
      };
      if (counts("limits."))
        json::set(needed, {"resources", "limits", resource.name}, json::String(resource.limit));
      // A limit alone would be the request, too.
      if (counts("") || counts("requests.") || counts("limits."))
        json::set(needed, {"resources", "requests", resource.name}, json::String(resource.request));
    }
  }
  json::merge_missing(transfer_container_of(pod), needed);
}

TransferPodState transfer_pod_state(const json::Value& pod) {
  using enum TransferPodState::Phase;
  if (pod.is_null() || kube::is_deleting(pod)) return {ended, "it was deleted"};
  if (kube::is_pod_finished(pod) && !json::get_string(pod, "status", "reason").empty())
    return {ended, reason_with_message(pod.at("status"))};
  for (const json::Value& container : json::items_of(pod, "status", "containerStatuses")) {
    if (json::get_string(container, "name") != transfer_container) continue;
    if (const json::Value* end = json::find(container, "state", "terminated")) {
      const auto code = json::get_int(*end, "exitCode");
      if (code >= 126 && code <= 128)  // The shell or the runtime could not start a program.
        return {ended, reason_with_message(*end), true};
      if (code == 0) return {ended, "it was stopped, or no keepalive reached it for a minute"};
      return {ended, reason_with_message(*end)};
    }
    if (kube::is_pod_finished(pod)) break;
    if (json::find(container, "state", "running") != nullptr) return {running};
    if (const json::Value* waiting = json::find(container, "state", "waiting")) {
      const bool failed =
          std::ranges::contains(image_failure_reasons, json::get_string(*waiting, "reason"));
      return {failed ? image_failed : starting, reason_with_message(*waiting)};
    }
  }
  if (kube::is_pod_finished(pod)) return {ended, "its node gave no reason"};
  if (kube::condition_status(pod, "PodScheduled") == "False")
    return {starting, reason_with_message(*kube::condition(pod, "PodScheduled"))};
  return {starting};
}

}  // namespace tripod::operations
