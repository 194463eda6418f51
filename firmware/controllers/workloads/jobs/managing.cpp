// How many pods of a job are to run at a time, and which.

#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/shell/write_budget.h"
#include "firmware/controllers/workloads/jobs/plan.h"
#include "firmware/controllers/workloads/pod_ranking.h"
#include "firmware/controllers/workloads/unselected.h"

namespace tripod::controllers::jobs {
namespace {

constexpr Duration backoff_first = std::chrono::seconds(10);
constexpr Duration backoff_most = std::chrono::minutes(10);

Duration backoff_left(std::int64_t failures, WallTime last, WallTime now) {
  if (failures <= 0) return Duration::zero();
  Duration delay = backoff_first;
  for (std::int64_t i = 1; i < failures && delay < backoff_most; ++i) delay *= 2;
  return std::max<Duration>(std::min(delay, backoff_most) + time_until(last, now),
                            Duration::zero());
}

/// How long to wait after the failures since the last success.
Duration backoff_of_job(const Plan& plan) {
  std::optional<WallTime> success;
  for (const kube::ObjectPtr& pod : plan.pods) {
    if (json::get_string(*pod, "status", "phase") != "Succeeded") continue;
    const WallTime time = finished_at(*pod);
    if (!success || *success < time) success = time;
  }
  std::int64_t failures = 0;
  WallTime last{};
  for (const kube::ObjectPtr& pod : plan.pods) {
    if (!plan.is_failed(*pod)) continue;
    const WallTime time = finished_at(*pod);
    if (success && time <= *success) continue;
    ++failures;
    last = std::max(last, time);
  }
  return backoff_left(failures, last, plan.now);
}

/// The indexes whose last pod failed long enough ago.
std::vector<std::int64_t> ready_indexes(Plan& plan, std::int64_t count) {
  Indexes taken = plan.done;
  taken.add(plan.failed_indexes);
  for (const kube::ObjectPtr& pod : plan.pods) {
    const auto index = plan.index_of(*pod);
    const bool running =
        kube::is_pod_active(*pod) || (plan.replaces_only_ended() && !kube::is_pod_finished(*pod));
    if (index && running) taken.add(*index);
  }
  std::vector<std::int64_t> indexes = taken.missing(plan.completions(), count);
  std::erase_if(indexes, [&](std::int64_t index) {
    const auto failed = plan.unreplaced.find(index);
    if (failed == plan.unreplaced.end()) return false;
    const json::Value& pod = *failed->second;
    const Duration left = backoff_left(
        annotated(pod, failures_key) + annotated(pod, ignored_key) + 1, finished_at(pod), plan.now);
    if (left > Duration::zero()) plan.decision.look_again_in(left);
    return left > Duration::zero();
  });
  return indexes;
}

void add_index_variable(json::Value& pod) {
  constexpr std::string_view name = "JOB_COMPLETION_INDEX";
  for (std::string_view list : {"initContainers", "containers"}) {
    json::Value* all = json::find(pod, "spec", list);
    if (!all || !all->is_array()) continue;
    for (json::Value& container : all->get_array()) {
      json::Array& variables = json::ensure_array(container, {"env"});
      if (std::ranges::any_of(variables, [&](const json::Value& each) {
            return json::get_string(each, "name") == name;
          }))
        continue;
      json::Value variable = json::Object{{"name", name}};
      json::set(variable, {"valueFrom", "fieldRef", "fieldPath"},
                json::Value(std::format("metadata.labels['{}']", index_key)));
      variables.push_back(std::move(variable));
    }
  }
}

/// The new pod of an index goes on counting where the failed one stopped.
void add_failures(const Plan& plan, json::Value& pod, std::int64_t index) {
  std::int64_t failures = 0;
  std::int64_t ignored = 0;
  if (const auto failed = plan.unreplaced.find(index); failed != plan.unreplaced.end()) {
    const bool counts = judge(plan.job, *failed->second).counts;
    failures = annotated(*failed->second, failures_key) + counts;
    ignored = annotated(*failed->second, ignored_key) + !counts;
  }
  kube::set_annotation(pod, failures_key, std::to_string(failures));
  if (ignored > 0) kube::set_annotation(pod, ignored_key, std::to_string(ignored));
}

json::Value make_pod(const Plan& plan, std::optional<std::int64_t> index, std::uint64_t& slot) {
  constexpr std::size_t base_max = 63 - 6;  // a dash and five characters follow
  std::string base(kube::name_of(plan.job));
  std::string seed(kube::uid_of(plan.job));
  if (index) {
    const std::string suffix = std::format("-{}", *index);
    base = base.substr(0, base_max - suffix.size()) + suffix;
    seed += suffix;
    slot = 0;
  }
  const std::string name = free_name(base, seed, slot, plan.view.pod_taken);
  json::Value pod = pod_from_template(kube::resources::jobs, plan.job,
                                      json::find(plan.job, "spec", "template"), name);
  kube::add_finalizer(pod, tracking_finalizer);
  if (!index) return pod;
  kube::set_annotation(pod, index_key, std::to_string(*index));
  kube::set_label(pod, index_key, std::to_string(*index));
  json::set(pod, {"spec", "hostname"},
            json::Value(std::format("{}-{}", kube::name_of(plan.job), *index)));
  add_index_variable(pod);
  if (plan.by_index()) add_failures(plan, pod, *index);
  return pod;
}

/// Up to `count` pods; of an indexed job, for these `indexes`. Returns how many.
std::int64_t create_pods(Plan& plan, std::int64_t count, const std::vector<std::int64_t>& indexes) {
  constexpr const kube::Resource& resource = kube::resources::jobs;
  const kube::LabelSelector selector = selector_of(resource, plan.job);
  WriteBudget budget;
  std::uint64_t slot = 0;
  std::int64_t made = 0;
  for (; made < count && !budget.is_spent(); ++made) {
    const auto index =
        plan.indexed() ? std::optional(indexes[static_cast<std::size_t>(made)]) : std::nullopt;
    json::Value pod = make_pod(plan, index, slot);
    if (index && !selector.matches(kube::labels_of(pod))) {
      plan.decision.notes.push_back(unselected_note(resource, plan.job, kube::resources::pods));
      break;
    }
    if (made == 0) plan.pod_writes.push_back(check_owner(resource, plan.job));
    budget.add(plan.pod_writes, create_pod(resource, plan.job, std::move(pod)));
  }
  return made;
}

/// Pods without an index of this job, and all but one of each index.
std::vector<kube::ObjectPtr> superfluous(const Plan& plan, std::vector<kube::ObjectPtr>& left) {
  std::vector<kube::ObjectPtr> wrong;
  std::map<std::int64_t, std::vector<kube::ObjectPtr>> by_index;
  for (const kube::ObjectPtr& pod : plan.active) {
    const auto index = plan.index_of(*pod);
    (index ? by_index[*index] : wrong).push_back(pod);
  }
  for (auto& [index, pods] : by_index) {
    const std::vector<kube::ObjectPtr> some = pods_to_delete(pods, {}, pods.size() - 1, plan.now);
    for (const kube::ObjectPtr& pod : pods)
      (std::ranges::find(some, pod) == some.end() ? left : wrong).push_back(pod);
  }
  return wrong;
}

std::int64_t wanted_active(const Plan& plan) {
  const std::int64_t parallelism =
      std::max<std::int64_t>(0, plan.number("parallelism").value_or(1));
  if (plan.suspended()) return 0;
  if (!plan.number("completions"))
    return plan.succeeded > 0 ? std::ssize(plan.active) : parallelism;
  return std::clamp<std::int64_t>(plan.completions() - plan.succeeded, 0, parallelism);
}

}  // namespace

Write release(const json::Value& pod) {
  json::Value body = json::Object();
  json::set(body, {"metadata", "$deleteFromPrimitiveList/finalizers"},
            json::Array{json::Value(tracking_finalizer)});
  Write write = patch(kube::resources::pods, pod, std::move(body));
  write.parallel = true;
  return write;
}

void drop(Plan& plan, const json::Value& pod) {
  Write write = release(pod);
  write.parallel = false;  // before the pod is deleted
  if (kube::has_finalizer(pod, tracking_finalizer)) plan.pod_writes.push_back(std::move(write));
  plan.pod_writes.push_back(delete_pod(kube::resources::jobs, plan.job, pod));
}

std::int64_t manage(Plan& plan) {
  const std::int64_t active = std::ssize(plan.active);
  const std::int64_t wanted = wanted_active(plan);
  std::vector<kube::ObjectPtr> left;
  std::vector<kube::ObjectPtr> leaving;
  if (plan.indexed()) {
    leaving = superfluous(plan, left);
  } else {
    left = plan.active;
  }
  if (const std::int64_t more = active - wanted - std::ssize(leaving); more > 0) {
    std::ranges::copy(pods_to_delete(std::move(left), {}, static_cast<std::size_t>(more), plan.now),
                      std::back_inserter(leaving));
  }
  if (!leaving.empty()) {
    leaving.resize(std::min(leaving.size(), static_cast<std::size_t>(burst_max)));
    for (const kube::ObjectPtr& pod : leaving) {
      drop(plan, *pod);
      plan.ready -= kube::is_pod_ready(*pod);
      ++plan.terminating;
    }
    return active - std::ssize(leaving);
  }
  std::int64_t missing =
      std::min(wanted - active - (plan.replaces_only_ended() ? plan.terminating : 0), burst_max);
  if (missing <= 0) return active;
  if (const Duration left_over = backoff_of_job(plan);
      !plan.by_index() && left_over > Duration::zero()) {
    plan.decision.look_again_in(left_over);
    return active;
  }
  std::vector<std::int64_t> indexes;
  if (plan.indexed()) {
    indexes = ready_indexes(plan, missing);
    missing = std::ssize(indexes);
  }
  return active + create_pods(plan, missing, indexes);
}

}  // namespace tripod::controllers::jobs
