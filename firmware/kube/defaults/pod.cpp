// Pods, their containers, probes and volumes.

#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/defaults/hooks.h"
#include "firmware/kube/values/quantity.h"

namespace tripod::kube {

std::string_view default_pull_policy(std::string_view image) {
  if (image.contains('@')) return "IfNotPresent";
  const auto slash = image.rfind('/');
  const std::string_view last = slash == image.npos ? image : image.substr(slash + 1);
  const auto colon = last.rfind(':');
  return colon == last.npos || last.substr(colon + 1) == "latest" ? "Always" : "IfNotPresent";
}

namespace defaults {
namespace {

constexpr int file_mode = 0644;

template <typename Visit>
void each_container(json::Object& spec, const Visit& visit) {
  for (std::string_view list : {"containers", "initContainers"}) {
    json::Value* containers = spec.if_contains(list);
    if (!containers || !containers->is_array()) continue;
    for (json::Value& container : containers->get_array()) {
      if (container.is_object()) visit(container.get_object());
    }
  }
}

/// A limit without a request is the request as well.
void request_limits(json::Object& container) {
  json::Object& resources = fill_object(container, "resources");
  const json::Value* limits = resources.if_contains("limits");
  if (!limits || !limits->is_object() || limits->get_object().empty()) return;
  json::Object& requests = fill_object(resources, "requests");
  // `limits` may have moved.
  for (const auto& [name, quantity] : resources.at("limits").get_object())
    fill(requests, name, quantity);
}

/// Ports of the host network are the host's ports. Of pods only: templates leave it open.
void host_ports(json::Object& container) {
  json::Value* ports = container.if_contains("ports");
  if (!ports || !ports->is_array()) return;
  for (json::Value& port : ports->get_array()) {
    if (!port.is_object()) continue;
    if (const json::Value* number = port.get_object().if_contains("containerPort")) {
      const json::Value copy = *number;
      fill(port.get_object(), "hostPort", copy);
    }
  }
}

void pod(json::Object& object) {
  json::Object& spec = fill_object(object, "spec");
  const json::Value* grace = spec.if_contains("terminationGracePeriodSeconds");
  if (grace && json::as_int(*grace).value_or(0) < 0) spec["terminationGracePeriodSeconds"] = 1;
  each_container(spec, request_limits);
  fill(spec, "enableServiceLinks", true);
  const json::Value* host_network = spec.if_contains("hostNetwork");
  if (host_network && host_network->is_bool() && host_network->get_bool())
    each_container(spec, host_ports);
}

void pod_spec(json::Object& spec) {
  fill(spec, "restartPolicy", "Always");
  fill(spec, "terminationGracePeriodSeconds", 30);
  fill(spec, "dnsPolicy", "ClusterFirst");
  fill_object(spec, "securityContext");
  fill(spec, "schedulerName", "default-scheduler");
  // serviceAccount is the old name of serviceAccountName.
  if (const std::string_view name = text_at(spec, "serviceAccountName"); !name.empty()) {
    const json::Value copy(name);
    spec["serviceAccount"] = copy;
  } else if (const std::string_view old = text_at(spec, "serviceAccount"); !old.empty()) {
    const json::Value copy(old);
    spec["serviceAccountName"] = copy;
  }
}

/// Old kubelets and clients know one address alone; where the two differ, theirs counts.
void pod_status(json::Object& status) {
  const std::string ip(text_at(status, "podIP"));
  const json::Value* all = status.if_contains("podIPs");
  const json::Array* list = all ? all->if_array() : nullptr;
  const std::string first(list && !list->empty() ? json::get_string(list->front(), "ip") : "");
  if (ip.empty() && !first.empty()) status["podIP"] = first;
  if (!ip.empty() && ip != first) status["podIPs"] = json::Array{json::Object{{"ip", ip}}};
}

void container(json::Object& object) {
  fill(object, "imagePullPolicy", default_pull_policy(text_at(object, "image")));
  fill_object(object, "resources");
  fill(object, "terminationMessagePath", "/dev/termination-log");
  fill(object, "terminationMessagePolicy", "File");
}

void probe(json::Object& object) {
  fill(object, "failureThreshold", 3);
  fill(object, "periodSeconds", 10);
  fill(object, "successThreshold", 1);
  fill(object, "timeoutSeconds", 1);
}

void http_get(json::Object& object) {
  fill(object, "path", "/");
  fill(object, "scheme", "HTTP");
}

void field_selector(json::Object& object) {
  fill(object, "apiVersion", "v1");
}
void file_source(json::Object& object) {
  fill(object, "defaultMode", file_mode);
}
void token_source(json::Object& object) {
  fill(object, "expirationSeconds", 3600);
}
void host_path(json::Object& object) {
  fill(object, "type", "");
}
void claim_spec(json::Object& object) {
  fill(object, "volumeMode", "Filesystem");
}

void azure_disk(json::Object& object) {
  fill(object, "cachingMode", "ReadWrite");
  fill(object, "kind", "Shared");
}

void volume(json::Object& object) {
  const bool sourceless = object.size() == 1 && object.contains("name");
  if (sourceless) fill_object(object, "emptyDir");
}

constexpr HookEntry hooks[] = {
    {"", "Pod", pod},
    {"", "PodSpec", pod_spec},
    {"", "PodStatus", pod_status},
    {"", "Container", container},
    {"", "EphemeralContainer", container},
    {"", "Probe", probe},
    {"", "HTTPGetAction", http_get},
    {"", "ObjectFieldSelector", field_selector},
    {"", "Volume", volume},
    {"", "SecretVolumeSource", file_source},
    {"", "ConfigMapVolumeSource", file_source},
    {"", "DownwardAPIVolumeSource", file_source},
    {"", "ProjectedVolumeSource", file_source},
    {"", "ServiceAccountTokenProjection", token_source},
    {"", "HostPathVolumeSource", host_path},
    {"", "AzureDiskVolumeSource", azure_disk},
    {"", "PersistentVolumeClaimSpec", claim_spec},
};

}  // namespace

std::span<const HookEntry> pod_hooks() {
  return hooks;
}

}  // namespace defaults

namespace {

constexpr std::string_view compute_resources[] = {"cpu", "memory"};

std::optional<Quantity> positive(const json::Value& container, std::string_view list,
                                 std::string_view name) {
  const json::Value* value = json::find(container, "resources", list, name);
  if (!value) return std::nullopt;
  auto quantity = Quantity::parse(value->is_string() ? std::string(json::as_string(*value))
                                                     : json::serialize(*value));
  if (!quantity || quantity->is_zero()) return std::nullopt;
  return *quantity;
}

struct QosView {
  bool any = false;
  bool guaranteed = true;
};

/// A container, or a pod's spec, which may have resources of its own.
void look_at(const json::Value& container, QosView& view) {
  for (std::string_view name : compute_resources) {
    const auto request = positive(container, "requests", name);
    const auto limit = positive(container, "limits", name);
    view.any = view.any || request || limit;
    const bool as_limit = !json::find(container, "resources", "requests", name) || request == limit;
    view.guaranteed = view.guaranteed && limit && as_limit;
  }
}

}  // namespace

std::string_view qos_class(const json::Value& pod) {
  QosView view;
  const json::Value* spec = json::find(pod, "spec");
  if (spec) look_at(*spec, view);
  if (!view.any) {
    view = {};
    for (std::string_view list : {"containers", "initContainers"}) {
      const json::Array* containers = json::get_array(pod, "spec", list);
      for (std::size_t i = 0; containers && i < containers->size(); ++i)
        look_at((*containers)[i], view);
    }
  }
  if (!view.any) return "BestEffort";
  return view.guaranteed ? "Guaranteed" : "Burstable";
}

}  // namespace tripod::kube
