#include "firmware/controllers/workloads/jobs/job.h"

#include "firmware/controllers/shell/numbers.h"
#include "firmware/controllers/workloads/jobs/plan.h"
#include "firmware/kube/values/seconds.h"

namespace tripod::controllers {
namespace jobs {
namespace {

constexpr std::size_t uncounted_max = 500;

void tell(Plan& plan, kube::EventType type, std::string_view reason, std::string message) {
  plan.decision.notes.push_back(
      note(kube::resources::jobs, plan.job, type, std::string(reason), std::move(message)));
}

/// Adds or changes a condition. "False" is not worth saying when nothing was said before. True if
/// anything changed.
bool ensure_condition(Plan& plan, std::string_view type, std::string_view status,
                      std::string_view reason, std::string_view message) {
  const json::Value* known = kube::condition(plan.object, type);
  if (!known && status != "True") return false;
  if (known && json::get_string(*known, "status") == status &&
      json::get_string(*known, "reason") == reason &&
      json::get_string(*known, "message") == message)
    return false;
  kube::set_condition(plan.object,
                      {.type = type, .status = status, .reason = reason, .message = message},
                      plan.now);
  for (json::Value& each : json::ensure_array(plan.object, {"status", "conditions"})) {
    if (json::get_string(each, "type") == type)
      each.as_object()["lastProbeTime"] = to_rfc3339(plan.now);
  }
  return true;
}

/// The pods that may lose their finalizer, because they are counted with the next status.
std::vector<kube::ObjectPtr> countable(const Plan& plan) {
  std::vector<kube::ObjectPtr> pods;
  for (const kube::ObjectPtr& pod : plan.pods) {
    if (!kube::has_finalizer(*pod, tracking_finalizer)) continue;
    const auto index = plan.index_of(*pod);
    const auto waiting = index ? plan.unreplaced.find(*index) : plan.unreplaced.end();
    const bool stays = waiting != plan.unreplaced.end() && waiting->second == pod;
    const bool over = kube::is_deleting(plan.job) || (plan.ending && !kube::is_pod_active(*pod)) ||
                      json::get_string(*pod, "status", "phase") == "Succeeded";
    if (over || (plan.is_failed(*pod) && !stays)) pods.push_back(pod);
    if (pods.size() == uncounted_max) break;
  }
  return pods;
}

/// Pods that have lost their finalizer move from the list to the number.
void settle(Plan& plan, std::string_view list) {
  std::set<std::string_view> held;
  for (const kube::ObjectPtr& pod : plan.pods) {
    if (kube::has_finalizer(*pod, tracking_finalizer)) held.insert(kube::uid_of(*pod));
  }
  json::Array& uids = json::ensure_array(plan.object, {"status", "uncountedTerminatedPods", list});
  json::Array left;
  for (const json::Value& uid : uids) {
    if (held.contains(json::as_string(uid))) left.push_back(uid);
  }
  const auto counted = static_cast<std::int64_t>(uids.size() - left.size());
  uids = std::move(left);
  json::Object& status = json::ensure_object(plan.object, {"status"});
  set_count(status, list, json::get_int(plan.job, "status", list).value_or(0) + counted);
}

/// Writes down who is being counted.
void enlist(Plan& plan, const json::Value& pod) {
  const bool succeeded = json::get_string(pod, "status", "phase") == "Succeeded";
  if (succeeded && plan.indexed()) return;  // its index is enough
  const bool fails = plan.is_failed(pod) || (plan.ending && !plan.ending->success);
  if (!succeeded && !fails) return;
  if (plan.indexed() && !plan.index_of(pod)) return;
  if (!succeeded && !judge(plan.job, pod).counts) return;
  const auto uids = [&plan](std::string_view list) -> json::Array& {
    return json::ensure_array(plan.object, {"status", "uncountedTerminatedPods", list});
  };
  // One that failed by being deleted may still succeed; the first word stands.
  const json::Value uid(kube::uid_of(pod));
  if (!std::ranges::contains(uids("succeeded"), uid) && !std::ranges::contains(uids("failed"), uid))
    uids(succeeded ? "succeeded" : "failed").push_back(uid);
}

/// How it ends is written down before the last pods are let go, and that it has ended after.
void write_ending(Plan& plan, bool all_counted) {
  if (!plan.ending) return;
  const Ending& ending = *plan.ending;
  ensure_condition(plan, ending.success ? "SuccessCriteriaMet" : "FailureTarget", "True",
                   ending.reason, ending.message);
  if (!all_counted) return;
  // It may have been suspended all its life, or begun by a board whose clock was ahead.
  const WallTime start = kube::time_at(plan.object, {"status", "startTime"}).value_or(plan.now);
  json::set(plan.object, {"status", "startTime"}, json::Value(to_rfc3339(start)));
  ensure_condition(plan, ending.success ? "Complete" : "Failed", "True", ending.reason,
                   ending.message);
  if (!ending.success) return tell(plan, kube::EventType::warning, ending.reason, ending.message);
  json::set(plan.object, {"status", "completionTime"},
            json::Value(to_rfc3339(std::max(start, plan.now))));
  if (plan.number("completions") && plan.succeeded > plan.completions()) {
    tell(plan, kube::EventType::warning, "TooManySucceededPods",
         "Too many succeeded pods running after completion count reached");
  }
  tell(plan, kube::EventType::normal, "Completed", "Job completed");
}

void write_suspension(Plan& plan) {
  if (plan.suspended()) {
    if (ensure_condition(plan, "Suspended", "True", "JobSuspended", "Job suspended"))
      tell(plan, kube::EventType::normal, "Suspended", "Job suspended");
  } else if (ensure_condition(plan, "Suspended", "False", "JobResumed", "Job resumed")) {
    tell(plan, kube::EventType::normal, "Resumed", "Job resumed");
    json::set(plan.object, {"status", "startTime"}, json::Value(to_rfc3339(plan.now)));
  }
}

void write_counts(Plan& plan, std::int64_t active) {
  json::Object& status = json::ensure_object(plan.object, {"status"});
  set_count(status, "active", active);
  status["ready"] = plan.ready;
  status["terminating"] = plan.terminating;
  if (!plan.indexed()) return;
  set_count(status, "succeeded", plan.done.count());
  if (plan.done.count() > 0) status["completedIndexes"] = plan.done.to_string();
  if (plan.by_index()) status["failedIndexes"] = plan.failed_indexes.to_string();
}

/// Status first when pods wait to be counted, or when making pods failed the last time; else the
/// pods, so that one status tells of them.
void write_all(Plan& plan, const std::vector<kube::ObjectPtr>& counted) {
  for (std::string_view list : {"succeeded", "failed"}) {
    const json::Path path{"status", "uncountedTerminatedPods", list};
    if (json::find(plan.object, path)->get_array().empty()) json::erase(plan.object, path);
  }
  std::vector<Write>& writes = plan.decision.writes;
  const bool status_first = !counted.empty() || plan.ending || plan.view.failed_before;
  if (!status_first) std::ranges::move(plan.pod_writes, std::back_inserter(writes));
  const bool same =
      json::equal_semantic(json::find(plan.job, "status"), json::find(plan.object, "status"));
  if (!same) writes.push_back(update_status(kube::resources::jobs, std::move(plan.object)));
  for (const kube::ObjectPtr& pod : counted) writes.push_back(release(*pod));
  if (status_first) std::ranges::move(plan.pod_writes, std::back_inserter(writes));
}

void decide(Plan& plan) {
  count_pods(plan);
  // The deadline of a resumed Job counts from now.
  const bool resumes = kube::condition_status(plan.job, "Suspended") == "True";
  if ((!kube::time_at(plan.job, {"status", "startTime"}) || resumes) && !plan.suspended())
    json::set(plan.object, {"status", "startTime"}, json::Value(to_rfc3339(plan.now)));
  decide_ending(plan);
  settle(plan, "succeeded");
  settle(plan, "failed");
  const std::vector<kube::ObjectPtr> counted = countable(plan);
  for (const kube::ObjectPtr& pod : counted) enlist(plan, *pod);
  std::int64_t active = std::ssize(plan.active);
  if (plan.ending) {
    const bool all_counted =
        counted.empty() && active == 0 && plan.terminating == 0 &&
        json::get_array(plan.object, "status", "uncountedTerminatedPods", "succeeded")->empty() &&
        json::get_array(plan.object, "status", "uncountedTerminatedPods", "failed")->empty();
    write_ending(plan, all_counted);
    const std::int64_t leaving = std::min(active, burst_max);
    for (const kube::ObjectPtr& pod :
         std::span(plan.active).first(static_cast<std::size_t>(leaving))) {
      plan.pod_writes.push_back(delete_pod(kube::resources::jobs, plan.job, *pod));
      plan.ready -= kube::is_pod_ready(*pod);
    }
    plan.terminating += leaving;
    active -= leaving;
  } else if (!kube::is_deleting(plan.job)) {
    // Those who have ended are counted first: their successors follow with the next look.
    if (counted.empty()) {
      active = manage(plan);
      write_suspension(plan);
    }
  }
  write_counts(plan, active);
  write_all(plan, counted);
}

/// spec.ttlSecondsAfterFinished: upstream's ttl-after-finished controller.
Decision remove_in_time(const json::Value& job, WallTime now) {
  Decision decision;
  const auto ttl = json::get_int(job, "spec", "ttlSecondsAfterFinished");
  const json::Value* end = kube::condition(job, job_result(job));
  const auto ended = end ? kube::time_at(*end, {"lastTransitionTime"}) : std::nullopt;
  if (!ttl || !ended || kube::is_deleting(job)) return decision;
  const Duration left = time_until(kube::add_seconds(*ended, *ttl), now);
  if (left > Duration::zero()) {
    decision.look_again_in(left);
    return decision;
  }
  Write write = remove(kube::resources::jobs, job);
  write.options.propagation_policy = "Foreground";
  write.options.resource_version = kube::resource_version_of(job);
  decision.writes.push_back(std::move(write));
  return decision;
}

}  // namespace
}  // namespace jobs

std::string_view job_result(const json::Value& job) {
  for (std::string_view type : {"Complete", "Failed"}) {
    if (kube::condition_status(job, type) == "True") return type;
  }
  return {};
}

Decision reconcile_job(const JobView& view, WallTime now) {
  constexpr const kube::Resource& resource = kube::resources::jobs;
  const json::Value& job = *view.owner;
  const std::string_view manager = json::get_string(job, "spec", "managedBy");
  if (!job_result(job).empty()) return jobs::remove_in_time(job, now);
  if (!manager.empty() && manager != "kubernetes.io/job-controller") return {};
  const kube::LabelSelector selector = selector_of(resource, job);
  if (!selects_template(selector, job)) return {};
  Claim pods = claim(resource, job, selector, kube::resources::pods, view.pods);
  if (!pods.writes.empty()) {
    Decision decision;
    decision.writes = std::move(pods.writes);
    return decision;
  }
  jobs::Plan plan{.view = view, .job = job, .object = job, .now = now};
  plan.pods = std::move(pods.owned);
  jobs::decide(plan);
  return std::move(plan.decision);
}

// Keys are jobs, "default/pi", and pods that no job counts any more, "pods/default/pi-x7k2p".
namespace {
constexpr std::string_view orphan_prefix = "pods/";
constexpr std::chrono::seconds orphan_delay{1};  // the cache of jobs may be behind that of pods
}  // namespace

JobController::JobController(Hub& hub, const PodNames& names)
    : Controller(hub, "job", "job-controller"),
      owners_(hub.informer(kube::resources::jobs).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      names_(names) {
  follow(owners_, pods_, kube::resources::jobs, queue());
  const auto add_orphan = [this](const json::Value& pod) {
    if (is_orphan(pod))
      queue().add_after(std::string(orphan_prefix) + kube::key_of(pod), orphan_delay);
  };
  pods_.add_handler([add_orphan](const kube::Change& change) {
    if (change.now) add_orphan(*change.now);
  });
  owners_.add_handler([this, add_orphan](const kube::Change& change) {
    if (change.now) return;
    for (const kube::ObjectPtr& pod : pods_.by_index("owner", kube::uid_of(*change.before)))
      add_orphan(*pod);
  });
}

bool JobController::is_orphan(const json::Value& pod) const {
  if (!kube::has_finalizer(pod, jobs::tracking_finalizer)) return false;
  const auto owner = kube::controller_of(pod);
  if (!owner) return true;
  if (owner->kind != "Job") return false;
  const kube::ObjectPtr job = owners_.get(kube::make_key(kube::namespace_of(pod), owner->name));
  return !job || kube::uid_of(*job) != owner->uid || !job_result(*job).empty();
}

Decision JobController::reconcile(const std::string& key, WallTime now) {
  if (key.starts_with(orphan_prefix) && std::ranges::count(key, '/') == 2) {
    const kube::ObjectPtr pod = pods_.get(std::string_view(key).substr(orphan_prefix.size()));
    Decision decision;
    if (pod && is_orphan(*pod)) decision.writes.push_back(jobs::release(*pod));
    return decision;
  }
  const kube::ObjectPtr owner = owners_.get(key);
  if (!owner) return {};
  return reconcile_job({.owner = owner,
                        .pods = claim_candidates(pods_, kube::resources::jobs, *owner),
                        .pod_taken = names_.in_namespace(kube::namespace_of(*owner)),
                        .failed_before = failure(key) != nullptr},
                       now);
}

}  // namespace tripod::controllers
