#include "firmware/controllers/workloads/pods.h"

#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/ownership/names.h"
#include "platform/base/bytes.h"
#include "platform/json/prune.h"

namespace tripod::controllers {
namespace {

std::span<json::Value> elements_of(json::Value* array) {
  if (array == nullptr || !array->is_array()) return {};
  return {array->get_array().data(), array->get_array().size()};
}

/// Keeps the volumes that have claims.
void prune_volumes(json::Value* all) {
  const auto has_claim = [](const json::Value& volume) {
    return json::find(volume, "persistentVolumeClaim") != nullptr ||
           json::find(volume, "ephemeral") != nullptr;
  };
  json::keep_elements(all, has_claim, {"name", "persistentVolumeClaim", "ephemeral"});
  for (json::Value& volume : elements_of(all))
    json::keep_fields(json::find(volume, "persistentVolumeClaim"), {"claimName"});
}

void prune_spec(json::Value& pod, json::Value& spec) {
  json::keep_fields(
      &spec, {"nodeName", "tolerations", "hostNetwork", "hostname", "subdomain", "schedulerName",
              "resourceClaims", "affinity", "volumes", "containers", "initContainers"});
  // Until it is bound, only its affinity tells for which node a daemon's pod is.
  const auto owner = kube::controller_of(pod);
  if (json::find(spec, "nodeName") != nullptr || !owner || owner->kind != "DaemonSet")
    json::drop_field(&spec, "affinity");
  prune_volumes(json::find(spec, "volumes"));
  for (const std::string_view list : {"containers", "initContainers"}) {
    for (json::Value& container : elements_of(json::find(spec, list)))
      json::keep_fields(&container, {"name", "ports", "restartPolicy"});
  }
}

/// How often they started, and how they ended.
void prune_container_statuses(json::Value* all) {
  for (json::Value& each : elements_of(all)) {
    json::Value* state = json::find(each, "state");
    json::keep_fields(state, {"terminated"});
    if (json::Value* ended = state != nullptr ? json::find(*state, "terminated") : nullptr) {
      json::keep_fields(ended, {"exitCode", "finishedAt"});
      json::keep_fields(&each, {"restartCount", "name", "state"});
    } else {
      json::keep_fields(&each, {"restartCount", "state"});
    }
  }
}

/// What holds; and since when it is ready.
void prune_conditions(json::Value* all) {
  for (json::Value& each : elements_of(all)) {
    if (json::get_string(each, "type") == "Ready") {
      json::keep_fields(&each, {"type", "status", "lastTransitionTime"});
    } else {
      json::keep_fields(&each, {"type", "status"});
    }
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
    "spec": {"securityContext": null, "topologySpreadConstraints": null,
             "volumes": {"projected": null, "configMap": null, "secret": null},
             "initContainers": {"image": null, "command": null, "args": null, "env": null,
                                "resources": null, "volumeMounts": null, "securityContext": null},
             "containers": {"image": null, "command": null, "args": null, "env": null,
                            "envFrom": null, "resources": null, "volumeMounts": null,
                            "livenessProbe": null, "readinessProbe": null, "startupProbe": null,
                            "securityContext": null, "imagePullPolicy": null,
                            "terminationMessagePath": null, "terminationMessagePolicy": null}},
    "status": {"hostIPs": null, "resources": null, "allocatedResources": null,
               "containerStatuses": {"volumeMounts": null, "resources": null}}})");
  return unread;
}

void prune_pod(json::Value& pod) {
  kube::prune_metadata(pod);
  json::drop_field(json::find(pod, "metadata", "annotations"),
                   "kubectl.kubernetes.io/last-applied-configuration");
  if (json::Value* spec = json::find(pod, "spec"); spec && spec->is_object())
    prune_spec(pod, *spec);
  json::Value* status = json::find(pod, "status");
  if (!status || !status->is_object()) return;
  for (std::string_view field :
       {"ephemeralContainerStatuses", "hostIPs", "resources", "allocatedResources"})
    json::drop_field(status, field);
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
