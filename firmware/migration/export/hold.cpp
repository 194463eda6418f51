#include "firmware/migration/export/hold.h"

#include <algorithm>

#include "firmware/kube/client/objects.h"
#include "firmware/kube/match/selector.h"
#include "firmware/migration/export/copy_plan.h"
#include "firmware/migration/transfer/transfer_pod.h"
#include "platform/json/items.h"

namespace tripod::operations::exporting {
namespace {

constexpr std::string_view required_terms = "requiredDuringSchedulingIgnoredDuringExecution";
constexpr std::string_view job_finalizer = "batch.kubernetes.io/job-tracking";
constexpr std::chrono::seconds scheduler_retry_timeout{2};

Objects terms_of(const json::Value& hold) {
  return json::items_of(hold, "spec", "affinity", "podAntiAffinity", required_terms);
}

bool waits_for_hold(const json::Value& pod, const json::Value& hold) {
  const auto selects_pod = [&](const json::Value& term) {
    const auto selector = kube::LabelSelector::from_object(json::find(term, "labelSelector"));
    return selector && selector->matches(kube::labels_of(pod));
  };
  return text_at(pod, "spec", "nodeName").empty() && kube::is_pod_active(pod) &&
         kube::created_at(pod) >= kube::created_at(hold) &&
         std::ranges::any_of(terms_of(hold), selects_pod);
}

/// Deletes a pod that has never run, if its controller makes another at no cost.
Task<Result<>> replace_waiting_pod(const Context* context, kube::Client client, json::Value pod) {
  if (is_replaceable(pod)) {
    kube::DeleteOptions options;
    options.resource_version = kube::resource_version_of(pod);
    co_return co_await delete_pod(client, pod, std::move(options));
  }
  json::Array& finalizers = json::ensure_array(pod, {"metadata", "finalizers"});
  const auto tracking = std::ranges::find(finalizers, job_finalizer, json::as_string);
  if (tracking == finalizers.end() || !kube::controller_of(pod)) {
    context->warn(std::format(
        "the pod {} had to wait for the copy; Kubernetes may need another 5 minutes to start it",
        kube::key_of(pod)));
    co_return Result<>{};
  }
  // Without the finalizer, its Job counts no failure. It would count no success either, so the
  // deletion that follows has no precondition.
  finalizers.erase(tracking);
  const auto updated = co_await client.update(resources::pods, pod);
  if (updated) co_return co_await delete_pod(client, pod);
  if (updated.error().is_not_found() || updated.error().is_conflict()) co_return Result<>{};
  co_return std::unexpected(updated.error());
}

}  // namespace

void add_hold(json::Value& manifest, const json::Array& selectors) {
  CHECK(!selectors.empty());
  for (const json::Value& selector : selectors) {
    json::ensure_array(manifest, {"spec", "affinity", "podAntiAffinity", required_terms})
        .push_back(json::Object{{"labelSelector", selector}, {"topologyKey", "kubernetes.io/os"}});
  }
}

Task<Result<>> release_hold(const Context* context, kube::Client client, json::Value hold) {
  // A terminating pod still holds, and would do so for ever on a node that has failed.
  kube::DeleteOptions at_once;
  at_once.grace_period_seconds = 0;
  CO_TRY(co_await delete_pod(client, hold, at_once));
  Wait wait(*context, scheduler_retry_timeout, stopped_poll_interval);
  std::vector<json::Value> waiting;
  do {
    CO_TRY(co_await wait.next());
    waiting = CO_TRY(
        co_await objects::list_all(client, resources::pods, std::string(kube::namespace_of(hold))));
    std::erase_if(waiting, [&](const json::Value& pod) { return !waits_for_hold(pod, hold); });
  } while (!waiting.empty() && !wait.is_over());
  // Kubernetes 1.32 to 1.34 would try these pods only after five minutes (kubernetes#134393), but
  // tries new ones at once. No update wakes them: InterPodAffinity ignores unscheduled pods.
  Result<> outcome;
  for (const json::Value& pod : waiting) {
    const Result<> replaced = co_await replace_waiting_pod(context, client, pod);
    if (outcome) outcome = replaced;
  }
  co_return outcome;
}

Task<Result<>> remove_leftovers(const Context* context, kube::Client client,
                                std::string folder_id) {
  for (Wait wait(*context);;) {
    const json::Array pods = CO_TRY(co_await list_transfer_pods(client, "", "export"));
    std::string foreign;
    for (const json::Value& pod : pods) {
      const bool is_new =
          kube::created_at(pod) > context->world.clock.wall_now() - context->timeout;
      const bool is_alive = kube::is_pod_active(pod) && (kube::is_pod_ready(pod) || is_new);
      if (is_alive && kube::annotation(pod, folder_annotation) != folder_id) {
        foreign = kube::key_of(pod);
      } else if (!terms_of(pod).empty()) {
        CO_TRY(co_await release_hold(context, client, pod));
      } else if (!kube::is_deleting(pod)) {
        CO_TRY(co_await delete_pod(client, pod));
      }
    }
    if (foreign.empty()) co_return Result<>{};
    const std::string text = "an export into another folder has the pod " + foreign;
    wait.report(text + "; waiting for it to end");
    CO_TRY(co_await wait.or_fail(refuse("{}; let it end first", text)));
  }
}

}  // namespace tripod::operations::exporting
