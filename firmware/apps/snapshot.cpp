#include "firmware/apps/snapshot.h"

#include "firmware/apiserver/admission/write.h"
#include "firmware/scheduler/devices/search.h"
#include "firmware/scheduler/plugins/volumes.h"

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
      for (const std::string_view field : {"command", "args"}) json::erase(container, {field});
      json::Array references;
      for (const json::Value& variable : json::items_of(container, "env")) {
        if (json::find(variable, "valueFrom") != nullptr) references.push_back(variable);
      }
      json::set(container, {"env"}, std::move(references));
    });
  }
}

}  // namespace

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
  if (needs_only_names(resource))
    object = kube::make_object({resource.group, resource.version, resource.kind},
                               kube::namespace_of(object), kube::name_of(object));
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
