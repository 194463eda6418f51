#include "firmware/controllers/workloads/pods.h"

#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/ownership/names.h"
#include "platform/base/bytes.h"

namespace tripod::controllers {
namespace {

/// The volumes that claims stand behind: who removes claims asks for them.
json::Array claim_volumes(const json::Value& spec) {
  json::Array kept;
  const json::Array* volumes = json::get_array(spec, "volumes");
  for (std::size_t i = 0; volumes && i < volumes->size(); ++i) {
    const json::Value& volume = (*volumes)[i];
    if (const json::Value* claim = json::find(volume, "persistentVolumeClaim", "claimName")) {
      kept.push_back(json::Object{{"persistentVolumeClaim", json::Object{{"claimName", *claim}}}});
    } else if (json::find(volume, "ephemeral")) {
      kept.push_back(volume);
    }
  }
  return kept;
}

void prune_spec(json::Value& pod, json::Value& spec) {
  json::Object kept;
  for (std::string_view field : {"nodeName", "tolerations", "hostNetwork", "hostname", "subdomain",
                                 "schedulerName", "resourceClaims"}) {
    if (json::Value* value = spec.get_object().if_contains(field)) kept[field] = std::move(*value);
  }
  // Until it is bound, only its affinity tells for which node a daemon's pod is.
  const auto owner = kube::controller_of(pod);
  if (!kept.contains("nodeName") && owner && owner->kind == "DaemonSet") {
    if (json::Value* value = spec.get_object().if_contains("affinity"))
      kept["affinity"] = std::move(*value);
  }
  if (json::Array volumes = claim_volumes(spec); !volumes.empty())
    kept["volumes"] = std::move(volumes);
  json::Array containers;
  if (const json::Array* all = json::get_array(spec, "containers")) {
    for (const json::Value& each : *all) {
      json::Object container;
      container["name"] = json::get_string(each, "name");
      if (const json::Value* ports = json::find(each, "ports")) container["ports"] = *ports;
      containers.push_back(std::move(container));
    }
  }
  kept["containers"] = std::move(containers);
  spec = std::move(kept);
}

/// How often they started, and how they ended.
void prune_container_statuses(json::Value* all) {
  if (!all || !all->is_array()) return;
  for (json::Value& each : all->get_array()) {
    json::Object kept{{"restartCount", json::get_int(each, "restartCount").value_or(0)}};
    if (const json::Value* ended = json::find(each, "state", "terminated")) {
      kept["name"] = json::get_string(each, "name");
      json::Object state{{"exitCode", json::get_int(*ended, "exitCode").value_or(0)}};
      state["finishedAt"] = json::get_string(*ended, "finishedAt");
      kept["state"] = json::Object{{"terminated", std::move(state)}};
    }
    each = std::move(kept);
  }
}

/// What holds; and since when it is ready.
void prune_conditions(json::Value* all) {
  if (!all || !all->is_array()) return;
  for (json::Value& each : all->get_array()) {
    json::Object kept;
    for (std::string_view field : {"type", "status", "lastTransitionTime"}) {
      const json::Value* value = json::find(each, field);
      const bool matters =
          field != "lastTransitionTime" || json::get_string(each, "type") == "Ready";
      if (value && matters) kept[field] = *value;
    }
    each = std::move(kept);
  }
}

Write with_notes(Write write, const kube::Resource& resource, const json::Value& owner,
                 std::string_view verb, std::string done, std::string failed) {
  write.parallel = true;
  write.on_success = note(resource, owner, kube::EventType::normal,
                          std::format("Successful{}", verb), std::move(done));
  write.on_failure = note(resource, owner, kube::EventType::warning, std::format("Failed{}", verb),
                          std::move(failed));
  return write;
}

}  // namespace

json::Value pod_from_template(const kube::Resource& resource, const json::Value& owner,
                              const json::Value* pod_template, const std::string& name,
                              bool generated) {
  json::Object metadata;
  metadata["name"] = name;
  if (generated) metadata["generateName"] = name.substr(0, name.size() - 5);
  metadata["namespace"] = kube::namespace_of(owner);
  for (std::string_view field : {"labels", "annotations", "finalizers"}) {
    const json::Value* value =
        pod_template ? json::find(*pod_template, "metadata", field) : nullptr;
    if (value && !value->is_null()) metadata[field] = *value;
  }
  metadata["ownerReferences"] = json::Array{controller_reference(resource, owner)};
  json::Object pod;
  pod["metadata"] = std::move(metadata);
  if (const json::Value* spec = pod_template ? json::find(*pod_template, "spec") : nullptr)
    pod["spec"] = *spec;
  return pod;
}

std::string free_name(std::string_view base, std::string_view seed, std::uint64_t& slot,
                      const NameTaken& taken) {
  while (true) {
    std::string name = slot_name(base, seed, slot++);
    if (!taken(name)) return name;
  }
}

Write create_pod(const kube::Resource& resource, const json::Value& owner, json::Value pod) {
  const std::string name(kube::name_of(pod));
  return with_notes(create(kube::resources::pods, std::move(pod)), resource, owner, "Create",
                    "Created pod: " + name, "Error creating: ");
}

Write delete_pod(const kube::Resource& resource, const json::Value& owner, const json::Value& pod) {
  return with_notes(remove(kube::resources::pods, pod), resource, owner, "Delete",
                    std::format("Deleted pod: {}", kube::name_of(pod)), "Error deleting: ");
}

const json::Value& unread_of_pods() {
  static const json::Value unread = *json::parse(R"({
    "metadata": {"managedFields": null,
                 "annotations": {"kubectl.kubernetes.io/last-applied-configuration": null}},
    "spec": {"initContainers": null, "securityContext": null, "topologySpreadConstraints": null,
             "volumes": {"projected": null, "configMap": null, "secret": null},
             "containers": {"image": null, "command": null, "args": null, "env": null,
                            "envFrom": null, "resources": null, "volumeMounts": null,
                            "livenessProbe": null, "readinessProbe": null, "startupProbe": null,
                            "securityContext": null, "imagePullPolicy": null,
                            "terminationMessagePath": null, "terminationMessagePolicy": null}},
    "status": {"hostIPs": null, "containerStatuses": {"volumeMounts": null, "resources": null}}})");
  return unread;
}

void prune_pod(json::Value& pod) {
  kube::prune_metadata(pod);
  json::erase(pod, {"metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"});
  if (json::Value* spec = json::find(pod, "spec"); spec && spec->is_object())
    prune_spec(pod, *spec);
  json::Value* status = json::find(pod, "status");
  if (!status || !status->is_object()) return;
  for (std::string_view field : {"ephemeralContainerStatuses", "hostIPs"})
    json::erase(status->get_object(), field);
  prune_conditions(json::find(pod, "status", "conditions"));
  prune_container_statuses(json::find(pod, "status", "containerStatuses"));
  prune_container_statuses(json::find(pod, "status", "initContainerStatuses"));
}

void GoneNames::add(std::string_view pod_key) {
  const std::uint64_t hash = fnv1a(pod_key);
  if (!set_.insert(hash).second) return;
  oldest_first_.push_back(hash);
  if (oldest_first_.size() <= count_max) return;
  set_.erase(oldest_first_.front());
  oldest_first_.pop_front();
}

bool GoneNames::contains(std::string_view pod_key) const {
  return set_.contains(fnv1a(pod_key));
}

PodNames::PodNames(kube::Store& pods) : pods_(pods) {
  pods.add_handler([this](const kube::Change& change) {
    if (!change.now && change.before) gone_.add(kube::key_of(*change.before));
  });
}

NameTaken PodNames::in_namespace(std::string_view ns) const {
  return [this, ns = std::string(ns)](const std::string& name) {
    const std::string key = kube::make_key(ns, name);
    return pods_.contains(key) || gone_.contains(key);
  };
}

}  // namespace tripod::controllers
