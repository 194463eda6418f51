// Evictions: deletions that keep to the disruption budget of the pod.
// https://kubernetes.io/docs/concepts/scheduling-eviction/api-eviction/

#include <format>

#include "firmware/apiserver/resources/subresources.h"
#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/match/selector.h"
#include "firmware/kube/object.h"
#include "platform/async/sync.h"

namespace tripod::apiserver {

namespace {

constexpr int attempts_max = 20;
constexpr Duration between_attempts = std::chrono::milliseconds(500);
constexpr std::size_t disrupted_pods_max = 2000;

/// Sets the condition that tells the pod's owner of the eviction. Keeps to the preconditions of the
/// deletion that follows, and moves their resourceVersion on.
Task<kube::Outcome<>> mark_evicted(const Backend* backend, const Call* call, json::Value* options) {
  Call marking = *call;
  marking.info.subresource = "status";
  marking.manager.clear();
  const WallTime now = call->render.now;
  const auto apply = [&](const json::Value& current) -> kube::Outcome<json::Value> {
    json::Value pod = current;
    for (std::string_view key : {"uid", "resourceVersion"}) {
      if (const json::Value* wanted = json::find(*options, "preconditions", key))
        json::set(pod, {"metadata", key}, *wanted);
    }
    kube::set_condition(pod,
                        {.type = "DisruptionTarget",
                         .status = "True",
                         .reason = "EvictionByEvictionAPI",
                         .message = "Eviction API: evicting"},
                        now);
    return pod;
  };
  const Changed changed = CO_TRY(co_await transform(backend, &marking, apply, false));
  if (json::find(*options, "preconditions", "resourceVersion")) {
    json::set(*options, {"preconditions", "resourceVersion"},
              json::Value(json::String(kube::resource_version_of(changed.object))));
  }
  co_return kube::Outcome<>{};
}

std::unexpected<kube::StatusError> with_budget_cause(kube::StatusError error,
                                                     std::string_view why) {
  json::set(error.status, {"details", "causes"},
            json::Array{json::Object{{"reason", "DisruptionBudget"}, {"message", why}}});
  return std::unexpected(std::move(error));
}

/// 429: `retry_after` 0 leaves the time to the client.
std::unexpected<kube::StatusError> refuse(std::string_view why, int retry_after) {
  return with_budget_cause(
      kube::errors::too_many_requests(
          "Cannot evict pod as it would violate the pod's disruption budget.", retry_after),
      why);
}

std::unexpected<kube::StatusError> refuse_for_now(std::string_view budget) {
  return refuse(
      std::format("The disruption budget {} is still being processed by the server.", budget), 10);
}

/// The budgets that select the pod.
std::vector<ObjectRef> budgets_of(const Cache& budgets, const json::Value& pod) {
  std::vector<ObjectRef> found;
  const std::string prefix = std::format("{}/", kube::namespace_of(pod));
  for (auto at = budgets.objects().lower_bound(prefix);
       at != budgets.objects().end() && at->first.starts_with(prefix); ++at) {
    const auto budget = json::parse(*at->second->json.read());
    if (!budget) continue;
    const auto selector = kube::LabelSelector::from_object(json::find(*budget, "spec", "selector"));
    if (selector && !selector->everything() && selector->matches(kube::labels_of(pod)))
      found.push_back(at->second);
  }
  return found;
}

/// Whether the pod is none of those that the budget counts on: it is not ready, and enough others
/// are, or the budget says that such pods always go.
bool is_spare(const json::Value& budget, const json::Value& pod) {
  if (kube::is_pod_ready(pod)) return false;
  if (json::get_string(budget, "spec", "unhealthyPodEvictionPolicy") == "AlwaysAllow") return true;
  const std::int64_t wanted = json::get_int(budget, "status", "desiredHealthy").value_or(0);
  return wanted > 0 && json::get_int(budget, "status", "currentHealthy").value_or(0) >= wanted;
}

/// One disruption less, and the pod noted; or why not.
kube::Outcome<Decision> charge(const json::Value& current, std::string_view pod, WallTime now) {
  const std::string_view name = kube::name_of(current);
  const auto status = [&current](std::string_view key) {
    return json::get_int(current, "status", key).value_or(0);
  };
  const auto forbid = [&name](std::string_view why) {
    return with_budget_cause(
        kube::errors::forbidden({"policy", "poddisruptionbudget"}, name, why),
        std::format("The disruption budget {} does not allow evicting pods currently: {}", name,
                    why));
  };
  if (status("observedGeneration") < kube::generation_of(current)) return refuse_for_now(name);
  const std::int64_t allowed = status("disruptionsAllowed");
  if (allowed < 0) return forbid("pdb disruptions allowed is negative");
  const json::Object* disrupted = json::get_object(current, "status", "disruptedPods");
  if (disrupted && disrupted->size() > disrupted_pods_max) {
    return forbid("DisruptedPods map too big - too many evictions not confirmed by PDB controller");
  }
  if (allowed == 0) {
    return refuse(std::format("The disruption budget {} needs {} healthy pods and has {} currently",
                              name, status("desiredHealthy"), status("currentHealthy")),
                  0);
  }
  json::Value budget = current;
  json::set(budget, {"status", "disruptionsAllowed"}, json::Value(allowed - 1));
  json::set(budget, {"status", "disruptedPods", pod}, json::Value(json::String(to_rfc3339(now))));
  if (allowed == 1) {
    kube::set_condition(budget,
                        {.type = "DisruptionAllowed",
                         .status = "False",
                         .reason = "InsufficientPods",
                         .message = {}},
                        now);
  }
  return Decision{Decision::Action::write, std::move(budget)};
}

/// What stands between the pod and its eviction.
struct Permit {
  std::string budget;    // the one that was charged, or could have been
  bool guarded = false;  // true only of the pod as it was read
};

/// Asks the pod's budget, if it counts the pod.
Task<kube::Outcome<Permit>> ask_budget(const Backend* backend, const json::Value* pod, WallTime now,
                                       bool dry_run) {
  const std::string_view phase = json::get_string(*pod, "status", "phase");
  if (kube::is_pod_finished(*pod) || kube::is_deleting(*pod)) co_return Permit{};
  if (phase == "Pending") co_return Permit{{}, true};
  const CatalogRef catalog = backend->catalog;
  const Resource* row = &catalog->must_find("policy", "v1", "poddisruptionbudgets");
  const CacheRef cache = backend->caches.use(*catalog, *row);
  CO_TRY(co_await backend->caches.wait_for(cache, 0));
  const std::vector<ObjectRef> budgets = budgets_of(*cache, *pod);
  if (budgets.empty()) co_return Permit{};
  if (budgets.size() > 1) {
    co_return std::unexpected(kube::errors::generic(
        500, {},
        "This pod has more than one PodDisruptionBudget, which the eviction subresource does not "
        "support."));
  }
  Permit permit{budgets.front()->name, false};
  const std::string name(kube::name_of(*pod));
  const Store::Choose decide = [&](const json::Value& current) -> kube::Outcome<Decision> {
    permit.guarded = is_spare(current, *pod);
    if (permit.guarded) return Decision{};
    return charge(current, name, now);
  };
  CO_TRY(co_await backend->store.change(row, std::string(kube::namespace_of(*pod)), permit.budget,
                                        decide, dry_run));
  co_return permit;
}

/// Of the request and of the options inside it, which may not contradict it.
kube::Outcome<bool> dry_run_of_eviction(const Call& call, json::Value& options) {
  const bool asked =
      TRY(parse_dry_run(call.info.query.all("dryRun"), {"meta.k8s.io", "CreateOptions"}));
  const json::Array* inside = json::get_array(options, "dryRun");
  if (asked && (!inside || inside->empty())) json::set(options, {"dryRun"}, json::Array{"All"});
  return asked || (inside && !inside->empty());
}

/// Clients still send policy/v1beta1, which has the same fields as policy/v1.
kube::Outcome<json::Value> decode_eviction(const Call& call) {
  const kube::schema::Type& type = kube::schema::must_find_type("policy", "v1", "Eviction");
  auto document = json::parse(call.body);
  if (!document || json::get_string(*document, "apiVersion") != "policy/v1beta1")
    return decode_as(call, type);
  json::set(*document, {"apiVersion"}, json::Value("policy/v1"));
  Call converted = call;
  converted.body = json::serialize(*document);
  return decode_as(converted, type);
}

}  // namespace

Task<kube::Outcome<Reply>> evict(const Backend* backend, const Call* call) {
  auto eviction = CO_TRY(decode_eviction(*call));
  if (kube::name_of(eviction) != call->info.name) {
    co_return std::unexpected(
        kube::errors::bad_request("name in URL does not match name in Eviction object"));
  }
  json::ensure_object(eviction, "deleteOptions");
  const bool dry_run = CO_TRY(dry_run_of_eviction(*call, *json::find(eviction, "deleteOptions")));
  CO_TRY(co_await admit_order(backend, call, admission::Operation::create, &eviction, dry_run));
  const json::Value wanted = json::ensure_object(eviction, "deleteOptions");
  const bool pinned = !json::get_string(wanted, "preconditions", "resourceVersion").empty();
  Call deletion = *call;
  deletion.info.subresource.clear();
  deletion.admitted = true;
  for (int attempt = 1;; ++attempt) {
    const Stored pod =
        CO_TRY(co_await backend->store.read(call->row, call->info.name_space, call->info.name));
    const Permit permit =
        CO_TRY(co_await ask_budget(backend, &pod.object, call->render.now, dry_run));
    json::Value options = wanted;
    if (permit.guarded && !pinned) {
      json::set(options, {"preconditions", "resourceVersion"},
                json::Value(json::String(kube::resource_version_of(pod.object))));
    }
    auto done = dry_run ? kube::Outcome<>() : co_await mark_evicted(backend, &deletion, &options);
    if (done) {
      deletion.body = json::serialize(options);
      auto removed = co_await remove(backend, &deletion);
      if (removed) co_return json_reply(created_status(), 201);
      done = std::unexpected(removed.error());
    }
    if (done.error().code != 409 || pinned || !permit.guarded || attempt == attempts_max)
      co_return std::unexpected(done.error());
    if (!permit.budget.empty()) co_return refuse_for_now(permit.budget);
    co_await async::sleep_for(backend->world.clock, between_attempts);
  }
}

}  // namespace tripod::apiserver
