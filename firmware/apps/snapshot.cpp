#include "firmware/apps/snapshot.h"

#include "firmware/apiserver/admission/write.h"
#include "firmware/apps/model/host_words.h"
#include "firmware/scheduler/devices/search.h"
#include "firmware/scheduler/plugins/volumes.h"
#include "platform/base/encoding/base64.h"

namespace tripod::apps {
namespace {

namespace resources = kube::resources;

constexpr std::size_t open_documents_max = 32;

constexpr kube::Resource all_listed[] = {
    resources::nodes,
    resources::namespaces,
    resources::pods,
    resources::replica_sets,
    resources::deployments,
    resources::stateful_sets,
    resources::controller_revisions,
    resources::daemon_sets,
    resources::replication_controllers,
    resources::jobs,
    resources::cron_jobs,
    resources::claims,
    resources::volumes,
    resources::storage_classes,
    resources::services,
    resources::ingresses,
    resources::ingress_classes,
    resources::resource_quotas,
    resources::disruption_budgets,
    {"", "v1", "limitranges", "LimitRange"},
    {"scheduling.k8s.io", "v1", "priorityclasses", "PriorityClass", false},
    {"node.k8s.io", "v1", "runtimeclasses", "RuntimeClass", false},
    resources::service_accounts,
    resources::config_maps,
    resources::secrets,
    mutating_webhooks,
    validating_webhooks,
    scheduler::csi_nodes,
    scheduler::csi_drivers,
    scheduler::storage_capacities,
    scheduler::volume_attachments,
    scheduler::resource_claims,
    scheduler::device_classes,
    scheduler::resource_slices};

void drop_unread_fields(json::Value& object) {
  json::erase(object, {"metadata", "managedFields"});
  json::erase(object,
              {"metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"});
  for (json::Value* spec :
       {json::find(object, "spec"), json::find(object, "spec", "template", "spec"),
        json::find(object, "data", "spec", "template", "spec")}) {
    if (spec == nullptr) continue;
    apiserver::admission::each_container(*spec, [](json::Value& container) {
      json::set(container, {"args"}, host_words_of_container(container));
      json::erase(container, {"command"});
      json::Array references;
      for (const json::Value& variable : json::items_of(container, "env")) {
        if (json::find(variable, "valueFrom") != nullptr) references.push_back(variable);
      }
      json::set(container, {"env"}, std::move(references));
    });
  }
}

json::Value with_host_words(const kube::Resource& resource, const json::Value& object) {
  json::Value kept = kube::make_object({resource.group, resource.version, resource.kind},
                                       kube::namespace_of(object), kube::name_of(object));
  const json::Object* data = json::get_object(object, "data");
  if (data == nullptr) return kept;
  for (const auto& [key, value] : *data) {
    const std::string_view text = json::as_string(value);
    json::ensure_object(kept, "data")[key] = host_words(
        key, resource == resources::secrets ? from_base64(text).value_or("") : std::string(text));
  }
  return kept;
}

}  // namespace

std::vector<EnvironmentSource> environment_sources(const json::Value& pod) {
  std::vector<EnvironmentSource> sources;
  const auto add = [&sources](const kube::Resource& resource, const json::Value* reference) {
    if (reference == nullptr) return;
    sources.push_back({resource, std::string(json::get_string(*reference, "name")),
                       std::string(json::get_string(*reference, "key"))});
  };
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      for (const json::Value& each : json::items_of(container, "envFrom")) {
        add(resources::config_maps, json::find(each, "configMapRef"));
        add(resources::secrets, json::find(each, "secretRef"));
      }
      for (const json::Value& each : json::items_of(container, "env")) {
        add(resources::config_maps, json::find(each, "valueFrom", "configMapKeyRef"));
        add(resources::secrets, json::find(each, "valueFrom", "secretKeyRef"));
      }
    }
  }
  return sources;
}

std::span<const kube::Resource> listed_resources() {
  return all_listed;
}

bool needs_only_names(const kube::Resource& resource) {
  return resource == resources::config_maps || resource == resources::secrets;
}

Snapshot::Snapshot() {
  for (const kube::Resource& resource : all_listed)
    stores_.try_emplace(resource.plural, open_documents_max);
  stores_.at(scheduler::volume_attachments.plural)
      .add_index(std::string(scheduler::by_node), kube::index_by_node);
}

void Snapshot::add(const kube::Resource& resource, json::Value object) {
  if (needs_only_names(resource)) object = with_host_words(resource, object);
  drop_unread_fields(object);
  // A Deployment keeps ten of them as its history.
  if (resource == resources::replica_sets && json::get_int(object, "spec", "replicas") == 0 &&
      kube::controller_of(object))
    json::erase(object, {"spec", "template"});
  // Until the volume exists, that choice can be undone. Its pod may then preempt pods elsewhere.
  if (resource == resources::claims)
    json::erase(object, {"metadata", "annotations", scheduler::selected_node});
  stores_.at(resource.plural).put(std::move(object));
}

const kube::Store& Snapshot::operator[](const kube::Resource& resource) const {
  return stores_.at(resource.plural);
}

kube::ObjectPtr Snapshot::find(const kube::Resource& resource, std::string_view name_space,
                               std::string_view name) const {
  return (*this)[resource].get(kube::make_key(name_space, name));
}

kube::ObjectPtr Snapshot::volume_of(std::string_view name_space, std::string_view claim) const {
  const kube::ObjectPtr found = find(resources::claims, name_space, claim);
  return found ? find(resources::volumes, {}, json::get_string(*found, "spec", "volumeName"))
               : nullptr;
}

}  // namespace tripod::apps
