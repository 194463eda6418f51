#include "firmware/controllers/garbage/namespace.h"

#include <algorithm>

#include "firmware/kube/client/pager.h"
#include "firmware/kube/values/seconds.h"
#include "platform/base/text.h"

namespace tripod::controllers {
namespace {

using kube::ApiResult;

constexpr std::string_view finalizer = "kubernetes";
constexpr Duration poll_interval_min = std::chrono::seconds(1);
constexpr Duration poll_interval_max = std::chrono::seconds(10);
// A namespace takes requests for every kind. As upstream, they have a higher rate limit of their
// own, so that the other controllers do not wait behind them.
constexpr int rate_limit_factor = 20;

bool has_spec_finalizer(const json::Value& object) {
  const json::Array* all = json::get_array(object, "spec", "finalizers");
  return all && std::ranges::any_of(*all, [](const json::Value& each) {
           return json::as_string(each) == finalizer;
         });
}

/// Grows with the time since the deletion: a finalizer may hold a namespace for good.
Duration poll_interval(const json::Value& object, WallTime now) {
  const WallTime since = kube::time_at(object, {"metadata", "deletionTimestamp"}).value_or(now);
  return std::clamp<Duration>(kube::time_between(since, now) / 10, poll_interval_min,
                              poll_interval_max);
}

/// "pods has 2 resource instances, secrets has 1 resource instances", as upstream words it.
std::string count_each(const std::map<std::string, int>& counts, std::string_view verb) {
  std::string text;
  constexpr std::size_t names_max = 64;  // one object may have thousands of finalizers
  std::size_t named = 0;
  for (const auto& [name, count] : counts) {
    if (named++ == names_max)
      return std::format("{}, and {} more", text, counts.size() - names_max);
    text +=
        std::format("{}{} {} {} resource instances", text.empty() ? "" : ", ", name, verb, count);
  }
  return text;
}

}  // namespace

/// What emptying found and left.
struct NamespaceController::Emptied {
  std::map<std::string, int> remaining;   // kinds
  std::map<std::string, int> finalizers;  // that hold objects
  std::vector<std::string> failures;
  std::vector<std::string> undiscovered;

  bool done() const { return remaining.empty() && failures.empty() && undiscovered.empty(); }
};

NamespaceController::NamespaceController(Hub& hub)
    : Controller(hub, "namespace", "namespace-controller"),
      namespaces_(hub.informer(kube::resources::namespaces).store()),
      client_(hub.client().with_own_rate_limit(rate_limit_factor)) {
  namespaces_.add_handler([this](const kube::Change& change) {
    if (change.now && kube::is_deleting(*change.now))
      queue().add(std::string(kube::name_of(*change.now)));
  });
}

Task<void> NamespaceController::remove_all(std::string ns, const Discovery::Kind* kind,
                                           Emptied* result) {
  if (!kind->resource.namespaced || !kind->can("list") || !kind->can("delete")) co_return;
  const auto make_pager = [&] {
    return kube::Pager(client_, kind->resource, ns, {.limit = 500, .metadata_only = true});
  };
  if (kube::Pager before = make_pager(); co_await before.next() && before.items().empty())
    co_return;
  if (kind->can("deletecollection")) {
    auto removed = co_await client_.remove_collection(kind->resource, ns,
                                                      {.propagation_policy = "Background"});
    if (!removed && !removed.error().is_not_found())
      result->failures.push_back(removed.error().message);
  }
  kube::Pager pager = make_pager();
  const auto left = co_await pager.next();  // the first page is enough
  if (!left) {
    if (!left.error().is_not_found()) result->failures.push_back(left.error().message);
    co_return;
  }
  if (pager.items().empty()) co_return;
  result->remaining[kind->resource.group_resource()] = static_cast<int>(pager.items().size());
  for (const json::Value& item : pager.items()) {
    if (!kind->can("deletecollection") && !kube::is_deleting(item)) {
      (void)co_await client_.remove(kind->resource, ns, std::string(kube::name_of(item)),
                                    {.uid = std::string(kube::uid_of(item))});
    }
    if (const json::Array* holders = json::get_array(item, "metadata", "finalizers")) {
      for (const json::Value& holder : *holders)
        ++result->finalizers[std::string(json::as_string(holder))];
    }
  }
}

Task<NamespaceController::Emptied> NamespaceController::empty(std::string ns,
                                                              const Discovery* discovery) {
  Emptied result;
  result.undiscovered = discovery->missing();
  const auto is_pods = [](const Discovery::Kind& kind) {
    return kind.resource.group_resource() == "pods";
  };
  // Pods run on during their grace period, and need their policies, Secrets and rights until then.
  for (const Discovery::Kind& kind : discovery->kinds())
    if (is_pods(kind)) co_await remove_all(ns, &kind, &result);
  if (!result.remaining.empty() || !result.failures.empty()) co_return result;
  for (const Discovery::Kind& kind : discovery->kinds())
    if (!is_pods(kind)) co_await remove_all(ns, &kind, &result);
  co_return result;
}

Task<ApiResult<>> NamespaceController::report(json::Value object, Emptied emptied) {
  const json::Value before = object;
  const WallTime now = hub().clock().wall_now();
  auto set = [&](std::string_view type, bool bad, std::string_view bad_reason,
                 std::string_view good_reason, std::string_view bad_message,
                 std::string_view good_message) {
    kube::set_condition(object,
                        {type, bad ? "True" : "False", bad ? bad_reason : good_reason,
                         bad ? bad_message : good_message},
                        now);
  };
  json::set(object, {"status", "phase"}, json::Value("Terminating"));
  set("NamespaceDeletionDiscoveryFailure", !emptied.undiscovered.empty(), "DiscoveryFailed",
      "ResourcesDiscovered",
      "Discovery failed for some groups: " + join(emptied.undiscovered, ", "),
      "All resources successfully discovered");
  set("NamespaceDeletionGroupVersionParsingFailure", false, "", "ParsedGroupVersions", "",
      "All legacy kube types successfully parsed");
  set("NamespaceDeletionContentFailure", !emptied.failures.empty(), "ContentDeletionFailed",
      "ContentDeleted", "Failed to delete all resource types: " + join(emptied.failures, ", "),
      "All content successfully deleted, may be waiting on finalization");
  set("NamespaceContentRemaining", !emptied.remaining.empty(), "SomeResourcesRemain",
      "ContentRemoved", "Some resources are remaining: " + count_each(emptied.remaining, "has"),
      "All content successfully removed");
  set("NamespaceFinalizersRemaining", !emptied.finalizers.empty(), "SomeFinalizersRemain",
      "ContentHasNoFinalizers",
      "Some content in the namespace has finalizers remaining: " +
          count_each(emptied.finalizers, "in"),
      "All content-preserving finalizers finished");
  if (json::equal_semantic(json::find(before, "status"), json::find(object, "status")))
    co_return ApiResult<>{};
  CO_TRY(co_await client_.update_status(kube::resources::namespaces, std::move(object)));
  co_return ApiResult<>{};
}

Task<ApiResult<>> NamespaceController::sync(std::string key) {
  auto live = co_await client_.get(kube::resources::namespaces, {}, key);
  if (!live && live.error().is_not_found()) co_return ApiResult<>{};
  if (!live) co_return std::unexpected(live.error());
  if (!kube::is_deleting(*live) || !has_spec_finalizer(*live)) co_return ApiResult<>{};
  auto discovery = CO_TRY(co_await Discovery::ask(&client_, &hub().names()));
  Emptied emptied = co_await empty(key, discovery.get());
  if (!emptied.done()) {
    const Duration interval = poll_interval(*live, hub().clock().wall_now());
    auto reported = co_await report(std::move(*live), std::move(emptied));
    queue().add_after(key, interval);
    if (!reported && !reported.error().is_conflict()) co_return reported;
    co_return ApiResult<>{};
  }
  json::Array kept;
  for (const json::Value& each : *json::get_array(*live, "spec", "finalizers")) {
    if (json::as_string(each) != finalizer) kept.push_back(each);
  }
  json::set(*live, {"spec", "finalizers"}, json::Value(std::move(kept)));
  auto finalized =
      co_await client_.update(kube::resources::namespaces, std::move(*live), "finalize");
  if (!finalized && !finalized.error().is_not_found()) co_return std::unexpected(finalized.error());
  co_return ApiResult<>{};
}

}  // namespace tripod::controllers
