// Creates the objects of a plan, phase by phase.

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/claims/objects/create.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/migration/import/plan/workloads.h"
#include "firmware/migration/import/run.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
namespace {

constexpr Duration step_poll_interval = Milliseconds(250);

enum class Endpoint : std::uint8_t { any, ready };

/// The server would answer the same to another attempt.
bool is_verdict(const Error& error) {
  return error != ErrorCode::unavailable && error != ErrorCode::conflict &&
         error != ErrorCode::cancelled;
}

class Steps {
 public:
  explicit Steps(Run* run)
      : run_(run), client_(run->client), plan_(run->plan), kinds_(run->client) {
    for (const PlannedObject& object : plan_.objects) {
      if (!object.is_wanted()) continue;
      pending_.insert(&object);
      by_uid_[kube::uid_of(object.saved)] = &object;
    }
  }

  Task<Result<>> run() {
    CO_TRY(co_await prepare_cluster());
    if (std::ranges::any_of(plan_.phases[Phase::definitions], has_lower_pod_security))
      run_->context->begin_work("pod security",
                                {"the new namespaces enforce their Pod Security levels only when "
                                 "an import has filled the claims"});
    CO_TRY(co_await create_all(Phase::definitions));
    // An earlier run may have set another level.
    CO_TRY(co_await set_pod_security(&PlannedObject::object));
    CO_TRY(co_await await_definitions());
    CO_TRY(co_await create_all(Phase::configuration));
    for (ClaimImport& claim : plan_.claims) {
      const Result<> provided = co_await provide(&claim);
      if (!provided) co_return wrap(objects::identity_of(claim.object->saved), provided.error());
    }
    CHECK(std::ranges::all_of(plan_.claims, &ClaimImport::is_done));
    CO_TRY(co_await set_pod_security(&PlannedObject::saved));
    run_->context->end_work("pod security");
    run_->context->progress("creating the custom objects and the workloads");
    for (const Phase phase :
         {Phase::extensions, Phase::injector_servers, Phase::owned_workloads, Phase::workloads}) {
      if (phase == Phase::owned_workloads) CO_TRY(co_await create_injectors());
      CO_TRY(co_await create_all(phase));
      CO_TRY(co_await finish_created(phase));
    }
    for (const Phase phase : {Phase::webhooks, Phase::converted, Phase::restrictions}) {
      CO_TRY(co_await create_late(phase));
      if (const Result<> finished = co_await finish_created(phase); !finished)
        run_->errors.push_back(finished.error().message);
    }
    co_return Result<>{};
  }

 private:
  Wait new_wait() const { return {*run_->context, run_->context->timeout, step_poll_interval}; }

  static bool has_lower_pod_security(const PlannedObject* object) {
    return kube::label(object->object, enforce_label) != kube::label(object->saved, enforce_label);
  }

  Task<Result<>> prepare_cluster() {
    run_->context->progress("creating the namespaces, definitions and configuration");
    for (const auto& board : plan_.board_labels) {
      const auto add_labels = [&](json::Value& node) {
        for (const auto& [key, value] : board.second) kube::set_label(node, key, value);
        return Result<>();
      };
      CO_TRY(co_await modify_object(client_, resources::nodes, "", board.first, add_labels));
    }
    for (const std::string& name : plan_.placeholders) {
      const PlannedObject* definition = plan_.find(definition_kind, name);
      CO_TRY(co_await objects::modify_planned(
          objects::as_unfinished(client_), definition,
          [&](json::Value& stored) { json::merge_over(stored, definition->object); }));
    }
    if (plan_.ingress_address.empty()) co_return Result<>{};
    const auto set_address = [&](json::Value& service) {
      json::set(service, {"status"}, load_balancer_status(plan_.ingress_address));
      return Result<>();
    };
    CO_TRY(co_await modify_object(client_, resources::services, "ingress", "traefik", set_address,
                                  "status"));
    co_return Result<>{};
  }

  Task<Result<>> create(PlannedObject* object) {
    auto stored = co_await objects::create_object(client_, object);
    // A status may be older than its schema. A Job stays suspended without it.
    if (!stored && is_verdict(stored.error()) && !object->status.is_null()) {
      const std::string why = stored.error().message;
      object->status = nullptr;
      stored = co_await objects::create_object(client_, object);
      if (stored) object->notes.push_back("it has lost its status: " + why);
    }
    if (!stored) co_return wrap(objects::identity_of(object->saved), stored.error());
    pending_.erase(object);
    co_return Result<>{};
  }

  /// Names all that are refused, because no dry run could try the objects of new definitions.
  Task<Result<>> create_all(Phase phase) {
    std::vector<std::string> refused;
    for (PlannedObject* object : plan_.phases[phase]) {
      Result<> created = co_await create(object);
      if (created) continue;
      if (!is_verdict(created.error())) co_return created;
      run_->errors.push_back(created.error().message);
      refused.push_back(objects::identity_of(object->saved));
    }
    if (refused.empty()) co_return Result<>{};
    co_return refuse("correct them in the folder and use --accept-edits, or use --skip {}",
                     join(refused, ","));
  }

  Task<Result<>> await_definitions() {
    Wait wait = new_wait();
    for (const PlannedObject& object : plan_.objects) {
      while (object.is_wanted() && object.kind.is_planned) {
        // Discovery lists a kind once its definition is established.
        objects::ServedKinds kinds(client_);
        const auto served = CO_TRY(co_await kinds.find(object.saved));
        if (served) break;
        CO_TRY(co_await wait.or_fail(refuse(
            "{} is not served; see the conditions of the definition {}",
            objects::versioned_kind(object.saved), object.kind.resource().group_resource())));
      }
    }
    co_return Result<>{};
  }

  Task<Result<>> provide(ClaimImport* claim) {
    PlannedObject* object = claim->object;
    if (object->is_wanted()) {
      CO_TRY(co_await objects::create_object(client_, object));
      if (!object->is_wanted())
        co_return refuse("something else has created it meanwhile, so it has not got its files");
      pending_.erase(object);
    }
    if (claim->outcome == ClaimOutcome::filled) {
      run_->context->begin_work(
          "claim", {printable(std::format("the claim {} is held, so no pod starts with it until an "
                                          "import has given it its files",
                                          claim->key))});
      CO_TRY(co_await renew_lock(run_->context));
      CO_TRY(co_await fill_claim(run_, claim));
      run_->context->end_work("claim");
    } else if (object->action == Action::finish) {
      CO_TRY(co_await objects::modify_planned(client_, object, [](json::Value& stored) {
        json::erase(stored, {"metadata", "annotations", kube::import_hold_key});
      }));
    }
    claim->is_done = true;
    co_return Result<>{};
  }

  /// Gives each new namespace the level that it has in that form.
  Task<Result<>> set_pod_security(json::Value PlannedObject::* form) {
    for (const PlannedObject* object : plan_.phases[Phase::definitions]) {
      const std::string_view level = kube::label(object->*form, enforce_label);
      if (level.empty() || !object->is_wanted()) continue;
      CO_TRY(co_await objects::modify_planned(
          objects::as_unfinished(client_), object,
          [&](json::Value& stored) { kube::set_label(stored, enforce_label, level); }));
    }
    co_return Result<>{};
  }

  Task<Result<bool>> has_endpoint(std::string service, Endpoint wanted) {
    const std::size_t slash = service.find('/');
    const auto slices = CO_TRY(
        co_await list_objects(client_, resources::endpoint_slices, service.substr(0, slash)));
    for (const json::Value& slice : slices) {
      if (kube::label(slice, "kubernetes.io/service-name") != service.substr(slash + 1)) continue;
      for (const json::Value& endpoint : json::items_of(slice, "endpoints")) {
        if (wanted == Endpoint::any || json::get_bool(endpoint, "conditions", "ready"))
          co_return true;
      }
    }
    co_return false;
  }

  /// False if the server of a webhook for pods has no such endpoint by then.
  Task<Result<bool>> await_servers(const PlannedObject* object, Endpoint wanted, Wait* wait) {
    if (object->action != Action::create) co_return true;
    for (const std::string& service : pod_webhook_services(object->saved)) {
      while (true) {
        const bool is_there = CO_TRY(co_await has_endpoint(service, wanted));
        if (is_there) break;
        if (wait->is_over()) co_return false;
        wait->report("waiting for the webhook server " + printable(service));
        CO_TRY(co_await wait->next());
      }
    }
    co_return true;
  }

  /// A server that does not get ready may need the other workloads, or its own configuration.
  Task<Result<>> create_injectors() {
    Wait wait = new_wait();
    for (PlannedObject* object : plan_.phases[Phase::injectors]) {
      const bool is_served = CO_TRY(co_await await_servers(object, Endpoint::ready, &wait));
      if (is_served) {
        CO_TRY(co_await create(object));
        continue;
      }
      object->notes.emplace_back(
          "its server was not ready before the other pods; restart those that it should change");
      plan_.phases[Phase::webhooks].push_back(object);
    }
    co_return Result<>{};
  }

  /// These depend on pods, and one that fails must not keep the others away.
  Task<Result<>> create_late(Phase phase) {
    Wait wait = new_wait();
    std::set<std::string> unanswered;  // kinds whose webhook is down
    for (PlannedObject* object : plan_.phases[phase]) {
      if (unanswered.contains(objects::kind_name(object->saved))) continue;
      const bool has_server = CO_TRY(co_await await_servers(object, Endpoint::any, &wait));
      if (!has_server) {
        run_->errors.push_back(
            objects::identity_of(object->saved) +
            ": it is not created, because its server has no pod, and it could refuse all pods");
        continue;
      }
      Result<> created = co_await create(object);
      if (created) continue;
      if (created.error() == ErrorCode::cancelled) co_return created;
      if (created.error() == ErrorCode::unavailable)
        unanswered.insert(objects::kind_name(object->saved));
      run_->errors.push_back(created.error().message);
    }
    co_return Result<>{};
  }

  bool can_finish(const PlannedObject& object, Phase phase) const {
    if (!object.is_wanted() || object.is_finished || pending_.contains(&object)) return false;
    // Field managers and owners of other versions need the conversion webhook.
    const auto needs_webhook = [&](const json::Value& of, std::string_view api_version) {
      return phase != Phase::converted && plan_.converted_kinds.contains(objects::kind_name(of)) &&
             api_version != json::get_string(of, "apiVersion");
    };
    for (const json::Value& entry : json::items_of(object.saved, "metadata", "managedFields")) {
      if (needs_webhook(object.saved, json::get_string(entry, "apiVersion"))) return false;
    }
    return std::ranges::none_of(
        kube::owners_of(object.saved), [&](const kube::OwnerReference& owner) {
          const auto found = by_uid_.find(owner.uid);
          return found != by_uid_.end() && (pending_.contains(found->second) ||
                                            needs_webhook(found->second->saved, owner.api_version));
        });
  }

  /// As early as possible, because an operator knows its claims and Secrets by their owner.
  Task<Result<>> finish_created(Phase phase) {
    for (PlannedObject& object : plan_.objects) {
      if (!can_finish(object, phase)) continue;
      const Result<> finished = co_await objects::finish_object(client_, &kinds_, &object);
      if (finished) continue;
      if (finished.error() != ErrorCode::not_found)
        co_return wrap(objects::identity_of(object.saved), finished.error());
      object.decide(Action::omit, "it was created, and has been deleted since");
    }
    co_return Result<>{};
  }

  Run* run_;
  kube::Client& client_;
  Plan& plan_;
  objects::ServedKinds kinds_;              // asked only when all definitions are served
  std::set<const PlannedObject*> pending_;  // not created yet
  std::map<std::string_view, const PlannedObject*> by_uid_;  // as they were saved
};

}  // namespace

Task<Result<>> carry_out(Run* run) {
  CHECK(obstacles_of(run->plan).empty());
  Steps steps(run);
  co_return co_await steps.run();
}

}  // namespace tripod::operations::importing
