#include "firmware/controllers/autoscaling/autoscaler.h"

#include "firmware/controllers/autoscaling/metrics.h"
#include "firmware/kube/client/pager.h"
#include "platform/json/items.h"
#include "platform/json/prune.h"

namespace tripod::controllers {
namespace {

using autoscaling::Reading;

constexpr const kube::Resource& resource = kube::resources::autoscalers;
constexpr std::chrono::seconds period{15};

/// These need no discovery.
constexpr const kube::Resource* usual[] = {
    &kube::resources::deployments, &kube::resources::replica_sets, &kube::resources::stateful_sets,
    &kube::resources::replication_controllers};

void set(json::Value& object, std::string_view type, bool status, std::string_view reason,
         std::string_view message, WallTime now) {
  kube::set_condition(
      object,
      {.type = type, .status = status ? "True" : "False", .reason = reason, .message = message},
      now);
}

void set_scaled_to_zero(json::Value& object, bool is_zero, WallTime now) {
  set(object, "ScaledToZero", is_zero, is_zero ? "ScaledToZero" : "NotScaledToZero",
      is_zero ? "the HPA controller scaled the workload to zero"
              : "the HPA controller did not scale the workload to zero",
      now);
}

/// Keeps what metrics.h and the selectors of other autoscalers read.
void prune_for_scaling(json::Value& pod) {
  json::keep_fields(json::find(pod, "metadata"), {"name", "labels", "deletionTimestamp"});
  json::keep_fields(json::find(pod, "spec"),
                    {"resources", "overhead", "containers", "initContainers"});
  json::keep_fields(json::find(pod, "status"), {"phase", "startTime", "conditions"});
  for (const std::string_view list : {"containers", "initContainers"}) {
    json::Value* all = json::find(pod, "spec", list);
    if (all == nullptr || !all->is_array()) continue;
    for (json::Value& container : all->get_array())
      json::keep_fields(&container, {"name", "restartPolicy", "resources"});
  }
}

/// A list of the pods that `selector` matches, pruned page by page.
Task<kube::ApiResult<json::Value>> list_pods(kube::Client* client, std::string ns,
                                             std::string selector) {
  kube::Pager pager(*client, kube::resources::pods, std::move(ns),
                    {.label_selector = std::move(selector), .unread = &kube::unread_metadata()});
  json::Value list = json::Object();
  while (true) {
    const bool has_page = CO_TRY(co_await pager.next());
    if (!has_page) co_return list;
    for (json::Value& pod : pager.items()) {
      prune_for_scaling(pod);
      json::ensure_array(list, {"items"}).push_back(std::move(pod));
    }
  }
}

}  // namespace

/// One look at an autoscaler: what was found out, and what follows.
struct AutoscalerController::Look {
  std::string key;
  json::Value object;  // as it becomes
  WallTime now;
  kube::Resource target;
  json::Value scale;
  json::Value pods;  // the list
  std::vector<Reading> readings;
  json::Array statuses;  // one for each metric, in their order: kubectl pairs them by place
  std::string problem;   // the first one
  std::string_view problem_reason;
  std::optional<std::int64_t> wanted;  // a new scale
  std::string why;
  std::vector<Note> notes;

  void warn(std::string_view reason, std::string message) {
    notes.push_back(
        note(resource, object, kube::EventType::warning, std::string(reason), std::move(message)));
  }
  void fail_with(std::string_view reason, std::string message) {
    warn(reason, message);
    if (!problem.empty()) return;
    problem = std::move(message);
    problem_reason = reason;
  }
  std::string_view selector() const { return json::get_string(scale, "status", "selector"); }
  std::int64_t replicas() const { return json::get_int(scale, "spec", "replicas").value_or(0); }
  /// Otherwise somebody else has scaled a target of zero replicas down, and it stays so.
  bool has_scaled_to_zero() const {
    return kube::condition_status(object, "ScaledToZero") == "True";
  }
  std::int64_t bound(std::string_view field) const {
    return json::get_int(object, "spec", field).value_or(1);
  }
};

AutoscalerController::AutoscalerController(Hub& hub)
    : Controller(hub, "horizontalpodautoscaler", "horizontal-pod-autoscaler"),
      autoscalers_(hub.informer(resource).store()) {
  autoscalers_.add_handler([this](const kube::Change& change) {
    const std::string key = kube::key_of(change.latest());
    if (!change.now) {
      histories_.erase(key);
      selectors_.erase(key);
    } else if (!change.before ||
               kube::generation_of(*change.before) != kube::generation_of(*change.now) ||
               !json::equal_semantic(json::find(*change.before, "spec"),
                                     json::find(*change.now, "spec"))) {
      queue().add(key);
    }
  });
}

Task<kube::ApiResult<kube::Resource>> AutoscalerController::resource_of(json::Value reference) {
  const std::string_view kind = json::get_string(reference, "kind");
  std::string_view version = json::get_string(reference, "apiVersion");
  if (version.empty()) version = "v1";
  for (const kube::Resource* each : usual) {
    if (each->kind == kind && each->api_version() == version) co_return *each;
  }
  const kube::GroupVersion parsed = kube::parse_group_version(version);
  const std::string path = (parsed.group.empty() ? "/api" : "/apis/") +
                           http::percent_encode(parsed.group) + "/" +
                           http::percent_encode(parsed.version);
  const auto list = co_await hub().client().get_raw(path);
  if (!list && list.error().code != 404) co_return std::unexpected(list.error());
  NamePool& names = hub().names();
  for (const json::Value& each :
       list ? json::items_of(*list, "resources") : std::span<const json::Value>()) {
    const std::string_view plural = json::get_string(each, "name");
    if (json::get_string(each, "kind") != kind || plural.contains('/')) continue;
    co_return kube::Resource{names.keep(parsed.group), names.keep(parsed.version),
                             names.keep(plural), names.keep(kind), true};
  }
  co_return std::unexpected(kube::ApiError{
      .code = 404,
      .reason = "NotFound",
      .message = std::format("no matches for kind \"{}\" in group \"{}\"", kind, parsed.group),
      .retry_after = {}});
}

bool AutoscalerController::has_own_pods(Look& look) {
  if (look.selector().empty()) {
    look.fail_with("InvalidSelector", "the HPA target's scale is missing a selector");
    return false;
  }
  if (autoscalers_.contains(look.key)) selectors_[look.key] = look.selector();
  std::string rivals;
  for (const auto& [key, text] : selectors_) {
    if (key == look.key || kube::split_key(key).first != kube::namespace_of(look.object)) continue;
    const auto selector = kube::LabelSelector::parse(text);
    const auto selects = [&](const json::Value& pod) {
      return selector->matches(kube::labels_of(pod));
    };
    if (selector && std::ranges::any_of(json::items_of(look.pods, "items"), selects))
      rivals += " " + key;
  }
  if (rivals.empty()) return true;
  look.fail_with("AmbiguousSelector",
                 std::format("pods by selector {} are controlled by multiple HPAs: [{}{}]",
                             look.selector(), look.key, rivals));
  return false;
}

Task<void> AutoscalerController::ask_metric(Look* look, json::Value metric) {
  const std::string_view reason = autoscaling::failure_reason(metric);
  look->statuses.push_back(json::Object{{"type", ""}});
  std::string described;
  if (const json::Value* object = json::find(metric, "object", "describedObject")) {
    const auto found = co_await resource_of(*object);
    if (!found) co_return look->fail_with(reason, found.error().message);
    described = found->group_resource();
  }
  const autoscaling::Question question = autoscaling::question_of(
      metric, kube::namespace_of(look->object), look->selector(), described);
  const auto answer = co_await hub().client().get_raw(question.path);
  if (!answer) co_return look->fail_with(reason, question.failure + answer.error().message);
  auto reading = autoscaling::read_metric(metric, *answer, json::items_of(look->pods, "items"),
                                          look->replicas(), autoscaling::tolerance_of(look->object),
                                          look->now);
  if (!reading) co_return look->fail_with(reason, reading.error().message);
  look->statuses.back() = std::move(reading->status);
  look->readings.push_back(std::move(*reading));
}

Task<void> AutoscalerController::measure(Look* look) {
  kube::Client& client = hub().client();
  selectors_.erase(look->key);
  const std::string ns(kube::namespace_of(look->object));
  const json::Value reference = json::ensure_object(look->object, {"spec", "scaleTargetRef"});
  const auto target = co_await resource_of(reference);
  if (!target) co_return look->fail_with("FailedGetScale", target.error().message);
  look->target = *target;
  auto scale = co_await client.get_raw(
      kube::path_of(*target, ns, json::get_string(reference, "name"), "scale"));
  if (!scale) co_return look->fail_with("FailedGetScale", scale.error().message);
  look->scale = std::move(*scale);
  // Nobody knows what was wanted before: a new leader must not shrink at once.
  if (!histories_.contains(look->key) && autoscalers_.contains(look->key))
    histories_[look->key].wanted.push_back({look->now, look->replicas()});
  if (look->replicas() == 0 && !look->has_scaled_to_zero()) co_return;
  if (!look->selector().empty()) {
    if (auto pods = co_await list_pods(&client, ns, std::string(look->selector())))
      look->pods = std::move(*pods);
  }
  if (!has_own_pods(*look)) co_return;
  for (const json::Value& metric : json::items_of(look->object, "spec", "metrics"))
    co_await ask_metric(look, metric);
}

void AutoscalerController::conclude(Look& look) {
  const WallTime now = look.now;
  json::Value& object = look.object;
  if (look.scale.is_null()) {
    set(object, "AbleToScale", false, "FailedGetScale",
        "the HPA controller was unable to get the target's current scale: " + look.problem, now);
    return;
  }
  set(object, "AbleToScale", true, "SucceededGetScale",
      "the HPA controller was able to get the target's current scale", now);
  const std::int64_t current = look.replicas();
  json::set(object, {"status", "currentReplicas"}, json::Value(current));
  if (current > 0 && look.has_scaled_to_zero()) set_scaled_to_zero(object, false, now);
  if (current == 0 && !look.has_scaled_to_zero()) {
    set(object, "ScalingActive", false, "ScalingDisabled",
        "scaling is disabled since the replica count of the target is zero", now);
    json::set(object, {"status", "desiredReplicas"}, 0);
    return;
  }
  std::int64_t wanted = current;
  if (current > look.bound("maxReplicas")) {
    wanted = look.bound("maxReplicas");
    look.why = "Current number of replicas above Spec.MaxReplicas";
  } else if (current < look.bound("minReplicas")) {
    wanted = look.bound("minReplicas");
    look.why = "Current number of replicas below Spec.MinReplicas";
  } else {
    json::set(object, {"status", "currentMetrics"}, std::move(look.statuses));
    const auto most = std::ranges::max_element(
        look.readings, {}, [](const Reading& each) { return each.proposal.replicas; });
    const bool known = most != look.readings.end();
    // With some metrics unknown, there is no telling that fewer pods would do.
    if (!known || (!look.problem.empty() && most->proposal.replicas < current)) {
      set(object, "ScalingActive", false, look.problem_reason,
          "the HPA was unable to compute the replica count: " + look.problem, now);
      look.warn("FailedComputeMetricsReplicas", look.problem);
      return;
    }
    set(object, "ScalingActive", true, "ValidMetricFound",
        "the HPA was able to successfully calculate a replica count from " + most->name, now);
    const autoscaling::Limited limited =
        autoscaling::limit(object, histories_[look.key], current, most->proposal.replicas, now);
    wanted = limited.replicas;
    set(object, "AbleToScale", true, limited.able_reason, limited.able_message, now);
    set(object, "ScalingLimited", limited.is_limited, limited.limited_reason,
        limited.limited_message, now);
    look.why = wanted > current ? most->name + " above target" : "All metrics below target";
  }
  json::set(object, {"status", "desiredReplicas"}, json::Value(wanted));
  if (wanted != current) look.wanted = wanted;
}

Task<kube::ApiResult<>> AutoscalerController::sync(std::string key) {
  const kube::ObjectPtr known = autoscalers_.get(key);
  if (!known || kube::is_deleting(*known) || !json::get_object(*known, "spec"))
    co_return kube::ApiResult<>{};
  Look look{.key = key, .object = *known, .now = hub().clock().wall_now()};
  co_await measure(&look);
  conclude(look);
  queue().add_after(key, period);
  if (const std::int64_t generation = kube::generation_of(*known); generation > 0)
    json::set(look.object, {"status", "observedGeneration"}, generation);
  if (look.wanted == 0) {
    // This comes first: without the condition, nobody would scale the target up again.
    set_scaled_to_zero(look.object, true, look.now);
    look.object = CO_TRY(co_await hub().client().update_status(resource, std::move(look.object)));
  }
  if (look.wanted) {
    const std::string size = std::format("New size: {}; reason: {}", *look.wanted, look.why);
    json::set(look.scale, {"spec", "replicas"}, json::Value(*look.wanted));
    auto scaled = co_await hub().client().update(look.target, std::move(look.scale), "scale");
    if (scaled) {
      histories_[key].remember_scaling(
          json::get_int(look.object, "status", "currentReplicas").value_or(0), *look.wanted,
          look.now);
      set(look.object, "AbleToScale", true, "SucceededRescale",
          std::format("the HPA controller was able to update the target scale to {}", *look.wanted),
          look.now);
      set_scaled_to_zero(look.object, look.wanted == 0, look.now);
      json::set(look.object, {"status", "lastScaleTime"}, json::Value(to_rfc3339(look.now)));
      look.notes.push_back(
          note(resource, look.object, kube::EventType::normal, "SuccessfulRescale", size));
    } else {
      set(look.object, "AbleToScale", false, "FailedUpdateScale",
          "the HPA controller was unable to update the target scale: " + scaled.error().message,
          look.now);
      look.warn("FailedRescale", std::format("{}; error: {}", size, scaled.error().message));
    }
  }
  Decision decision;
  decision.notes = std::move(look.notes);
  if (!json::equal_semantic(json::find(*known, "status"), json::find(look.object, "status")))
    decision.writes.push_back(update_status(resource, std::move(look.object)));
  co_return co_await hub().execute(std::move(decision), component());
}

}  // namespace tripod::controllers
