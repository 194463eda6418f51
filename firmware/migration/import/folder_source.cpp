// What an import adds to the executor of saved objects: the boards, and the transfer pods.

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/claims/objects/executor.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/migration/import/run.h"
#include "platform/base/text.h"

namespace tripod::operations::importing {
namespace {

class FolderSource final : public objects::ObjectSource {
 public:
  explicit FolderSource(Run* run) : run_(run), client_(run->client), plan_(run->plan) {}

  Task<Result<>> prepare_cluster() {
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

  /// An earlier run may have set another level.
  Task<Result<>> prepare() override { return set_pod_security(&PlannedObject::object); }

  Task<Result<>> fill_claims() override {
    for (ClaimImport& claim : plan_.claims) {
      const Result<> provided = co_await provide(&claim);
      if (!provided) co_return wrap(objects::identity_of(claim.object->saved), provided.error());
    }
    CHECK(std::ranges::all_of(plan_.claims, &ClaimImport::is_done));
    CO_TRY(co_await set_pod_security(&PlannedObject::saved));
    run_->context->end_work("pod security");
    co_return Result<>{};
  }

  std::unexpected<Error> explain_refusals(
      const std::vector<const PlannedObject*>& refused) const override {
    std::vector<std::string> names;
    names.reserve(refused.size());
    for (const PlannedObject* object : refused)
      names.push_back(objects::identity_of(object->saved));
    return refuse("correct them in the folder and use --accept-edits, or use --skip {}",
                  join(names, ","));
  }

 private:
  Task<Result<>> provide(ClaimImport* claim) {
    PlannedObject* object = claim->object;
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

  Run* run_;
  kube::Client& client_;
  Plan& plan_;
};

bool has_lower_pod_security(const PlannedObject* object) {
  return kube::label(object->object, enforce_label) != kube::label(object->saved, enforce_label);
}

}  // namespace

Task<Result<>> carry_out(Run* run) {
  FolderSource source(run);
  CO_TRY(co_await source.prepare_cluster());
  if (std::ranges::any_of(run->plan.phases[Phase::definitions], has_lower_pod_security))
    run->context->begin_work("pod security",
                             {"the new namespaces enforce their Pod Security levels only when an "
                              "import has filled the claims"});
  co_return co_await objects::execute_plan(run->context, run->client, &run->plan, &source,
                                           &run->errors);
}

}  // namespace tripod::operations::importing
