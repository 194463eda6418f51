// Whether a job is to end, and how. The order in which the reasons are asked for is upstream's.

#include "firmware/controllers/workloads/jobs/plan.h"
#include "firmware/kube/values/seconds.h"

namespace tripod::controllers::jobs {
namespace {

/// An end that was decided before stands.
std::optional<Ending> decided(const Plan& plan) {
  for (std::string_view type : {"SuccessCriteriaMet", "FailureTarget"}) {
    const json::Value* condition = kube::condition(plan.job, type);
    if (!condition || json::get_string(*condition, "status") != "True") continue;
    return Ending{.success = type == "SuccessCriteriaMet",
                  .reason = std::string(json::get_string(*condition, "reason")),
                  .message = std::string(json::get_string(*condition, "message"))};
  }
  return std::nullopt;
}

std::optional<Ending> fail_by_policy(const Plan& plan) {
  if (!json::get_object(plan.job, "spec", "podFailurePolicy")) return std::nullopt;
  for (const kube::ObjectPtr& pod : plan.pods) {
    if (!plan.is_failed(*pod)) continue;
    Verdict verdict = judge(plan.job, *pod);
    if (!verdict.message.empty())
      return Ending{.reason = "PodFailurePolicy", .message = std::move(verdict.message)};
  }
  return std::nullopt;
}

/// With restartPolicy OnFailure, containers fail and start again within their pods.
bool restarts_too_often(const Plan& plan, std::int64_t limit) {
  if (json::get_string(plan.job, "spec", "template", "spec", "restartPolicy") != "OnFailure")
    return false;
  std::int64_t restarts = 0;
  for (const kube::ObjectPtr& pod : plan.pods) {
    if (kube::is_pod_finished(*pod)) continue;
    for (std::string_view list : {"containerStatuses", "initContainerStatuses"}) {
      const json::Array* all = json::get_array(*pod, "status", list);
      for (std::size_t i = 0; all && i < all->size(); ++i)
        restarts += json::get_int((*all)[i], "restartCount").value_or(0);
    }
  }
  return limit == 0 ? restarts > 0 : restarts >= limit;
}

std::optional<Ending> fail_by_limit(Plan& plan) {
  const std::int64_t limit = plan.number("backoffLimit").value_or(6);
  if (plan.failed > limit || restarts_too_often(plan, limit)) {
    return Ending{.reason = "BackoffLimitExceeded",
                  .message = "Job has reached the specified backoff limit"};
  }
  const auto deadline = plan.number("activeDeadlineSeconds");
  const auto started = kube::time_at(plan.object, {"status", "startTime"});
  if (!deadline || !started || plan.suspended()) return std::nullopt;
  const Duration left = time_until(kube::add_seconds(*started, *deadline), plan.now);
  if (left <= Duration::zero()) {
    return Ending{.reason = "DeadlineExceeded",
                  .message = "Job was active longer than specified deadline"};
  }
  plan.decision.look_again_in(left);
  return std::nullopt;
}

std::optional<Ending> fail_by_indexes(const Plan& plan) {
  const std::int64_t lost = plan.failed_indexes.count();
  if (!plan.by_index() || lost == 0) return std::nullopt;
  if (const auto most = plan.number("maxFailedIndexes"); most && lost > *most) {
    return Ending{.reason = "MaxFailedIndexesExceeded",
                  .message = "Job has exceeded the specified maximal number of failed indexes"};
  }
  if (lost + plan.done.count() < plan.completions()) return std::nullopt;
  return Ending{.reason = "FailedIndexes", .message = "Job has failed indexes"};
}

std::optional<Ending> succeed_by_policy(const Plan& plan) {
  const json::Array* rules = json::get_array(plan.job, "spec", "successPolicy", "rules");
  for (std::size_t i = 0; rules && plan.done.count() > 0 && i < rules->size(); ++i) {
    const json::Value& rule = (*rules)[i];
    const auto enough = json::get_int(rule, "succeededCount");
    std::int64_t done = plan.done.count();
    bool all = false;
    if (const std::string_view text = json::get_string(rule, "succeededIndexes"); !text.empty()) {
      const Indexes wanted = Indexes::parse(text, plan.completions());
      if (wanted.count() == 0) continue;
      done = wanted.common(plan.done);
      all = done == wanted.count();
    }
    if (all || (enough && done >= *enough)) {
      return Ending{.success = true,
                    .reason = "SuccessPolicy",
                    .message = std::format("Matched rules at index {}", i)};
    }
  }
  return std::nullopt;
}

/// Without completions, one success is enough, once no pod is running any more.
std::optional<Ending> complete(const Plan& plan) {
  const bool enough =
      plan.number("completions") ? plan.succeeded >= plan.completions() : plan.succeeded > 0;
  if (!enough || !plan.active.empty()) return std::nullopt;
  return Ending{.success = true,
                .reason = "CompletionsReached",
                .message = "Reached expected number of succeeded pods"};
}

}  // namespace

void decide_ending(Plan& plan) {
  plan.ending = decided(plan);
  if (!plan.ending) plan.ending = fail_by_policy(plan);
  if (!plan.ending) plan.ending = fail_by_limit(plan);
  if (!plan.ending && plan.indexed()) plan.ending = fail_by_indexes(plan);
  if (!plan.ending && plan.indexed()) plan.ending = succeed_by_policy(plan);
  if (!plan.ending) plan.ending = complete(plan);
}

}  // namespace tripod::controllers::jobs
