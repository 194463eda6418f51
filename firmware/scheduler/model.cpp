#include "firmware/scheduler/model.h"

#include "firmware/kube/values/quantity.h"
#include "platform/base/bytes.h"
#include "platform/base/check.h"
#include "platform/json/items.h"
#include "platform/json/prune.h"

namespace tripod::scheduler {
namespace {

StringMap string_map(const json::Object* object) {
  StringMap map;
  if (!object) return map;
  for (const auto& [key, value] : *object)
    map[std::string(key.data(), key.size())] = json::as_string(value);
  return map;
}

}  // namespace

NodeTerm parse_node_term(const json::Value& term) {
  NodeTerm requirements;
  for (std::string_view list : {"matchExpressions", "matchFields"}) {
    const json::Array* all = json::get_array(term, list);
    if (!all) continue;
    for (const json::Value& each : *all) {
      NodeRequirement requirement{.key = std::string(json::get_string(each, "key")),
                                  .op = std::string(json::get_string(each, "operator")),
                                  .values = {},
                                  .field = list == "matchFields"};
      if (const json::Array* values = json::get_array(each, "values")) {
        for (const json::Value& value : *values)
          requirement.values.emplace_back(json::as_string(value));
      }
      requirements.push_back(std::move(requirement));
    }
  }
  return requirements;
}

NodeAffinity NodeAffinity::parse(const json::Value& affinity) {
  NodeAffinity parsed;
  if (const json::Array* terms = json::get_array(
          affinity, "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")) {
    parsed.required.emplace();
    for (const json::Value& each : *terms) parsed.required->push_back(parse_node_term(each));
  }
  if (const json::Array* terms =
          json::get_array(affinity, "preferredDuringSchedulingIgnoredDuringExecution")) {
    for (const json::Value& each : *terms) {
      const json::Value* preference = json::find(each, "preference");
      if (!preference) continue;
      parsed.preferred.emplace_back(static_cast<int>(json::get_int(each, "weight").value_or(0)),
                                    parse_node_term(*preference));
    }
  }
  return parsed;
}

namespace {

/// `list`: of containers. Init containers hold their ports only if they keep running.
void parse_ports(const json::Value& pod, std::string_view list, PodInfo& info) {
  const json::Array* containers = json::get_array(pod, "spec", list);
  if (!containers) return;
  const bool host_network = json::get_bool(pod, "spec", "hostNetwork");
  for (const json::Value& container : *containers) {
    if (list != "containers" && json::get_string(container, "restartPolicy") != "Always") continue;
    const json::Array* ports = json::get_array(container, "ports");
    if (!ports) continue;
    for (const json::Value& each : *ports) {
      std::int64_t port = json::get_int(each, "hostPort").value_or(0);
      if (port == 0 && host_network) port = json::get_int(each, "containerPort").value_or(0);
      if (port == 0) continue;
      std::string_view protocol = json::get_string(each, "protocol");
      info.host_ports.push_back({std::string(protocol.empty() ? "TCP" : protocol),
                                 std::string(json::get_string(each, "hostIP")), port});
    }
  }
}

/// "nginx" is "nginx:latest".
std::string with_tag(std::string_view image) {
  const std::size_t slash = image.rfind('/');
  const bool tagged = image.find(':', slash == image.npos ? 0 : slash) != image.npos;
  return std::string(image) + (tagged ? "" : ":latest");
}

/// Sources of volumes that are disks, each with the field that tells one disk from another.
constexpr std::pair<std::string_view, std::string_view> disk_kinds[] = {
    {"gcePersistentDisk", "pdName"},
    {"awsElasticBlockStore", "volumeID"},
    {"iscsi", "iqn"},
    {"rbd", "image"}};

constexpr std::size_t disk_id_bytes_max = 128;

void parse_disks(const json::Value& volume, PodInfo& info) {
  for (const auto& [kind, field] : disk_kinds) {
    const json::Value* source = json::find(volume, kind);
    if (!source || !source->is_object()) continue;
    std::string id = std::format("{} {} {} ", kind, json::get_string(*source, "pool"),
                                 json::get_string(*source, field));
    // It is repeated for each monitor.
    if (id.size() > disk_id_bytes_max) id = std::format("{:x} {} ", fnv1a(id), id.size());
    const bool read_only = kind != "awsElasticBlockStore" && json::get_bool(*source, "readOnly");
    // Two images of Ceph are the same if they have a monitor in common.
    const json::Array* monitors = json::get_array(*source, "monitors");
    for (std::size_t i = 0; i < (monitors ? monitors->size() : 1); ++i)
      info.disks.push_back(
          {id + std::string(monitors ? json::as_string((*monitors)[i]) : ""), read_only});
  }
}

void parse_claims(const json::Value& pod, PodInfo& info) {
  const json::Array* volumes = json::get_array(pod, "spec", "volumes");
  std::set<std::string_view> named;
  for (std::size_t i = 0; volumes && i < volumes->size(); ++i) {
    const json::Value& volume = (*volumes)[i];
    const auto name = json::get_string(volume, "persistentVolumeClaim", "claimName");
    if (!name.empty() && named.insert(name).second) info.claims.emplace_back(name);
    if (json::get_object(volume, "ephemeral")) {
      info.claims.push_back(
          std::format("{}-{}", kube::name_of(pod), json::get_string(volume, "name")));
      info.own_claims.push_back(info.claims.back());
    }
    parse_disks(volume, info);
  }
}

void parse_device_claims(const json::Value& pod, PodInfo& info) {
  const json::Array* claims = json::get_array(pod, "spec", "resourceClaims");
  std::map<std::string_view, std::string_view> made;
  for (const json::Value& each : json::items_of(pod, "status", "resourceClaimStatuses"))
    made[json::get_string(each, "name")] = json::get_string(each, "resourceClaimName");
  for (std::size_t i = 0; claims && i < claims->size(); ++i) {
    const json::Value& claim = (*claims)[i];
    if (const auto name = json::get_string(claim, "resourceClaimName"); !name.empty()) {
      info.device_claims.push_back({.name = std::string(name)});
      continue;
    }
    const auto status = made.find(json::get_string(claim, "name"));
    if (status == made.end()) {
      info.device_claims.push_back({.name = {}, .is_generated = true});
    } else if (!status->second.empty()) {  // a status without a name: no claim is needed
      info.device_claims.push_back({.name = std::string(status->second), .is_generated = true});
    }
  }
}

void parse_images(const json::Value& pod, PodInfo& info) {
  for (std::string_view list : {"initContainers", "containers"}) {
    const json::Array* containers = json::get_array(pod, "spec", list);
    for (std::size_t i = 0; containers && i < containers->size(); ++i)
      info.images.push_back(with_tag(json::get_string((*containers)[i], "image")));
  }
}

std::vector<std::string_view> required_features_of(const json::Value& pod) {
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      for (const json::Value& rule : json::items_of(container, "restartPolicyRules")) {
        if (json::get_string(rule, "action") == "RestartAllContainers")
          return {"RestartAllContainersOnContainerExits"};
      }
    }
  }
  return {};
}

std::vector<Taint> parse_taints(const json::Value& node) {
  std::vector<Taint> taints;
  if (const json::Array* all = json::get_array(node, "spec", "taints")) {
    for (const json::Value& each : *all) {
      taints.push_back({std::string(json::get_string(each, "key")),
                        std::string(json::get_string(each, "value")),
                        std::string(json::get_string(each, "effect"))});
    }
  }
  return taints;
}

void prune_metadata(json::Value& object) {
  for (const std::string_view field : {"managedFields", "annotations"})
    json::drop_field(json::find(object, "metadata"), field);
}

}  // namespace

bool Toleration::tolerates(const Taint& taint) const {
  if (!effect.empty() && effect != taint.effect) return false;
  if (!key.empty() && key != taint.key) return false;
  if (op == "Exists") return true;
  return !key.empty() && (op.empty() || op == "Equal") && value == taint.value;
}

bool HostPort::conflicts(const HostPort& other) const {
  if (port != other.port || protocol != other.protocol) return false;
  const bool all = ip.empty() || ip == "0.0.0.0" || other.ip.empty() || other.ip == "0.0.0.0";
  return all || ip == other.ip;
}

bool conflict(const std::vector<Disk>& used, const std::vector<Disk>& wanted) {
  if (used.empty()) return false;
  std::map<std::string_view, bool> written;
  for (const Disk& one : wanted) written[one.id] |= !one.read_only;
  return std::ranges::any_of(used, [&](const Disk& other) {
    const auto found = written.find(other.id);
    return found != written.end() && (found->second || !other.read_only);
  });
}

bool PodInfo::tolerates(const Taint& taint) const {
  return std::ranges::any_of(tolerations,
                             [&](const Toleration& each) { return each.tolerates(taint); });
}

PodInfo PodInfo::parse(const json::Value& pod) {
  PodInfo info;
  info.key = kube::key_of(pod);
  info.uid = kube::uid_of(pod);
  info.generation = kube::generation_of(pod);
  info.controller_uid = kube::controller_uid(pod);
  info.node_name = json::get_string(pod, "spec", "nodeName");
  info.priority = json::get_int(pod, "spec", "priority").value_or(0);
  info.requests = requests_of(pod);
  info.scoring_requests = scoring_requests_of(pod);
  info.node_selector = string_map(json::get_object(pod, "spec", "nodeSelector"));
  if (const json::Value* affinity = json::find(pod, "spec", "affinity", "nodeAffinity"))
    info.affinity = NodeAffinity::parse(*affinity);
  if (const json::Array* all = json::get_array(pod, "spec", "tolerations")) {
    for (const json::Value& each : *all) {
      info.tolerations.push_back({std::string(json::get_string(each, "key")),
                                  std::string(json::get_string(each, "operator")),
                                  std::string(json::get_string(each, "value")),
                                  std::string(json::get_string(each, "effect"))});
    }
  }
  parse_ports(pod, "containers", info);
  parse_ports(pod, "initContainers", info);
  info.labels = kube::Labels(json::get_object(pod, "metadata", "labels"));
  info.company = Company::parse(pod);
  info.started = kube::time_at(pod, {"status", "startTime"})
                     .value_or(kube::created_at(pod).value_or(WallTime{}));
  info.deleting = kube::is_deleting(pod);
  info.preempts = json::get_string(pod, "spec", "preemptionPolicy") != "Never";
  parse_claims(pod, info);
  parse_device_claims(pod, info);
  parse_images(pod, info);
  info.required_features = required_features_of(pod);
  return info;
}

void PodInfo::settle() {
  node_selector.clear();
  affinity = {};
  tolerations = {};
  images = {};
  own_claims = {};
  device_claims = {};
  device_resources = {};
  if (company && company->near.empty() && company->apart.empty() && company->rather_near.empty() &&
      company->rather_apart.empty())
    company = nullptr;
}

void NodeInfo::read(const json::Value& node) {
  name = kube::name_of(node);
  labels = string_map(json::get_object(node, "metadata", "labels"));
  taints = parse_taints(node);
  unschedulable = json::get_bool(node, "spec", "unschedulable");
  const json::Value* list = json::find(node, "status", "allocatable");
  if (!list) list = json::find(node, "status", "capacity");
  allocatable = parse_resources(list);
  const json::Value* count = list ? json::find(*list, "pods") : nullptr;
  pods_max = 0;
  if (count) {  // "1k" is how Kubernetes writes 1000
    const auto amount = kube::Quantity::parse(json::as_string(*count));
    pods_max = amount ? amount->value() : json::as_int(*count).value_or(0);
  }
  declared_features.clear();
  for (const json::Value& feature : json::items_of(node, "status", "declaredFeatures"))
    declared_features.emplace_back(json::as_string(feature));
  images.clear();
  const json::Array* present = json::get_array(node, "status", "images");
  for (std::size_t i = 0; present && i < present->size(); ++i) {
    const json::Array* names = json::get_array((*present)[i], "names");
    for (std::size_t j = 0; names && j < names->size(); ++j)
      images[std::string(json::as_string((*names)[j]))] =
          json::get_int((*present)[i], "sizeBytes").value_or(0);
  }
}

std::optional<std::string_view> NodeInfo::label(std::string_view key) const {
  const auto found = labels.find(key);
  if (found == labels.end()) return std::nullopt;
  return found->second;
}

std::int64_t NodeInfo::allocatable_of(const std::string& resource) const {
  const auto found = allocatable.extended.find(resource);
  return found == allocatable.extended.end() ? 0 : found->second;
}

void NodeInfo::place(PodPtr resident) {
  const PodInfo& pod = *resident;
  requested += pod.requests;
  scoring_requested += pod.scoring_requests;
  ++pods;
  host_ports.insert(host_ports.end(), pod.host_ports.begin(), pod.host_ports.end());
  if (!pod.controller_uid.empty() && !pod.deleting) ++by_controller[pod.controller_uid];
  residents.push_back(std::move(resident));
}

void NodeInfo::unplace(const PodPtr& resident) {
  const PodInfo& pod = *resident;
  const auto known = std::ranges::find(residents, resident);
  CHECK(known != residents.end());
  requested -= pod.requests;
  scoring_requested -= pod.scoring_requests;
  CHECK(--pods >= 0);
  // The node has the ports of its residents in their order.
  auto first = host_ports.begin();
  for (auto each = residents.begin(); each != known; ++each)
    first += std::ssize((*each)->host_ports);
  CHECK(host_ports.end() - first >= std::ssize(pod.host_ports));
  host_ports.erase(first, first + std::ssize(pod.host_ports));
  if (!pod.controller_uid.empty() && !pod.deleting) {
    auto count = by_controller.find(pod.controller_uid);
    CHECK(count != by_controller.end());
    if (--count->second == 0) by_controller.erase(count);
  }
  residents.erase(known);
}

bool equal_for_scheduling(const json::Value& before, const json::Value& now) {
  for (json::Path path :
       {json::Path{"metadata", "labels"}, json::Path{"spec"}, json::Path{"status", "allocatable"},
        json::Path{"status", "declaredFeatures"}}) {
    if (!json::equal_semantic(json::find(before, path), json::find(now, path))) return false;
  }
  return true;
}

const json::Value& unread_of_pods() {
  static const json::Value unread = *json::parse(R"({
    "metadata": {"managedFields": null, "annotations": null},
    "spec": {"securityContext": null,
             "volumes": {"projected": null, "configMap": null, "secret": null},
             "containers": {"command": null, "args": null, "env": null, "envFrom": null,
                            "volumeMounts": null, "livenessProbe": null, "readinessProbe": null,
                            "startupProbe": null, "securityContext": null, "imagePullPolicy": null,
                            "terminationMessagePath": null, "terminationMessagePolicy": null}},
    "status": {"hostIPs": null, "podIPs": null,
               "containerStatuses": {"state": null, "lastState": null, "volumeMounts": null}}})");
  return unread;
}

void prune_pod(json::Value& pod) {
  prune_metadata(pod);
  json::keep_fields(
      json::find(pod, "spec"),
      {"nodeName", "schedulerName", "schedulingGates", "priority", "nodeSelector", "affinity",
       "tolerations", "containers", "initContainers", "overhead", "resources", "hostNetwork",
       "topologySpreadConstraints", "preemptionPolicy", "volumes", "resourceClaims"});
  const auto has_storage = [](const json::Value& volume) {
    const auto is_its = [&volume](const auto& kind) {
      return json::find(volume, kind.first) != nullptr;
    };
    return json::find(volume, "persistentVolumeClaim") || json::find(volume, "ephemeral") ||
           std::ranges::any_of(disk_kinds, is_its);
  };
  json::keep_elements(json::find(pod, "spec", "volumes"), has_storage,
                      {"name", "persistentVolumeClaim", "ephemeral", "gcePersistentDisk",
                       "awsElasticBlockStore", "iscsi", "rbd"});
  json::keep_fields(
      json::find(pod, "status"),
      {"phase", "conditions", "startTime", "nominatedNodeName", "resourceClaimStatuses",
       "containerStatuses", "initContainerStatuses", "resources", "allocatedResources"});
  for (json::Value* containers :
       {json::find(pod, "spec", "containers"), json::find(pod, "spec", "initContainers"),
        json::find(pod, "status", "containerStatuses"),
        json::find(pod, "status", "initContainerStatuses")}) {
    if (!containers || !containers->is_array()) continue;
    for (json::Value& each : containers->get_array())
      json::keep_fields(&each, {"name", "resources", "allocatedResources", "ports", "restartPolicy",
                                "restartPolicyRules", "image"});
  }
  const auto is_read = [](const json::Value& condition) {
    const std::string_view type = json::get_string(condition, "type");
    return type == "PodScheduled" || type == "PodResizePending";
  };
  json::keep_elements(json::find(pod, "status", "conditions"), is_read, {"type"});
}

void prune_node(json::Value& node) {
  prune_metadata(node);
  json::keep_fields(json::find(node, "status"),
                    {"allocatable", "capacity", "images", "declaredFeatures"});
}

}  // namespace tripod::scheduler
