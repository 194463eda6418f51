#include "firmware/claims/objects/create.h"

#include <algorithm>

#include "firmware/claims/objects/clean.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

const char* validation_of(const PlannedObject& planned) {
  return planned.is_edited ? "Strict" : "Warn";
}

/// A pod is also forbidden while its ServiceAccount is missing.
bool is_final_refusal(const PlannedObject& planned, const Error& error) {
  return error != ErrorCode::conflict &&
         (error != ErrorCode::denied || kind_name(planned.object) != "Pod");
}

Task<Result<std::vector<kube::OwnerReference>>> find_owners(kube::Client client, ServedKinds* kinds,
                                                            PlannedObject* planned) {
  std::vector<kube::OwnerReference> owners;
  for (kube::OwnerReference& owner : kube::owners_of(planned->saved)) {
    const std::optional<ServedKind> kind = CO_TRY(co_await kinds->find(owner.to_json()));
    json::Value existing;
    if (kind) {
      owner.api_version = kind->api_version;
      const std::string ns(kind->is_namespaced ? kube::namespace_of(planned->saved) : "");
      existing = CO_TRY(co_await find_object(client, kind->resource(), ns, owner.name));
    }
    // The garbage collector would delete an object whose owner is gone.
    if (existing.is_null() || kube::is_deleting(existing)) {
      planned->notes.push_back(
          std::format("it has lost its owner {}/{}, which does not exist", owner.kind, owner.name));
      continue;
    }
    owner.uid = kube::uid_of(existing);
    owners.push_back(owner);
  }
  co_return owners;
}

/// A controller may have adopted the object meanwhile.
void add_owners(json::Value& object, const std::vector<kube::OwnerReference>& owners) {
  for (const kube::OwnerReference& owner : owners) {
    if (std::ranges::contains(kube::owners_of(object), owner.uid, &kube::OwnerReference::uid) ||
        (owner.controller && kube::controller_of(object)))
      continue;
    json::ensure_array(object, {"metadata", "ownerReferences"}).push_back(owner.to_json());
  }
}

}  // namespace

kube::Client as_unfinished(const kube::Client& client) {
  return client.with(
      {.field_manager = std::string(unfinished_manager), .field_validation = "Warn"});
}

Task<Result<json::Value>> modify_planned(kube::Client client, const PlannedObject* planned,
                                         std::function<void(json::Value&)> edit,
                                         std::string subresource) {
  return modify_object(
      std::move(client), planned->kind.resource(), std::string(kube::namespace_of(planned->saved)),
      std::string(kube::name_of(planned->saved)),
      [edit = std::move(edit)](json::Value& object) {
        edit(object);
        return Result<>();
      },
      std::move(subresource));
}

Task<Result<>> try_objects(kube::Client client, const Destination* destination,
                           std::vector<PlannedObject>* plan, NotedWarnings noted) {
  std::set<std::string> unanswered;  // kinds whose webhook is down
  for (PlannedObject& planned : *plan) {
    if (planned.action != Action::create || planned.kind.is_planned) continue;
    planned.has_dead_webhook = unanswered.contains(kind_name(planned.object));
    if (planned.has_dead_webhook) continue;
    json::Value object = planned.object;
    const json::Value name_space =
        kube::make_object({"", "v1", "Namespace"}, {}, kube::namespace_of(object));
    const bool is_elsewhere =
        planned.kind.is_namespaced && destination->find(name_space) == nullptr;
    if (is_elsewhere) json::set(object, {"metadata", "namespace"}, json::Value(dry_run_namespace));
    std::vector<std::string> warnings;
    kube::Client dry =
        client.with({.dry_run = true, .field_validation = validation_of(planned)},
                    [&](std::string warning) { warnings.push_back(std::move(warning)); });
    const Result<json::Value> answer = co_await dry.create(
        planned.kind.resource(), std::string(kube::namespace_of(object)), object);
    if (answer) {
      // A definition that has changed may drop fields.
      if ((noted == NotedWarnings::all || planned.stage == Stage::extensions) &&
          !warnings.empty() && kind_name(object) != "Endpoints")
        planned.notes.push_back("the server warns: " + join(warnings, "; "));
    } else if (answer.error() == ErrorCode::cancelled) {
      co_return std::unexpected(answer.error());
    } else if (answer.error() == ErrorCode::unavailable) {
      unanswered.insert(kind_name(object));
      planned.has_dead_webhook = true;
      planned.notes.push_back("its kind could not be checked: " + answer.error().message);
    } else if (is_final_refusal(planned, answer.error())) {
      planned.decide(Action::refuse, answer.error().message);
      if (is_elsewhere)
        planned.notes.push_back(std::format(
            "it was tried in {}; if other rules hold in {}, create that namespace first",
            dry_run_namespace, kube::name_of(name_space)));
    }
  }
  co_return Result<>{};
}

Task<Result<json::Value>> create_object(kube::Client client, PlannedObject* planned) {
  CHECK(planned->is_wanted());
  Result<json::Value> stored = json::Value();
  if (planned->action == Action::create) {
    kube::Client creator = client.with({.field_manager = std::string(unfinished_manager),
                                        .field_validation = validation_of(*planned)});
    stored =
        co_await creator.create(planned->kind.resource(),
                                std::string(kube::namespace_of(planned->object)), planned->object);
  }
  // It also exists if the request was repeated because its answer was lost.
  if (!stored && stored.error() != ErrorCode::conflict) co_return stored;
  if (!stored || stored->is_null()) {
    bool was_blank = false;
    stored = co_await modify_planned(as_unfinished(client), planned, [&](json::Value& existing) {
      was_blank = is_blank_default_account(existing);
      if (!was_blank) return;
      json::merge_missing(existing, planned->object);
      // The server records no manager for an update of an object that has none.
      if (const json::Value* managers = json::find(planned->saved, "metadata", "managedFields"))
        json::set(existing, {"metadata", "managedFields"}, *managers);
    });
    if (!stored) co_return stored;
    if (planned->action == Action::create && !is_unfinished(*stored) && !was_blank) {
      planned->decide(Action::keep,
                      "something else has created it meanwhile, and it is left as it is");
      co_return stored;
    }
  }
  co_return stored;
}

bool has_written_status(const json::Value& stored) {
  return std::ranges::any_of(
      json::items_of(stored, "metadata", "managedFields"),
      [](const json::Value& entry) { return json::get_string(entry, "subresource") == "status"; });
}

Task<Result<json::Value>> restore_status(kube::Client client, const PlannedObject* planned) {
  CHECK(!planned->status.is_null());
  const auto set_status = [&](json::Value& existing) {
    if (planned->stage == Stage::services || planned->stage == Stage::workloads ||
        !has_written_status(existing))
      json::set(existing, {"status"}, planned->status);
  };
  co_return co_await modify_planned(as_unfinished(client), planned, set_status, "status");
}

Task<Result<>> keep_reclaim_policy(kube::Client client, json::Value claim,
                                   json::Value saved_volume) {
  if (text_at(saved_volume, "spec", "persistentVolumeReclaimPolicy") != "Retain")
    co_return Result<>{};
  const auto retain = [](json::Value& volume) {
    json::set(volume, {"spec", "persistentVolumeReclaimPolicy"}, "Retain");
    return Result<>();
  };
  const json::Value stored = CO_TRY(co_await modify_object(
      client, resources::volumes, "", text_at(claim, "spec", "volumeName"), retain));
  if (text_at(stored, "spec", "persistentVolumeReclaimPolicy") != "Retain")
    co_return refuse("its volume {} has not taken the reclaim policy Retain",
                     kube::name_of(stored));
  co_return Result<>{};
}

Task<Result<>> finish_object(kube::Client client, ServedKinds* kinds, PlannedObject* planned) {
  CHECK(planned->is_wanted() && !planned->is_finished);
  const auto owners = CO_TRY(co_await find_owners(client, kinds, planned));
  if (!owners.empty() || is_finished_job(planned->saved)) {
    CO_TRY(co_await modify_planned(as_unfinished(client), planned, [&](json::Value& existing) {
      add_owners(existing, owners);
      if (is_finished_job(existing))
        json::set(existing, {"spec", "suspend"}, json::get_bool(planned->saved, "spec", "suspend"));
    }));
  }
  const json::Value stored =
      CO_TRY(co_await modify_planned(client, planned, [&](json::Value& existing) {
        if (is_unfinished(existing))
          json::set(existing, {"metadata", "managedFields"},
                    final_managers(planned->saved, existing));
      }));
  if (kube::is_deleting(stored)) co_return refuse("something is deleting it again");
  planned->is_finished = true;
  co_return Result<>{};
}

}  // namespace tripod::operations::objects
