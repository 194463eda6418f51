#include "firmware/claims/objects/create.h"

#include <algorithm>

#include "firmware/claims/objects/clean.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

const char* validation_of(const PlannedObject& planned) {
  return planned.is_edited ? "&fieldValidation=Strict" : "";
}

/// A pod is also forbidden while its ServiceAccount is missing.
bool is_final_refusal(const PlannedObject& planned, const Error& error) {
  return error != ErrorCode::conflict &&
         (error != ErrorCode::denied || kind_name(planned.object) != "Pod");
}

Task<Result<std::vector<kube::OwnerReference>>> find_owners(ObjectApi* api,
                                                            PlannedObject* planned) {
  std::vector<kube::OwnerReference> owners;
  for (kube::OwnerReference& owner : kube::owners_of(planned->saved)) {
    const std::optional<ServedKind> kind = CO_TRY(co_await api->find_kind(owner.to_json()));
    json::Value existing;
    if (kind) {
      owner.api_version = kind->api_version;
      existing = CO_TRY(
          co_await api->find(object_path(*kind, kube::namespace_of(planned->saved), owner.name)));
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

std::string as_unfinished(const std::string& path) {
  return std::format("{}?fieldManager={}", path, unfinished_manager);
}

Task<Result<>> try_objects(ObjectApi* api, const Destination* destination,
                           std::vector<PlannedObject>* plan, NotedWarnings noted) {
  std::set<std::string> unanswered;  // kinds whose webhook is down
  for (PlannedObject& planned : *plan) {
    if (planned.action != Action::create || planned.kind.is_planned ||
        unanswered.contains(kind_name(planned.object)))
      continue;
    json::Value object = planned.object;
    const json::Value name_space =
        kube::make_object({"", "v1", "Namespace"}, {}, kube::namespace_of(object));
    const bool is_elsewhere =
        planned.kind.is_namespaced && destination->find(name_space) == nullptr;
    if (is_elsewhere) json::set(object, {"metadata", "namespace"}, json::Value(dry_run_namespace));
    const auto answer = co_await api->send_once(
        std::format("POST {}?dryRun=All{}", object_path(planned.kind, kube::namespace_of(object)),
                    validation_of(planned)),
        object);
    if (answer) {
      // A definition that has changed may drop fields.
      if ((noted == NotedWarnings::all || planned.stage == Stage::extensions) &&
          !api->warnings().empty() && kind_name(object) != "Endpoints")
        planned.notes.push_back("the server warns: " + join(api->warnings(), "; "));
    } else if (answer.error() == ErrorCode::cancelled) {
      co_return std::unexpected(answer.error());
    } else if (answer.error() == ErrorCode::unavailable) {
      unanswered.insert(kind_name(object));
      planned.notes.push_back("its kind could not be checked: " + answer.error().message);
    } else if (is_final_refusal(planned, answer.error())) {
      planned.action = Action::refuse;
      planned.notes = {answer.error().message};
      if (is_elsewhere)
        planned.notes.push_back(std::format(
            "it was tried in {}; if other rules hold in {}, create that namespace first",
            dry_run_namespace, kube::name_of(name_space)));
    }
  }
  co_return Result<>{};
}

Task<Result<json::Value>> create_object(ObjectApi* api, PlannedObject* planned) {
  CHECK(planned->is_wanted());
  const std::string path = object_path(*planned);
  Result<json::Value> stored = json::Value();
  if (planned->action == Action::create)
    stored = co_await api->send(
        "POST " + as_unfinished(object_path(planned->kind, kube::namespace_of(planned->object))) +
            validation_of(*planned),
        planned->object);
  if (!stored && stored.error() != ErrorCode::conflict) co_return stored;
  if (!stored || stored->is_null()) {
    bool was_blank = false;
    stored = co_await api->update(as_unfinished(path), [&](json::Value& existing) {
      was_blank = is_blank_default_account(existing);
      if (!was_blank) return;
      json::merge_missing(existing, planned->object);
      // The server records no manager for an update of an object that has none.
      if (const json::Value* managers = json::find(planned->saved, "metadata", "managedFields"))
        json::set(existing, {"metadata", "managedFields"}, *managers);
    });
    if (!stored) co_return stored;
    if (planned->action == Action::create && !is_unfinished(*stored) && !was_blank) {
      planned->action = Action::keep;
      planned->notes = {"something else has created it meanwhile, and it is left as it is"};
      co_return stored;
    }
  }
  if (planned->status.is_null()) co_return stored;
  co_return co_await api->update(as_unfinished(path + "/status"), [&](json::Value& existing) {
    json::set(existing, {"status"}, planned->status);
  });
}

Task<Result<>> finish_object(ObjectApi* api, PlannedObject* planned) {
  CHECK(planned->is_wanted() && !planned->is_finished);
  const std::string path = object_path(*planned);
  const auto owners = CO_TRY(co_await find_owners(api, planned));
  if (!owners.empty() || is_finished_job(planned->saved)) {
    CO_TRY(co_await api->update(as_unfinished(path), [&](json::Value& existing) {
      add_owners(existing, owners);
      if (is_finished_job(existing))
        json::set(existing, {"spec", "suspend"}, json::get_bool(planned->saved, "spec", "suspend"));
    }));
  }
  const json::Value stored = CO_TRY(co_await api->update(path, [&](json::Value& existing) {
    if (is_unfinished(existing))
      json::set(existing, {"metadata", "managedFields"}, final_managers(planned->saved, existing));
  }));
  if (kube::is_deleting(stored)) co_return refuse("something is deleting it again");
  planned->is_finished = true;
  co_return Result<>{};
}

}  // namespace tripod::operations::objects
