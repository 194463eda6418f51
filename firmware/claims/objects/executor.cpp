#include "firmware/claims/objects/executor.h"

#include <algorithm>

#include "firmware/claims/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

constexpr Duration step_poll_interval = Milliseconds(250);

constexpr Duration operator_timeout = std::chrono::seconds(20);
constexpr Duration adoption_timeout = std::chrono::seconds(60);

enum class Endpoint : std::uint8_t { any, ready };

/// The server would answer the same to another attempt.
bool is_verdict(const Error& error) {
  return error != ErrorCode::unavailable && error != ErrorCode::conflict &&
         error != ErrorCode::cancelled;
}

class Executor {
 public:
  Executor(Context* context, const kube::Client& client, ObjectPlan* plan, ObjectSource* source,
           std::vector<std::string>* errors)
      : context_(context),
        client_(client),
        plan_(*plan),
        source_(*source),
        errors_(*errors),
        kinds_(client) {
    for (const PlannedObject& object : plan_.objects) {
      if (!object.is_wanted()) continue;
      pending_.insert(&object);
      by_uid_[kube::uid_of(object.saved)] = &object;
    }
    for (const auto& [owner, claims] : plan_.handovers) {
      withheld_.insert(owner);
      withheld_.insert(claims.begin(), claims.end());
    }
  }

  Task<Result<>> run() {
    context_->progress("creating the namespaces, definitions and configuration");
    CO_TRY(co_await create_all(Phase::definitions));
    CO_TRY(co_await source_.prepare());
    CO_TRY(co_await await_definitions());
    CO_TRY(co_await create_all(Phase::configuration));
    CO_TRY(co_await create_claims());
    CO_TRY(co_await source_.fill_claims());
    context_->progress("creating the custom objects and the workloads");
    for (const Phase phase :
         {Phase::extensions, Phase::injector_servers, Phase::owned_workloads, Phase::workloads}) {
      if (phase == Phase::owned_workloads) CO_TRY(co_await create_injectors());
      CO_TRY(co_await create_all(phase));
      CO_TRY(co_await finish_created(phase));
      CO_TRY(co_await await_operators(phase));
    }
    for (const Phase phase : {Phase::webhooks, Phase::converted, Phase::restrictions}) {
      CO_TRY(co_await create_late(phase));
      CO_TRY(co_await await_operators(phase));
      if (phase == Phase::converted) CO_TRY(co_await await_adoptions());
      if (const Result<> finished = co_await finish_created(phase); !finished)
        errors_.push_back(finished.error().message);
    }
    co_return Result<>{};
  }

 private:
  Wait new_wait(Duration timeout = Duration::max()) const {
    return {*context_, std::min<Duration>(context_->timeout, timeout), step_poll_interval};
  }

  /// A status may be older than its schema. A Job stays suspended without it.
  Task<Result<>> try_status(PlannedObject* object) {
    if (!object->is_wanted() || object->status.is_null()) co_return Result<>{};
    const auto stored = co_await restore_status(client_, object);
    if (stored) co_return Result<>{};
    if (!is_verdict(stored.error())) co_return wrap(identity_of(object->saved), stored.error());
    object->notes.push_back("it has lost its status: " + stored.error().message);
    co_return Result<>{};
  }

  Task<Result<>> create(PlannedObject* object) {
    const auto stored = co_await create_object(client_, object);
    if (!stored) co_return wrap(identity_of(object->saved), stored.error());
    pending_.erase(object);
    if (plan_.handovers.contains(object)) {
      unseen_.push_back(object);
      co_return Result<>{};
    }
    co_return co_await try_status(object);
  }

  /// Names all that are refused, because no dry run could try the objects of new definitions.
  Task<Result<>> create_all(Phase phase) {
    std::vector<const PlannedObject*> refused;
    for (PlannedObject* object : plan_.phases[phase]) {
      Result<> created = co_await create(object);
      if (created) continue;
      if (!is_verdict(created.error())) co_return created;
      errors_.push_back(created.error().message);
      refused.push_back(object);
    }
    if (refused.empty()) co_return Result<>{};
    co_return source_.explain_refusals(refused);
  }

  /// All at once, or GitOps would make empty ones while the first gets its data.
  Task<Result<>> create_claims() {
    for (PlannedObject* claim : plan_.phases[Phase::claims]) {
      CO_TRY(co_await create(claim));
      if (!claim->is_wanted())
        co_return refuse("{}: something else has created it meanwhile, so it has not got its data",
                         identity_of(claim->saved));
    }
    co_return Result<>{};
  }

  void end_handover(PlannedObject* owner) {
    withheld_.erase(owner);
    for (const PlannedObject* claim : plan_.handovers.at(owner)) withheld_.erase(claim);
  }

  /// An object for which no operator runs gets its saved status, and its claims.
  Task<Result<>> await_operators(Phase phase) {
    if (unseen_.empty()) co_return Result<>{};
    Wait wait = new_wait(operator_timeout);
    for (PlannedObject* owner : std::exchange(unseen_, {})) {
      json::Value stored = CO_TRY(co_await find_stored(client_, owner->kind, &owner->saved));
      while (!has_written_status(stored) && !wait.is_over()) {
        wait.report("waiting for the operator of " + printable(identity_of(owner->saved)));
        CO_TRY(co_await wait.next());
        stored = CO_TRY(co_await find_stored(client_, owner->kind, &owner->saved));
      }
      if (has_written_status(stored)) {
        adopters_.push_back(owner);
        continue;
      }
      CO_TRY(co_await try_status(owner));
      for (PlannedObject* claim : plan_.handovers.at(owner)) {
        if (!owner->status.is_null()) break;
        json::erase(claim->saved, {"metadata", "ownerReferences"});
        claim->notes.push_back(std::format("it has no owner until the operator of {} adopts it",
                                           label_of(owner->saved)));
      }
      end_handover(owner);
    }
    co_return co_await finish_created(phase);
  }

  Task<Result<bool>> has_taken_claims(PlannedObject* owner) {
    const json::Value stored = CO_TRY(co_await find_stored(client_, owner->kind, &owner->saved));
    const auto pods = CO_TRY(
        co_await list_all(client_, resources::pods, std::string(kube::namespace_of(owner->saved))));
    for (const PlannedObject* claim : plan_.handovers.at(owner)) {
      const json::Value now = CO_TRY(co_await find_stored(client_, claim->kind, &claim->saved));
      const auto uses_it = [&](const json::Value& pod) {
        return kube::is_pod_ready(pod) && mounts_claim(pod, kube::key_of(claim->saved));
      };
      if (!stored.is_null() && !now.is_null() && kube::owners_of(now).empty() &&
          std::ranges::none_of(pods, uses_it))
        co_return false;
    }
    co_return true;
  }

  /// An operator that adopts nothing gets its claims after the timeout.
  Task<Result<>> await_adoptions() {
    Wait wait = new_wait(adoption_timeout);
    for (PlannedObject* owner : adopters_) {
      while (!wait.is_over()) {
        const bool is_taken = CO_TRY(co_await has_taken_claims(owner));
        if (is_taken) break;
        wait.report(std::format("waiting until the operator of {} has taken its claims",
                                printable(identity_of(owner->saved))));
        CO_TRY(co_await wait.next());
      }
      end_handover(owner);
    }
    co_return Result<>{};
  }

  Task<Result<>> await_definitions() {
    Wait wait = new_wait();
    for (const PlannedObject& object : plan_.objects) {
      while (object.is_wanted() && object.kind.is_planned) {
        // Discovery lists a kind once its definition is established.
        ServedKinds kinds(client_);
        const auto served = CO_TRY(co_await kinds.find(object.saved));
        if (served) break;
        CO_TRY(co_await wait.or_fail(
            refuse("{} is not served; see the conditions of the definition {}",
                   versioned_kind(object.saved), object.kind.resource().group_resource())));
      }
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
      if (unanswered.contains(kind_name(object->saved))) continue;
      const bool has_server = CO_TRY(co_await await_servers(object, Endpoint::any, &wait));
      if (!has_server) {
        errors_.push_back(
            identity_of(object->saved) +
            ": it is not created, because its server has no pod, and it could refuse all pods");
        continue;
      }
      Result<> created = co_await create(object);
      if (created) continue;
      if (created.error() == ErrorCode::cancelled) co_return created;
      if (created.error() == ErrorCode::unavailable) unanswered.insert(kind_name(object->saved));
      errors_.push_back(created.error().message);
    }
    co_return Result<>{};
  }

  bool can_finish(const PlannedObject& object, Phase phase) const {
    if (!object.is_wanted() || object.is_finished || pending_.contains(&object) ||
        withheld_.contains(&object))
      return false;
    // Field managers and owners of other versions need the conversion webhook.
    const auto needs_webhook = [&](const json::Value& of, std::string_view api_version) {
      return phase < Phase::converted && plan_.converted_kinds.contains(kind_name(of)) &&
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
      const Result<> finished = co_await finish_object(client_, &kinds_, &object);
      if (finished) continue;
      if (finished.error() != ErrorCode::not_found)
        co_return wrap(identity_of(object.saved), finished.error());
      object.decide(Action::omit, "it was created, and has been deleted since");
    }
    co_return Result<>{};
  }

  Context* context_;
  kube::Client client_;
  ObjectPlan& plan_;
  ObjectSource& source_;
  std::vector<std::string>& errors_;
  ServedKinds kinds_;                       // asked only when all definitions are served
  std::set<const PlannedObject*> pending_;  // not created yet
  std::map<std::string_view, const PlannedObject*> by_uid_;  // as they were saved
  std::set<const PlannedObject*> withheld_;  // unfinished until their handover has ended
  // The owners of handovers that are created:
  std::vector<PlannedObject*> unseen_;    // no operator has reacted yet
  std::vector<PlannedObject*> adopters_;  // their operator runs
};

}  // namespace

Task<Result<>> check_plan(Context* context, Session session, const Destination* destination,
                          ObjectPlan* plan, NotedWarnings noted) {
  CO_TRY(co_await try_objects(session.client(), destination, &plan->objects, noted));
  const auto quotas = CO_TRY(
      co_await list_objects(session.client(Retry::until_timeout), resources::resource_quotas));
  for (const json::Value& quota : quotas) {
    for (const std::string& limit :
         exceeded_limits(quota, plan->objects, context->world.clock.wall_now()))
      plan->obstacles.push_back(std::format("in {}, {}", kube::namespace_of(quota), limit));
  }
  assign_phases(*plan, *destination);
  co_return Result<>{};
}

Task<Result<>> execute_plan(Context* context, kube::Client client, ObjectPlan* plan,
                            ObjectSource* source, std::vector<std::string>* errors) {
  CHECK(plan->all_obstacles(identity_of).empty());
  Executor executor(context, client, plan, source, errors);
  co_return co_await executor.run();
}

}  // namespace tripod::operations::objects
