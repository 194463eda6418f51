#include "firmware/health/apps/workload_scan.h"

#include <format>

#include "firmware/health/apps/app_id.h"
#include "firmware/kube/object.h"
#include "firmware/kube/values/cron.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::health {
namespace {

using protocol::AppTrouble;
namespace kinds = kube::resources;

constexpr kube::Resource scanned_resources[] = {
    kinds::nodes,     kinds::deployments, kinds::stateful_sets, kinds::daemon_sets,
    kinds::cron_jobs, kinds::jobs,        kinds::pods};

constexpr int start_patience_factor = 5;  // a large image takes minutes to pull
constexpr std::size_t cause_bytes_max = 300;
/// Without fencing, a pod is replaced after five minutes.
constexpr Duration failover_time_max = std::chrono::minutes(10);
/// An application may notice a board's death before the Node's status says so.
constexpr Duration detection_time_max = std::chrono::minutes(1);
constexpr Duration clock_tolerance = std::chrono::seconds(1);

bool is_muted(const json::Value& object) {
  return kube::annotation(object, protocol::mute_annotation) == "true";
}

bool has_no_node(AppTrouble trouble) {
  return trouble == AppTrouble::no_pod || trouble == AppTrouble::pending;
}

std::optional<WallTime> transition_of(const json::Value& object, std::string_view type) {
  const json::Value* condition = kube::condition(object, type);
  return condition != nullptr ? kube::time_at(*condition, {"lastTransitionTime"}) : std::nullopt;
}

std::string message_if(const json::Value& object, std::string_view type) {
  if (kube::condition_status(object, type) != "True") return {};
  const json::Value& condition = *kube::condition(object, type);
  const std::string_view message = json::get_string(condition, "message");
  return std::string(message.empty() ? json::get_string(condition, "reason") : message);
}

/// Whether that many runs have been due after that time.
bool were_runs_due(const json::Value& cron_job, int count, WallTime after) {
  const auto schedule = kube::parse_cron(json::get_string(cron_job, "spec", "schedule"));
  const auto zone = kube::TimeZone::find(json::get_string(cron_job, "spec", "timeZone"));
  if (!schedule) return false;
  std::optional<WallTime> due = after;
  for (int run = 0; run < count && due; ++run)
    due = kube::next_time(*schedule, *due, zone ? &*zone : nullptr);
  return due && kube::time_at(cron_job, {"status", "lastScheduleTime"}) >= due;
}

}  // namespace

std::span<const kube::Resource> WorkloadScan::resources() {
  return scanned_resources;
}

WorkloadScan::WorkloadScan(WallTime now, Duration patience, TroubleHistory history)
    : now_(now), patience_(patience), history_(std::move(history)) {}

std::string WorkloadScan::add(const kube::Resource& resource, const json::Value& object) {
  if (resource == kinds::pods) return add_pod(object);
  if (resource == kinds::jobs) return add_job(object);
  if (resource != kinds::nodes) return add_workload(resource, object);
  add_node(object);
  return {};
}

void WorkloadScan::add_node(const json::Value& object) {
  const Node node{kube::condition_status(object, "Ready") == "True",
                  transition_of(object, "Ready").value_or(WallTime())};
  nodes_[std::string(kube::name_of(object))] = node;
  is_draining_ |= json::get_bool(object, "spec", "unschedulable") &&
                  (node.is_ready || now_ - node.since < failover_time_max);
  if (node.is_ready) last_node_return_ = std::max(last_node_return_, node.since);
}

std::string WorkloadScan::add_workload(const kube::Resource& resource, const json::Value& object) {
  const std::string id = app_id(object, resource.kind, kube::name_of(object));
  App& app = apps_[id];
  app.is_muted = is_muted(object);
  app.created = kube::created_at(object).value_or(WallTime());
  app.refusal = message_if(object, "ReplicaFailure");
  if (resource == kinds::cron_jobs) {
    add_cron_job(app, id, object);
  } else if (!kube::is_deleting(object)) {
    app.wanted = resource == kinds::daemon_sets
                     ? json::get_int(object, "status", "desiredNumberScheduled").value_or(0)
                     : json::get_int(object, "spec", "replicas").value_or(1);
  }
  return id;
}

void WorkloadScan::add_cron_job(App& app, const std::string& id, const json::Value& object) {
  app.is_suspended = json::get_bool(object, "spec", "suspend") || kube::is_deleting(object);
  app.last_success = kube::time_at(object, {"status", "lastSuccessfulTime"}).value_or(app.created);
  // A run that is under way may yet succeed.
  const bool is_idle = json::items_of(object, "status", "active").empty();
  app.has_missed_two_runs =
      !app.is_suspended && were_runs_due(object, is_idle ? 2 : 3, app.last_success);
  if (!app.has_missed_two_runs) return;
  // The failed Jobs may have been deleted.
  const TroubleRecord* before = earlier(id);
  if (before != nullptr && before->trouble == AppTrouble::runs_fail) {
    note(app, {AppTrouble::runs_fail, before->cause}, {}, now_);
  } else if (is_idle &&
             json::get_int(object, "spec", "jobTemplate", "spec", "ttlSecondsAfterFinished") != 0) {
    // With that limit, a Job may be gone before its success is noted.
    note(app, {AppTrouble::runs_fail}, {}, now_);
  }
}

std::string WorkloadScan::add_job(const json::Value& object) {
  const auto owner = kube::controller_of(object);
  const bool is_scheduled = owner && owner->kind == kinds::cron_jobs.kind &&
                            apps_.contains(app_id(object, owner->kind, owner->name));
  const std::string id = is_scheduled ? app_id(object, owner->kind, owner->name)
                                      : app_id(object, kinds::jobs.kind, kube::name_of(object));
  jobs_[std::string(kube::uid_of(object))] = {id, is_scheduled};
  App& app = apps_[id];
  if (!is_scheduled) app.is_muted = is_muted(object);
  if (app.has_missed_two_runs && kube::condition_status(object, "Failed") == "True" &&
      transition_of(object, "Failed") > app.last_success) {
    app.worst.reset();
    note(app, {AppTrouble::runs_fail, message_if(object, "Failed")}, {}, now_);
  }
  return id;
}

std::string WorkloadScan::add_pod(const json::Value& pod) {
  if (kube::is_pod_finished(pod)) return {};
  const auto owner = kube::controller_of(pod);
  if (const auto job = jobs_.find(owner ? owner->uid : ""); job != jobs_.end()) {
    add_batch_pod(apps_.at(job->second.app), pod, job->second.is_scheduled);
    return job->second.app;
  }
  const std::string id = app_of_pod(pod);
  const auto [entry, is_new] = apps_.try_emplace(id);
  App& app = entry->second;
  app.counts_pods |= is_new;
  app.is_muted |= is_muted(pod);
  if (is_new) app.created = kube::created_at(pod).value_or(WallTime());
  if (const auto policy = json::get_string(pod, "spec", "restartPolicy");
      policy == "Never" || policy == "OnFailure") {
    add_batch_pod(app, pod, false);
  } else {
    add_serving_pod(app, id, pod);
  }
  return id;
}

void WorkloadScan::add_serving_pod(App& app, const std::string& id, const json::Value& pod) {
  const std::string node_name(json::get_string(pod, "spec", "nodeName"));
  if (app.counts_pods && !kube::is_deleting(pod)) ++app.wanted;
  if (const auto node = nodes_.find(node_name); node != nodes_.end() && !node->second.is_ready) {
    app.lost_node = node_name;
    return note(app, {AppTrouble::node_lost, node_name}, kube::name_of(pod), node->second.since);
  }
  if (kube::is_deleting(pod)) return;
  std::optional<PodTrouble> trouble = trouble_of_pod(pod);
  const TroubleRecord* before = earlier(id);
  if (before != nullptr && before->trouble == AppTrouble::crashing &&
      (!trouble || trouble->trouble <= AppTrouble::not_ready)) {
    auto crash = recent_crash_of_pod(
        pod, std::chrono::time_point_cast<WallTime::duration>(now_ - patience_));
    if (crash && !trouble && !before->is_lasting) {
      app.is_recovering = true;
      note(app, std::move(*crash), kube::name_of(pod), now_);
    } else if (crash) {
      trouble = std::move(crash);
    }
  }
  if (trouble) return note(app, std::move(*trouble), kube::name_of(pod), unready_since(pod));
  ++app.ready;
  const std::string from = node_lost_before(kube::created_at(pod).value_or(now_), clock_tolerance);
  if (!from.empty() && app.created < nodes_.at(from).since) moved_[{id, from}] = node_name;
}

/// Such a pod may fail and be repeated, and that of a single Job may wait for room.
void WorkloadScan::add_batch_pod(App& app, const json::Value& pod, bool is_scheduled) const {
  std::optional<PodTrouble> trouble = trouble_of_pod(pod);
  if (!trouble || kube::is_deleting(pod) || app.is_suspended) return;
  if (trouble->trouble == AppTrouble::cannot_pull || trouble->trouble == AppTrouble::cannot_start ||
      (is_scheduled && trouble->trouble == AppTrouble::pending))
    note(app, std::move(*trouble), kube::name_of(pod), unready_since(pod));
}

void WorkloadScan::note(App& app, PodTrouble trouble, std::string_view pod, WallTime since) {
  if (trouble.trouble >= AppTrouble::pending)
    app.first_trouble = std::min(app.first_trouble, since);
  app.last_trouble = std::max(app.last_trouble, since);
  if (app.worst && app.worst->trouble >= trouble.trouble) return;
  app.worst = std::move(trouble);
  app.pod = pod;
}

/// A pod gets time of its own when its image is pulled, and when its node is back.
WallTime WorkloadScan::unready_since(const json::Value& pod) const {
  WallTime since = transition_of(pod, "Ready").value_or(kube::created_at(pod).value_or(now_));
  for (const json::Value& container : json::items_of(pod, "status", "containerStatuses")) {
    if (json::get_int(container, "restartCount").value_or(0) == 0)
      since = std::max(since,
                       kube::time_at(container, {"state", "running", "startedAt"}).value_or(since));
  }
  const auto node = nodes_.find(json::get_string(pod, "spec", "nodeName"));
  return node == nodes_.end() ? since : std::max(since, node->second.since);
}

std::string WorkloadScan::node_lost_before(WallTime time, Duration tolerance) const {
  const std::pair<const std::string, Node>* latest = nullptr;
  for (const auto& each : nodes_) {
    const Node& node = each.second;
    if (node.is_ready || time < node.since - tolerance || time > node.since + failover_time_max)
      continue;
    if (latest == nullptr || node.since > latest->second.since) latest = &each;
  }
  return latest == nullptr ? "" : latest->first;
}

const TroubleRecord* WorkloadScan::earlier(const std::string& id) const {
  const auto found = history_.find(id);
  return found == history_.end() ? nullptr : &found->second;
}

std::optional<TroubleRecord> WorkloadScan::record_of(const std::string& id, const App& app) const {
  const bool is_down = app.ready == 0 && app.wanted > 0;
  const PodTrouble worst = app.worst.value_or(PodTrouble{AppTrouble::no_pod, app.refusal});
  if (!is_down && worst.trouble < AppTrouble::pending) return std::nullopt;
  TroubleRecord record{.trouble = worst.trouble,
                       .since = is_down ? app.last_trouble : app.first_trouble,
                       .cause = to_utf8(worst.cause.substr(0, cause_bytes_max)),
                       .waits_for_drain = is_draining_ && has_no_node(worst.trouble)};
  if (!app.worst) record.since = now_;
  if (const TroubleRecord* before = earlier(id)) {
    continue_record(record, *before);
  } else if (has_no_node(record.trouble)) {
    // What waited for a lost node has no record, and neither has a new leader.
    record.node_returned = std::min(last_node_return_, now_);
  }
  const bool may_take_long = record.trouble == AppTrouble::starting || record.waits_for_drain;
  const Duration patience = patience_ * (may_take_long ? start_patience_factor : 1);
  const Duration age = now_ - std::max(record.since, record.node_returned);
  record.is_lasting =
      record.trouble == AppTrouble::runs_fail || (!app.is_recovering && age >= patience);
  return record;
}

/// The time starts anew when a pod has started, and when the last drain is over.
void WorkloadScan::continue_record(TroubleRecord& record, const TroubleRecord& before) const {
  if (before.waits_for_drain) {
    record.waits_for_drain = is_draining_ && record.trouble <= AppTrouble::pending;
  } else if (before.is_lasting && before.trouble >= AppTrouble::no_pod) {
    record.waits_for_drain = false;  // it was a problem before the drain
  }
  record.node_returned = before.waits_for_drain && !is_draining_ ? now_ : before.node_returned;
  const bool has_started =
      before.trouble == AppTrouble::starting && record.trouble != AppTrouble::starting;
  if (!has_started) record.since = std::min(record.since, before.since);
}

TroubleHistory WorkloadScan::finish(protocol::AppReport& report) const {
  TroubleHistory history;
  for (const auto& [id, app] : apps_) {
    report.count += app.wanted > 0 ? 1 : 0;
    const std::optional<TroubleRecord> record = record_of(id, app);
    if (!record) continue;
    const bool may_wait_for_node = record->trouble <= AppTrouble::pending;
    std::string lost_node = may_wait_for_node ? app.lost_node : "";
    if (lost_node.empty() && record->trouble != AppTrouble::runs_fail)
      lost_node = node_lost_before(record->since, detection_time_max);
    // What waits for a board starts anew when that is back. What crashes may go on doing so.
    if (lost_node.empty() || !may_wait_for_node) history[id] = *record;
    if (report.troubled.size() == protocol::AppReport::items_max) continue;
    report.troubled.push_back({.id = id,
                               .trouble = record->trouble,
                               .cause = record->cause,
                               .pod = app.pod,
                               .ready = app.ready,
                               .wanted = app.wanted,
                               .is_lasting = record->is_lasting,
                               .is_muted = app.is_muted,
                               .lost_node = std::move(lost_node)});
  }
  for (const auto& [key, to] : moved_) {
    if (report.moved.size() < protocol::AppReport::items_max)
      report.moved.push_back({key.first, key.second, to});
  }
  return history;
}

}  // namespace tripod::health
