#include "firmware/controllers/workloads/jobs/cron_job.h"

#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/workloads/jobs/job.h"
#include "firmware/kube/values/cron.h"
#include "firmware/kube/values/seconds.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view scheduled_annotation = "batch.kubernetes.io/cronjob-scheduled-timestamp";
constexpr const kube::Resource& resource = kube::resources::cron_jobs;

struct Plan {
  const json::Value& owner;
  const std::vector<kube::ObjectPtr>& jobs;
  WallTime now;
  json::Value object;  // as it becomes
  std::vector<Write> writes{};
  Decision decision{};

  void tell(kube::EventType type, std::string reason, std::string message) {
    decision.notes.push_back(note(resource, owner, type, std::move(reason), std::move(message)));
  }
  void warn(std::string reason, std::string message) {
    tell(kube::EventType::warning, std::move(reason), std::move(message));
  }
  json::Array& active() { return json::ensure_array(object, {"status", "active"}); }
  /// Moves a time of status forward.
  void raise(std::string_view field, std::optional<WallTime> to) {
    const auto known = kube::time_at(object, {"status", field});
    if (to && (!known || *known < *to))
      json::set(object, {"status", field}, json::Value(to_rfc3339(*to)));
  }
};

json::Value reference_to(const json::Value& job) {
  return json::Object{{"kind", "Job"},
                      {"apiVersion", "batch/v1"},
                      {"namespace", kube::namespace_of(job)},
                      {"name", kube::name_of(job)},
                      {"uid", kube::uid_of(job)},
                      {"resourceVersion", kube::resource_version_of(job)}};
}

/// Status follows the jobs: which are active, when the last one started and succeeded.
void follow_jobs(Plan& plan) {
  std::set<std::string_view> present;
  std::set<std::string_view> ended;
  std::set<std::string, std::less<>> known;
  json::Array active = std::exchange(plan.active(), {});
  for (const json::Value& each : active) known.emplace(json::get_string(each, "uid"));
  for (const kube::ObjectPtr& job : plan.jobs) {
    const std::string_view uid = kube::uid_of(*job);
    const std::string_view result = job_result(*job);
    present.insert(uid);
    plan.raise("lastScheduleTime",
               kube::time_at(*job, {"metadata", "annotations", scheduled_annotation}));
    const bool listed = known.contains(uid);
    if (result.empty() && !listed && !kube::annotation(*job, scheduled_annotation).empty()) {
      active.push_back(reference_to(*job));
    } else if (result.empty() && !listed) {
      plan.warn("UnexpectedJob", std::format("Saw a job that the controller did not create or "
                                             "forgot: {}",
                                             kube::name_of(*job)));
    } else if (!result.empty() && listed) {
      ended.insert(uid);
      plan.tell(kube::EventType::normal, "SawCompletedJob",
                std::format("Saw completed job: {}, condition: {}", kube::name_of(*job), result));
    }
    if (result == "Complete")
      plan.raise("lastSuccessfulTime", kube::time_at(*job, {"status", "completionTime"}));
  }
  for (json::Value& each : active) {
    const std::string_view uid = json::get_string(each, "uid");
    if (!present.contains(uid)) {
      plan.tell(kube::EventType::normal, "MissingJob",
                std::format("Active job went missing: {}", json::get_string(each, "name")));
    } else if (!ended.contains(uid)) {
      plan.active().push_back(std::move(each));
    }
  }
}

void delete_job(Plan& plan, const json::Value& job) {
  if (kube::is_deleting(job)) return;
  Write write = remove(kube::resources::jobs, job);
  write.options.propagation_policy = "Background";
  write.on_success = note(resource, plan.owner, kube::EventType::normal, "SuccessfulDelete",
                          std::format("Deleted job {}", kube::name_of(job)));
  write.on_failure =
      note(resource, plan.owner, kube::EventType::warning, "FailedDelete", "Deleted job: ");
  plan.writes.push_back(std::move(write));
}

void remove_oldest(Plan& plan, std::string_view result, std::string_view limit_field) {
  const auto limit = json::get_int(plan.owner, "spec", limit_field);
  std::vector<kube::ObjectPtr> ended;
  for (const kube::ObjectPtr& job : plan.jobs) {
    if (job_result(*job) == result) ended.push_back(job);
  }
  std::ranges::stable_sort(ended, {}, [](const kube::ObjectPtr& job) {
    return std::pair(kube::time_at(*job, {"status", "startTime"}).value_or(WallTime::max()),
                     kube::name_of(*job));
  });
  const std::int64_t kept = std::max<std::int64_t>(0, limit.value_or(std::ssize(ended)));
  for (std::int64_t i = 0; i < std::ssize(ended) - kept; ++i)
    delete_job(plan, *ended[static_cast<std::size_t>(i)]);
}

/// The last time that is due and that no job was started for.
std::optional<WallTime> due_time(Plan& plan, const kube::CronSchedule& schedule,
                                 const kube::TimeZone* zone) {
  constexpr int many = 100;
  const auto last = kube::time_at(plan.object, {"status", "lastScheduleTime"});
  WallTime from = last ? *last : kube::created_at(plan.owner).value_or(plan.now);
  if (const auto deadline = json::get_int(plan.owner, "spec", "startingDeadlineSeconds"))
    from = std::max(from, kube::subtract_seconds(plan.now, *deadline));
  const auto due = kube::last_time(schedule, from, plan.now, zone);
  if (!due) return due;
  int missed = 0;
  for (std::optional<WallTime> at = from; at && *at < *due && missed <= many; ++missed)
    at = kube::next_time(schedule, *at, zone);
  if (missed > many) {
    plan.warn("TooManyMissedTimes",
              "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or "
              "check clock skew");
  }
  return due;
}

/// As Go prints it with the offset of the zone: "2026-03-01T08:00:00+01:00".
std::string local_time(WallTime time, const kube::TimeZone* zone) {
  if (!zone) return to_rfc3339(time);
  const std::chrono::seconds offset = zone->offset_at(time);
  std::string text = to_rfc3339(time + offset);
  if (offset.count() == 0) return text;
  text.pop_back();
  const std::int64_t minutes = std::abs(offset.count()) / 60;
  return text +
         std::format("{}{:02}:{:02}", offset.count() < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

void start_job(Plan& plan, const std::string& name, WallTime due, const kube::TimeZone* zone) {
  json::Value job = json::Object();
  json::set(job, {"metadata", "name"}, json::Value(name));
  json::set(job, {"metadata", "namespace"}, json::Value(kube::namespace_of(plan.owner)));
  for (std::string_view field : {"labels", "annotations"}) {
    const json::Value* value = json::find(plan.owner, "spec", "jobTemplate", "metadata", field);
    if (value && value->is_object()) json::set(job, {"metadata", field}, *value);
  }
  kube::set_annotation(job, scheduled_annotation, local_time(due, zone));
  json::ensure_array(job, {"metadata", "ownerReferences"})
      .push_back(controller_reference(resource, plan.owner));
  if (const json::Value* spec = json::find(plan.owner, "spec", "jobTemplate", "spec"))
    json::set(job, {"spec"}, *spec);
  plan.writes.push_back(check_owner(resource, plan.owner));
  Write write = create(kube::resources::jobs, std::move(job));
  write.on_success = note(resource, plan.owner, kube::EventType::normal, "SuccessfulCreate",
                          std::format("Created job {}", name));
  write.on_failure =
      note(resource, plan.owner, kube::EventType::warning, "FailedCreate", "Error creating job: ");
  plan.writes.push_back(std::move(write));
}

/// Starts the job that is due, unless it is too late for it or another one is in its way.
void start_due(Plan& plan, const kube::CronSchedule& schedule, const kube::TimeZone* zone) {
  if (const auto next = kube::next_time(schedule, plan.now, zone))
    plan.decision.look_again_in(time_until(*next, plan.now) + std::chrono::milliseconds(100));
  const auto due = due_time(plan, schedule, zone);
  if (!due) return;
  const auto minute = std::chrono::floor<std::chrono::minutes>(due->time_since_epoch()).count();
  const std::string name = std::format("{}-{}", kube::name_of(plan.owner), minute);
  const bool started = std::ranges::any_of(
      plan.jobs, [&](const kube::ObjectPtr& job) { return kube::name_of(*job) == name; });
  if (started) return;
  const std::string_view policy = json::get_string(plan.owner, "spec", "concurrencyPolicy");
  if (policy == "Forbid" && !plan.active().empty()) {
    plan.tell(kube::EventType::normal, "JobAlreadyActive",
              "Not starting job because prior execution is running and concurrency policy is "
              "Forbid");
    return;
  }
  for (const kube::ObjectPtr& job : plan.jobs) {
    if (policy == "Replace" && job_result(*job).empty()) delete_job(plan, *job);
  }
  start_job(plan, name, *due, zone);
}

void start_jobs(Plan& plan) {
  if (kube::is_deleting(plan.owner) || json::get_bool(plan.owner, "spec", "suspend")) return;
  const std::string_view zone_name = json::get_string(plan.owner, "spec", "timeZone");
  const auto zone = zone_name.empty() ? std::nullopt : kube::TimeZone::find(zone_name);
  if (!zone_name.empty() && !zone) {
    return plan.warn("UnknownTimeZone", std::format("invalid timeZone: {}: unknown time zone {}",
                                                    kube::go_quote(zone_name), zone_name));
  }
  const std::string_view text = json::get_string(plan.owner, "spec", "schedule");
  const auto schedule = kube::parse_cron(text);
  if (!schedule) {
    return plan.warn("UnparseableSchedule",
                     std::format("unparseable schedule: {} : {}", kube::go_quote(text),
                                 schedule.error().message));
  }
  start_due(plan, *schedule, zone ? &*zone : nullptr);
}

}  // namespace

Decision reconcile_cron_job(const json::Value& owner, const std::vector<kube::ObjectPtr>& jobs,
                            WallTime now) {
  Plan plan{.owner = owner, .jobs = jobs, .now = now, .object = owner};
  follow_jobs(plan);
  remove_oldest(plan, "Complete", "successfulJobsHistoryLimit");
  remove_oldest(plan, "Failed", "failedJobsHistoryLimit");
  start_jobs(plan);
  if (plan.active().empty()) json::erase(plan.object, {"status", "active"});
  if (!json::equal_semantic(json::find(owner, "status"), json::find(plan.object, "status")))
    plan.decision.writes.push_back(update_status(resource, std::move(plan.object)));
  std::ranges::move(plan.writes, std::back_inserter(plan.decision.writes));
  return std::move(plan.decision);
}

CronJobController::CronJobController(Hub& hub)
    : Controller(hub, "cronjob", "cronjob-controller"),
      owners_(hub.informer(resource).store()),
      jobs_(hub.informer(kube::resources::jobs).store()) {
  follow(owners_, jobs_, resource, queue());
}

Decision CronJobController::reconcile(const std::string& key, WallTime now) {
  const kube::ObjectPtr owner = owners_.get(key);
  if (!owner) return {};
  const auto without_spec = [](const kube::ObjectPtr& job) {
    return without_field(*job, {"spec"});
  };
  return reconcile_cron_job(*owner, controlled_by(jobs_, *owner, without_spec), now);
}

}  // namespace tripod::controllers
