// What may be said of a job. Others than the job controller write it, too (spec.managedBy), and
// cron jobs and queues rely on it. Source: KEP-4368, "Job status validation".

#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/validation/parts.h"

namespace tripod::kube::validation {

namespace {

/// Conditions of which the first, when it holds, wants the second so.
struct Pairing {
  std::string_view one, other;
  bool together;
};

constexpr Pairing pairings[] = {
    {"Complete", "Failed", false},           {"Complete", "FailureTarget", false},
    {"Failed", "FailureTarget", true},       {"Complete", "SuccessCriteriaMet", true},
    {"SuccessCriteriaMet", "Failed", false}, {"SuccessCriteriaMet", "FailureTarget", false},
};

bool holds(const json::Value& job, std::string_view type) {
  return condition_status(job, type) == "True";
}

std::int64_t count_of(const json::Value& job, std::string_view key) {
  return json::get_int(job, "status", key).value_or(0);
}

bool is_indexed(const json::Value& job) {
  return json::get_string(job, "spec", "completionMode") == "Indexed";
}

/// Each pod is counted once. How many there are.
std::size_t check_uncounted(const Scope& pods) {
  std::set<std::string_view> seen;
  for (std::string_view list : {"succeeded", "failed"}) {
    pods.each(list, [&seen](const Scope& pod, std::size_t) {
      const std::string_view uid = json::as_string(pod.value);
      if (uid.empty()) return pod.check_own({"must not be empty"});
      if (!seen.insert(uid).second) pod.add(duplicate(pod.path, uid));
    });
  }
  return seen.size();
}

void check_conditions(const json::Value& job, const Scope& status) {
  for (const auto& [one, other, together] : pairings) {
    if (!holds(job, one) || holds(job, other) == together) continue;
    status.add(
        invalid("status.conditions", std::format("cannot set {}=True {} {}=true {}", one,
                                                 together ? "condition without the" : "and", other,
                                                 together ? "condition" : "conditions")));
  }
}

void check_times(const json::Value& job, const Scope& status) {
  const auto start = time_at(job, {"status", "startTime"});
  const auto end = time_at(job, {"status", "completionTime"});
  const bool complete = holds(job, "Complete");
  if (!end && complete)
    status.require("completionTime", "completionTime is required for Complete jobs");
  if (end && !complete) {
    status.check("completionTime",
                 {"cannot set completionTime when there is no Complete=True condition"});
  }
  if (start && end && *end < *start)
    status.check("completionTime", {"must be equal to or after `startTime`"});
  const bool had_nothing_to_do =
      json::get_bool(job, "spec", "suspend") && json::get_int(job, "spec", "completions") == 0;
  if ((complete || holds(job, "Failed")) && !had_nothing_to_do)
    status.require("startTime", "startTime is required for finished job");
}

void check_pods(const json::Value& job, const Scope& status) {
  const bool finished = holds(job, "Complete") || holds(job, "Failed");
  for (std::string_view key : {"active", "terminating"}) {
    if (!finished || count_of(job, key) <= 0) continue;
    status.add(invalid(status.path.child(key), count_of(job, key),
                       std::format("{}>0 is invalid for finished job", key)));
  }
  if (status.has("ready") && count_of(job, "ready") > count_of(job, "active")) {
    status.add(
        invalid("status.ready", count_of(job, "ready"), "cannot set more ready pods than active"));
  }
  status.with("uncountedTerminatedPods", [finished](const Scope& pods) {
    if (check_uncounted(pods) > 0 && finished)
      pods.add(invalid(pods.path, pods.value, "must be empty for finished job"));
  });
}

void check_indexes(const json::Value& job, const Scope& status) {
  if (!status.text("completedIndexes").empty() && !is_indexed(job))
    status.check("completedIndexes", {"cannot set non-empty completedIndexes when non-indexed "
                                      "completion mode"});
  if (status.has("failedIndexes") && !json::find(job, "spec", "backoffLimitPerIndex")) {
    status.check("failedIndexes",
                 {"cannot set non-null failedIndexes when backoffLimitPerIndex is null"});
  }
  const auto completions = json::get_int(job, "spec", "completions");
  for (std::string_view key : {"completedIndexes", "failedIndexes"}) {
    if (!completions || status.text(key).empty()) continue;
    if (const auto count = count_indexes(status.text(key), *completions); !count)
      status.check(key, {std::format("error parsing {}: {}", key, count.error().message)});
  }
}

void check_state(const Scope& job) {
  job.with("status", [&job](const Scope& status) {
    for (const auto check : {check_conditions, check_times, check_pods, check_indexes})
      check(job.value, status);
  });
}

/// What has happened cannot be taken back.
void check_change(const json::Value& job, const json::Value& old, const Scope& status) {
  for (std::string_view type : {"Failed", "Complete", "FailureTarget", "SuccessCriteriaMet"}) {
    if (!holds(old, type) || holds(job, type)) continue;
    status.add(invalid("status.conditions",
                       std::format("cannot disable the {}{}=True condition",
                                   type == "SuccessCriteriaMet" ? "" : "terminal ", type)));
  }
  for (std::string_view key : {"failed", "succeeded"}) {
    // Indexes go with their successes when completions are lowered.
    if (count_of(job, key) >= count_of(old, key) || (key == "succeeded" && is_indexed(job)))
      continue;
    status.add(invalid(status.path.child(key), count_of(job, key),
                       std::format("cannot decrease the {} counter", key)));
  }
  const auto moves = [&](std::string_view key) {
    const auto before = time_at(old, {"status", key});
    return before && before != time_at(job, {"status", key});
  };
  if (moves("completionTime") && status.has("completionTime"))
    status.check("completionTime", {std::string(immutable_wording)});
  if (moves("startTime") && !json::get_bool(job, "spec", "suspend") && !holds(old, "Suspended"))
    status.add(required("status.startTime", "startTime cannot be removed for unsuspended job"));
}

}  // namespace

void check_job_status(const Scope& job, const json::Value& old) {
  check_what_is_new(job, &old, check_state);
  job.with("status", [&](const Scope& status) { check_change(job.value, old, status); });
}

}  // namespace tripod::kube::validation
