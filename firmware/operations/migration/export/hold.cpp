#include "firmware/operations/migration/export/hold.h"

#include <algorithm>

#include "firmware/kube/client/objects.h"
#include "firmware/kube/match/selector.h"
#include "firmware/operations/migration/export/copy_plan.h"
#include "firmware/operations/migration/transfer/pod_manifest.h"
#include "platform/async/sync.h"
#include "platform/json/items.h"

namespace tripod::operations::exporting {
namespace {

constexpr std::string_view required_terms = "requiredDuringSchedulingIgnoredDuringExecution";
constexpr std::chrono::seconds scheduler_retry_timeout{2};

Objects terms_of(const json::Value& hold) {
  return json::items_of(hold, "spec", "affinity", "podAntiAffinity", required_terms);
}

bool waits_for_hold(const json::Value& pod, const json::Value& hold) {
  const auto selects_pod = [&](const json::Value& term) {
    const auto selector = kube::LabelSelector::from_object(json::find(term, "labelSelector"));
    return selector && selector->matches(kube::labels_of(pod));
  };
  return text_at(pod, "spec", "nodeName").empty() &&
         kube::created_at(pod) >= kube::created_at(hold) &&
         std::ranges::any_of(terms_of(hold), selects_pod);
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
    std::erase_if(waiting, [&](const json::Value& pod) {
      return !waits_for_hold(pod, hold) || !is_replaceable(pod);
    });
  } while (!waiting.empty() && context->world.clock.now() < deadline);
  // Kubernetes 1.32 to 1.34 would try these pods only after five minutes (kubernetes#134393), but
  // tries new ones at once. The precondition ensures that they have never run.
  for (const json::Value& pod : waiting) {
    json::Value options;
    json::set(options, {"preconditions", "resourceVersion"},
              json::Value(kube::resource_version_of(pod)));
    CO_TRY(co_await delete_pod(api, pod, std::move(options)));
  }
  co_return Result<>{};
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
  const std::string path =
      kube::path_of(kube::resources::pods, kube::namespace_of(pod), kube::name_of(pod), {});
  const auto answer = co_await api->send("DELETE " + path, std::move(options));
  if (answer || answer.error() == ErrorCode::not_found || answer.error() == ErrorCode::conflict)
    co_return Result<>{};
  co_return std::unexpected(answer.error());
}

Task<Result<>> short_pause(const Context& context) {
  return async::sleep_for(context.world.clock, std::chrono::milliseconds(250));
}

}  // namespace tripod::operations::exporting
