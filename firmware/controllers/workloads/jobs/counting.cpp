// What the pods of a job tell: how many run, have succeeded and failed, and what follows.

#include "firmware/controllers/shell/numbers.h"
#include "firmware/controllers/workloads/jobs/plan.h"
#include "firmware/kube/values/seconds.h"
#include "platform/base/text.h"

namespace tripod::controllers::jobs {
namespace {

const json::Value* ended(const json::Value& container) {
  return json::find(container, "state", "terminated");
}

/// The first container that ended with a code that the rule is about.
const json::Value* match_codes(const json::Value& pod, const json::Value& rule) {
  const json::Array* codes = json::get_array(rule, "values");
  const std::string_view container = json::get_string(rule, "containerName");
  const bool listed = json::get_string(rule, "operator") == "In";
  for (std::string_view list : {"containerStatuses", "initContainerStatuses"}) {
    const json::Array* all = json::get_array(pod, "status", list);
    for (std::size_t i = 0; all && i < all->size(); ++i) {
      const json::Value* state = ended((*all)[i]);
      const std::int64_t code = state ? json::get_int(*state, "exitCode").value_or(0) : 0;
      if (code == 0) continue;
      if (!container.empty() && container != json::get_string((*all)[i], "name")) continue;
      const bool found = codes && std::ranges::any_of(*codes, [&](const json::Value& each) {
                           return json::as_int(each) == code;
                         });
      if (found == listed) return &(*all)[i];
    }
  }
  return nullptr;
}

std::string_view match_conditions(const json::Value& pod, const json::Array& patterns) {
  for (const json::Value& pattern : patterns) {
    const std::string_view type = json::get_string(pattern, "type");
    const std::string_view wanted = json::get_string(pattern, "status");
    if (!type.empty() && kube::condition_status(pod, type) == (wanted.empty() ? "True" : wanted))
      return type;
  }
  return {};
}

/// Why the rule applies to the pod; empty if it does not.
std::string apply(const json::Value& rule, const json::Value& pod) {
  if (const json::Value* codes = json::find(rule, "onExitCodes"); codes && !codes->is_null()) {
    const json::Value* container = match_codes(pod, *codes);
    if (!container) return {};
    return std::format("Container {} for pod {} failed with exit code {}",
                       json::get_string(*container, "name"), kube::key_of(pod),
                       json::get_int(*ended(*container), "exitCode").value_or(0));
  }
  const json::Array* patterns = json::get_array(rule, "onPodConditions");
  const std::string_view type = patterns ? match_conditions(pod, *patterns) : std::string_view();
  return type.empty() ? std::string()
                      : std::format("Pod {} has condition {}", kube::key_of(pod), type);
}

std::set<std::string_view> uncounted(const json::Value& job, std::string_view list) {
  std::set<std::string_view> uids;
  if (const json::Array* all = json::get_array(job, "status", "uncountedTerminatedPods", list)) {
    for (const json::Value& each : *all) uids.insert(json::as_string(each));
  }
  return uids;
}

bool is_index_lost(const Plan& plan, const json::Value& pod) {
  if (!plan.is_failed(pod)) return false;
  const Verdict verdict = judge(plan.job, pod);
  if (verdict.action == "FailIndex") return true;
  return verdict.counts && annotated(pod, failures_key) >= *plan.number("backoffLimitPerIndex");
}

void count_indexes(Plan& plan) {
  const std::int64_t end = plan.completions();
  plan.done = Indexes::parse(json::get_string(plan.job, "status", "completedIndexes"), end);
  plan.failed_indexes = Indexes::parse(json::get_string(plan.job, "status", "failedIndexes"), end);
  std::set<std::int64_t> running;
  for (const kube::ObjectPtr& pod : plan.active) {
    if (const auto index = plan.index_of(*pod)) running.insert(*index);
  }
  for (const kube::ObjectPtr& pod : plan.pods) {
    const auto index = plan.index_of(*pod);
    if (!index || !kube::has_finalizer(*pod, tracking_finalizer)) continue;
    if (json::get_string(*pod, "status", "phase") == "Succeeded") plan.done.add(*index);
    if (plan.by_index() && is_index_lost(plan, *pod)) plan.failed_indexes.add(*index);
  }
  plan.succeeded = plan.done.count();
  if (!plan.by_index()) return;
  for (const kube::ObjectPtr& pod : plan.pods) {
    const auto index = plan.index_of(*pod);
    if (!index || !kube::has_finalizer(*pod, tracking_finalizer) || !plan.is_failed(*pod)) continue;
    if (plan.done.contains(*index) || plan.failed_indexes.contains(*index) ||
        running.contains(*index))
      continue;
    kube::ObjectPtr& last = plan.unreplaced[*index];
    const auto rank = [](const json::Value& each) {
      return std::pair(annotated(each, failures_key) + annotated(each, ignored_key),
                       finished_at(each));
    };
    if (!last || rank(*last) <= rank(*pod)) last = pod;
  }
}

}  // namespace

bool Plan::replaces_only_ended() const {
  return json::get_string(job, "spec", "podReplacementPolicy") == "Failed" ||
         json::get_object(job, "spec", "podFailurePolicy") != nullptr;
}

bool Plan::is_failed(const json::Value& pod) const {
  const std::string_view phase = json::get_string(pod, "status", "phase");
  if (phase == "Failed") return true;
  return !replaces_only_ended() && kube::is_deleting(pod) && phase != "Succeeded";
}

std::optional<std::int64_t> Plan::index_of(const json::Value& pod) const {
  const auto index = to_number<std::int64_t>(kube::annotation(pod, index_key));
  if (!index || *index < 0 || *index >= completions()) return std::nullopt;
  return index;
}

std::int64_t annotated(const json::Value& pod, std::string_view key) {
  return std::clamp<std::int64_t>(to_number<std::int64_t>(kube::annotation(pod, key)).value_or(0),
                                  0, INT32_MAX);
}

Verdict judge(const json::Value& job, const json::Value& pod) {
  const json::Array* rules = json::get_array(job, "spec", "podFailurePolicy", "rules");
  for (std::size_t i = 0; rules && i < rules->size(); ++i) {
    const std::string why = apply((*rules)[i], pod);
    if (why.empty()) continue;
    Verdict verdict{.action = json::get_string((*rules)[i], "action"), .message = {}};
    verdict.counts = verdict.action != "Ignore";
    if (verdict.action == "FailJob")
      verdict.message = std::format("{} matching FailJob rule at index {}", why, i);
    return verdict;
  }
  return {};
}

/// When its last container ended; failing that, when it was no longer ready, or was deleted.
WallTime finished_at(const json::Value& pod) {
  std::optional<WallTime> latest;
  const json::Array* containers = json::get_array(pod, "status", "containerStatuses");
  bool all = containers && !containers->empty();
  for (std::size_t i = 0; all && i < containers->size(); ++i) {
    const auto time = kube::time_at((*containers)[i], {"state", "terminated", "finishedAt"});
    all = time.has_value();
    if (time && (!latest || *latest < *time)) latest = time;
  }
  if (all && latest) return *latest;
  const json::Value* ready = kube::condition(pod, "Ready");
  if (ready && json::get_string(*ready, "status") == "False") {
    if (const auto since = kube::time_at(*ready, {"lastTransitionTime"})) return *since;
  }
  if (const auto deleted = kube::time_at(pod, {"metadata", "deletionTimestamp"})) {
    const auto grace = json::get_int(pod, "metadata", "deletionGracePeriodSeconds").value_or(0);
    return kube::subtract_seconds(*deleted, std::max<std::int64_t>(grace, 0));
  }
  return kube::created_at(pod).value_or(WallTime{});
}

void count_pods(Plan& plan) {
  const auto succeeded = uncounted(plan.job, "succeeded");
  const auto failed = uncounted(plan.job, "failed");
  plan.succeeded =
      json::get_int(plan.job, "status", "succeeded").value_or(0) + std::ssize(succeeded);
  plan.failed = json::get_int(plan.job, "status", "failed").value_or(0) + std::ssize(failed);
  for (const kube::ObjectPtr& pod : plan.pods) {
    if (kube::is_pod_active(*pod)) {
      plan.active.push_back(pod);
      plan.ready += kube::is_pod_ready(*pod);
    }
    plan.terminating += kube::is_deleting(*pod) && !kube::is_pod_finished(*pod);
    if (!kube::has_finalizer(*pod, tracking_finalizer)) continue;
    if (plan.indexed() && !plan.index_of(*pod)) continue;
    const std::string_view uid = kube::uid_of(*pod);
    if (succeeded.contains(uid) || failed.contains(uid)) continue;
    if (json::get_string(*pod, "status", "phase") == "Succeeded") {
      ++plan.succeeded;
    } else if (plan.is_failed(*pod)) {
      plan.failed += judge(plan.job, *pod).counts;
    }
  }
  if (plan.indexed()) count_indexes(plan);
}

}  // namespace tripod::controllers::jobs
