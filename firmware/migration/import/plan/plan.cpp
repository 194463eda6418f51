#include "firmware/migration/import/plan/plan.h"

#include <algorithm>
#include <format>

#include "firmware/admin/errors.h"
#include "firmware/claims/objects/clean.h"
#include "firmware/migration/check.h"
#include "firmware/migration/import/plan/planner.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
namespace {

void add_planned_kinds(objects::Destination& destination, const json::Value& definition) {
  for (const json::Value& version : json::items_of(definition, "spec", "versions")) {
    if (!json::get_bool(version, "served")) continue;
    const json::Value example = kube::make_object(
        {json::get_string(definition, "spec", "group"), json::get_string(version, "name"),
         json::get_string(definition, "spec", "names", "kind")},
        {}, {});
    destination.kinds.try_emplace(
        objects::versioned_kind(example),
        objects::ServedKind{
            .api_version = std::string(json::get_string(example, "apiVersion")),
            .plural = std::string(json::get_string(definition, "spec", "names", "plural")),
            .is_namespaced = json::get_string(definition, "spec", "scope") == "Namespaced",
            .has_status = json::find(version, "subresources", "status") != nullptr,
            .is_planned = true,
            .kind = std::string(json::get_string(example, "kind"))});
  }
}

/// The boards make such a definition while Traefik has only some of its own.
bool is_placeholder(const json::Value& definition) {
  const json::Value* title =
      json::find_pointer(definition, "/spec/versions/0/schema/openAPIV3Schema/title");
  return title != nullptr && json::as_string(*title) == "tripod.dev/placeholder";
}

/// Returns notes.
std::vector<std::string> adapt_object(Planner& planner, json::Value& object) {
  std::vector<std::string> notes;
  objects::Destination& destination = planner.target.destination;
  const std::string kind = objects::kind_name(object);
  if (kind == "Service") notes = adapt_service(planner, object);
  const json::Value* existing = destination.find(object);
  if (kind == definition_kind && !kube::is_deleting(object)) {
    if (existing != nullptr && is_placeholder(*existing) && !is_placeholder(object)) {
      planner.plan.placeholders.emplace_back(kube::name_of(object));
      destination.existing.erase(objects::identity_of(object));
      existing = nullptr;
    }
    add_planned_kinds(destination, existing != nullptr ? *existing : object);
  }
  // The node in a pod is mostly the scheduler's choice, and no manifest has it.
  if (const auto names = rename_nodes(object, planner.plan.boards); !names.empty() && kind != "Pod")
    notes.push_back(
        record_change(planner, object, "it names a board in place of " + join(names, ", ")));
  if (kind == "PersistentVolume" &&
      json::get_string(object, "spec", "persistentVolumeReclaimPolicy") == "Delete" &&
      kube::uid_of(object) != (existing != nullptr ? kube::uid_of(*existing) : "")) {
    json::set(object, {"spec", "persistentVolumeReclaimPolicy"}, "Retain");
    notes.emplace_back(
        "it gets the reclaim policy Retain, because its files may have no other copy");
  }
  return notes;
}

/// The path of the first value that `existing` lacks. What it has in addition may be a default.
std::optional<std::string> first_difference(const json::Value& saved, const json::Value* existing) {
  if (json::equal_semantic(&saved, existing) || (existing == nullptr && saved == json::Value("")))
    return std::nullopt;
  if (existing == nullptr || !saved.is_structured() || saved.kind() != existing->kind()) return "";
  if (saved.is_object()) {
    for (const auto& [key, value] : saved.get_object()) {
      if (const auto below = first_difference(value, json::find(*existing, key)))
        return std::format(".{}{}", std::string_view(key), *below);
    }
    return std::nullopt;
  }
  if (saved.get_array().size() != existing->get_array().size()) return "";
  for (std::size_t i = 0; i < saved.get_array().size(); ++i) {
    if (const auto below = first_difference(saved.get_array()[i], &existing->get_array()[i]))
      return std::format("[{}]{}", i, *below);
  }
  return std::nullopt;
}

void compare_with_existing(PlannedObject& object, const json::Value& existing) {
  PlannedObject cleaned = object;
  cleaned.action = Action::finish;
  objects::clean_object(cleaned);
  json::Value compared = cleaned.object;
  json::erase(compared, {"status"});
  json::erase(compared, {"metadata", "annotations"});
  json::erase(compared, {"metadata", "finalizers"});
  json::erase(compared, {"spec", "claimRef"});
  if (objects::is_finished_job(object.saved)) json::erase(compared, {"spec", "suspend"});
  if (const auto path = first_difference(compared, &existing)) {
    object.notes.push_back(std::format("it exists and is left as it is, but differs in {}", *path));
    return;
  }
  // An object without any field has no field manager that could mark it as unfinished.
  const std::string kind = objects::kind_name(existing);
  if ((kind == "ServiceAccount" || kind == "ConfigMap") && !kube::owners_of(object.saved).empty() &&
      kube::owners_of(existing).empty() &&
      json::items_of(existing, "metadata", "managedFields").empty())
    object = std::move(cleaned);
}

/// Without its server, a webhook would refuse requests for good.
void check_backends(Planner& planner, PlannedObject& object) {
  for (const std::string& key : backend_services(object.saved)) {
    const PlannedObject* service = planner.plan.find("Service", key);
    if ((service == nullptr || !service->is_wanted()) &&
        !std::ranges::contains(planner.target.destination.addresses.services, key, kube::key_of))
      object.decide(Action::omit, std::format("its Service {} is not imported", key));
  }
}

void check_namespace(Planner& planner, PlannedObject& object) {
  const std::string_view name = kube::namespace_of(object.saved);
  if (name.empty() || planner.plan.find("Namespace", name) != nullptr ||
      planner.target.destination.find(kube::make_object({"", "v1", "Namespace"}, {}, name)) !=
          nullptr)
    return;
  object.decide(Action::refuse, "neither the folder nor the cluster has its namespace");
}

}  // namespace

void add_definitions(const Source& source, objects::Destination& destination) {
  for (const json::Value& object : source.objects) {
    if (objects::kind_name(object) != definition_kind) continue;
    const json::Value* existing = destination.find(object);
    destination.definitions[objects::defined_kind(object)] =
        existing != nullptr && !is_placeholder(*existing) ? *existing : object;
  }
}

Result<Plan> make_plan(const Source& source, Selection selection, Target target,
                       const protocol::Import& request) {
  Planner planner{source, request, std::move(target), migration::plan_storage(source.objects)};
  Plan& plan = planner.plan;
  plan.left_out = std::move(selection.left_out);
  plan.origins = std::move(selection.origins);
  plan.settings_command =
      settings_command(migration::check_cluster(source.objects).setup, planner.target);
  TRY(map_nodes(planner));
  plan_node_labels(planner, selection.objects);
  plan_ingress_address(planner);
  std::map<std::string, std::vector<std::string>> notes;
  for (json::Value& object : selection.objects)
    notes[objects::identity_of(object)] = adapt_object(planner, object);
  const NameMap class_notes = TRY(adapt_classes(planner, selection.objects));
  for (const auto& [identity, note] : class_notes) notes[identity] = {note};

  plan.objects = objects::plan_objects(selection.objects, planner.target.destination, {});
  for (PlannedObject& object : plan.objects) {
    object.is_edited = source.edited.contains(objects::identity_of(object.saved));
    if (object.action == Action::keep)
      compare_with_existing(object, *planner.target.destination.find(object.saved));
    // A second run must also say what the first has changed, because that one gave no report.
    if (object.is_wanted() || (object.action == Action::keep && object.notes.empty()))
      std::ranges::move(notes[objects::identity_of(object.saved)],
                        std::back_inserter(object.notes));
    if (object.action != Action::create) continue;
    check_backends(planner, object);
    check_namespace(planner, object);
  }
  assign_new_addresses(planner);
  check_existing_addresses(planner);
  plan_claims(planner);
  place_claims(planner);
  suspend_appliers(planner, selection.reinstalls);
  add_definitions(source, planner.target.destination);
  objects::assign_phases(plan, planner.target.destination);
  return std::move(plan);
}

std::vector<std::string> obstacles_of(const Plan& plan) {
  return plan.all_obstacles(objects::identity_of);
}

Result<NameMap> parse_mapping(const std::string& flag,
                              const std::optional<protocol::TextList>& items) {
  NameMap mapping;
  for (const std::string& item : items.value_or(protocol::TextList())) {
    const auto parts = split(item, '=');
    if (parts.size() != 2 || parts[1].empty())
      return refuse({.field = flag}, "{}: expected OLD=NEW", item);
    const bool is_new = mapping.emplace(parts[0], parts[1]).second;
    if (!is_new) return refuse({.field = flag}, "{} is named twice", parts[0]);
  }
  return mapping;
}

}  // namespace tripod::operations::importing
