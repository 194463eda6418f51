#include "firmware/migration/export/hold.h"

#include <algorithm>

#include "firmware/kube/client/objects.h"
#include "firmware/kube/match/selector.h"
#include "firmware/migration/export/copy_plan.h"
#include "firmware/migration/transfer/pod_manifest.h"
#include "platform/async/sync.h"
#include "platform/json/items.h"

namespace tripod::operations::exporting {
namespace {

constexpr std::string_view required_terms = "requiredDuringSchedulingIgnoredDuringExecution";
constexpr std::string_view job_finalizer = "batch.kubernetes.io/job-tracking";
constexpr std::chrono::seconds scheduler_retry_timeout{2};

std::string api_path_of(const json::Value& pod) {
  return kube::path_of(kube::resources::pods, kube::namespace_of(pod), kube::name_of(pod), {});
}

bool is_gone_or_changed(const Error& error) {
  return error == ErrorCode::not_found || error == ErrorCode::conflict;
}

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
Task<Result<>> replace_waiting_pod(const Context* context, objects::ObjectApi* api,
                                   json::Value pod) {
  if (is_replaceable(pod)) {
    json::Value options;
    json::set(options, {"preconditions", "resourceVersion"},
              json::Value(kube::resource_version_of(pod)));
    co_return co_await delete_pod(api, pod, std::move(options));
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
  const auto updated = co_await api->send("PUT " + api_path_of(pod), pod);
  if (updated) co_return co_await delete_pod(api, pod);
  if (is_gone_or_changed(updated.error())) co_return Result<>{};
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

Task<Result<>> release_hold(const Context* context, objects::ObjectApi* api, json::Value hold) {
  // A terminating pod still holds, and would do so for ever on a node that has failed.
  CO_TRY(co_await delete_pod(api, hold, json::Object{{"gracePeriodSeconds", 0}}));
  const MonotonicTime deadline = context->world.clock.now() + scheduler_retry_timeout;
  std::vector<json::Value> waiting;
  do {
    CO_TRY(co_await short_pause(*context));
    waiting = CO_TRY(co_await list_pods(api, std::string(kube::namespace_of(hold))));
    std::erase_if(waiting, [&](const json::Value& pod) { return !waits_for_hold(pod, hold); });
  } while (!waiting.empty() && context->world.clock.now() < deadline);
  // Kubernetes 1.32 to 1.34 would try these pods only after five minutes (kubernetes#134393), but
  // tries new ones at once. No update wakes them: InterPodAffinity ignores unscheduled pods.
  Result<> outcome;
  for (const json::Value& pod : waiting) {
    const Result<> replaced = co_await replace_waiting_pod(context, api, pod);
    if (outcome) outcome = replaced;
  }
  co_return outcome;
}

Task<Result<>> remove_leftovers(const Context* context, objects::ObjectApi* api,
                                std::string folder_id) {
  const MonotonicTime deadline = context->world.clock.now() + context->timeout;
  const std::string selector = http::percent_encode(std::format("{}=export", transfer_label));
  for (bool is_first = true;; is_first = false) {
    const json::Value pods =
        CO_TRY(co_await api->send("GET /api/v1/pods?labelSelector=" + selector));
    std::string foreign;
    for (const json::Value& pod : json::items_of(pods, "items")) {
      const bool is_new =
          kube::created_at(pod) > context->world.clock.wall_now() - context->timeout;
      const bool is_alive = kube::is_pod_active(pod) && (kube::is_pod_ready(pod) || is_new);
      if (is_alive && kube::annotation(pod, folder_annotation) != folder_id) {
        foreign = kube::key_of(pod);
      } else if (!terms_of(pod).empty()) {
        CO_TRY(co_await release_hold(context, api, pod));
      } else if (!kube::is_deleting(pod)) {
        CO_TRY(co_await delete_pod(api, pod));
      }
    }
    if (foreign.empty()) co_return Result<>{};
    const std::string text = "an export into another folder has the pod " + foreign;
    if (context->world.clock.now() > deadline) co_return refuse("{}; let it end first", text);
    if (is_first) context->progress(text + "; waiting for it to end");
    CO_TRY(co_await context->pause());
  }
}

Task<Result<std::vector<json::Value>>> list_pods(objects::ObjectApi* api, std::string name_space) {
  return api->list(kube::path_of(kube::resources::pods, name_space, {}, {}));
}

Task<Result<>> delete_pod(objects::ObjectApi* api, json::Value pod, json::Value options) {
  json::set(options, {"preconditions", "uid"}, json::Value(kube::uid_of(pod)));
  const auto answer = co_await api->send("DELETE " + api_path_of(pod), std::move(options));
  if (answer || is_gone_or_changed(answer.error())) co_return Result<>{};
  co_return std::unexpected(answer.error());
}

Task<Result<>> short_pause(const Context& context) {
  return async::sleep_for(context.world.clock, std::chrono::milliseconds(250));
}

}  // namespace tripod::operations::exporting
