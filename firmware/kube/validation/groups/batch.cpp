// Jobs and cron jobs: what ../../schema/rules/batch.v1.rules cannot say.

#include <format>
#include <set>

#include "firmware/kube/match/selector.h"
#include "firmware/kube/object.h"
#include "firmware/kube/status.h"
#include "firmware/kube/validation/parts.h"
#include "firmware/kube/values/cron.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

constexpr std::int64_t indexed_max = 100'000;  // pods at a time, failed indexes
constexpr std::int64_t many_completions = 100'000;
constexpr std::int64_t among_many_max = 10'000;  // the same beside so many completions
constexpr std::size_t cron_job_name_max = 52;    // 11 more characters make a Job's name

std::int64_t number(const Scope& spec, std::string_view key) {
  return json::get_int(spec.value, key).value_or(0);
}

void at_most(const Scope& spec, std::string_view key, std::int64_t limit, std::string_view when) {
  if (number(spec, key) <= limit) return;
  spec.add(invalid(spec.path.child(key), number(spec, key),
                   std::format("must be less than or equal to {}{}", limit, when)));
}

void check_indexed(const Scope& spec) {
  spec.require("completions", "when completion mode is Indexed");
  at_most(spec, "parallelism", indexed_max, " when completion mode is Indexed");
  if (spec.has("completions") && number(spec, "maxFailedIndexes") > number(spec, "completions")) {
    spec.add(invalid(spec.path.child("maxFailedIndexes"), number(spec, "maxFailedIndexes"),
                     "must be less than or equal to completions"));
  }
  at_most(spec, "maxFailedIndexes", indexed_max, "");
  if (number(spec, "completions") <= many_completions || !spec.has("backoffLimitPerIndex")) return;
  const std::string when = std::format(
      " when completions are above {} and used with backoff limit per index", many_completions);
  if (!spec.has("maxFailedIndexes")) {
    spec.add(
        required(spec.path.child("maxFailedIndexes"),
                 std::format("must be specified when completions is above {}", many_completions)));
  }
  at_most(spec, "parallelism", among_many_max, when);
  at_most(spec, "maxFailedIndexes", among_many_max, when);
}

void check_completion(const Scope& spec) {
  if (spec.has("maxFailedIndexes") && !spec.has("backoffLimitPerIndex")) {
    spec.add(
        required(spec.path.child("backoffLimitPerIndex"), "when maxFailedIndexes is specified"));
  }
  if (spec.text("completionMode") == "Indexed") return check_indexed(spec);
  for (std::string_view key : {"backoffLimitPerIndex", "maxFailedIndexes", "successPolicy"}) {
    if (spec.has(key))
      spec.add(invalid(spec.path.child(key), *spec.find(key), "requires indexed completion mode"));
  }
}

void check_exit_codes(const Scope& codes, const std::set<std::string_view>& containers) {
  const std::string_view container = codes.text("containerName");
  if (codes.has("containerName") && !containers.contains(container)) {
    codes.add(invalid(codes.path.child("containerName"), container,
                      "must be one of the container or initContainer names in the pod template"));
  }
  const FieldPath path = codes.path.child("values");
  const json::Array* values = json::get_array(codes.value, "values");
  if (!values || values->empty()) {
    codes.add(invalid(path, json::Array(), "at least one value is required"));
    return;
  }
  std::set<std::int64_t> seen;
  bool is_ordered = true;
  codes.each("values", [&](const Scope& value, std::size_t) {
    const std::int64_t code = json::as_int(value.value).value_or(0);
    if (code == 0 && codes.text("operator") == "In")
      value.add(invalid(value.path, code, "must not be 0 for the In operator"));
    is_ordered = is_ordered && (seen.empty() || *seen.rbegin() <= code);
    if (!seen.insert(code).second) value.add(duplicate(value.path, code));
  });
  if (!is_ordered) codes.add(invalid(path, *codes.find("values"), "must be ordered"));
}

void check_failure_policy(const Scope& spec) {
  std::set<std::string_view> containers;
  for (std::string_view list : {"containers", "initContainers"}) {
    const json::Array* found = json::get_array(spec.value, "template", "spec", list);
    if (!found) continue;
    for (const json::Value& container : *found)
      containers.insert(json::get_string(container, "name"));
  }
  spec.with("podFailurePolicy", [&](const Scope& policy) {
    policy.each("rules", [&](const Scope& rule, std::size_t) {
      if (rule.text("action") == "FailIndex" && !spec.has("backoffLimitPerIndex")) {
        rule.add(invalid(rule.path.child("action"), "FailIndex",
                         "requires the backoffLimitPerIndex to be set"));
      }
      rule.with("onExitCodes", [&](const Scope& codes) { check_exit_codes(codes, containers); });
      const json::Array* conditions = json::get_array(rule.value, "onPodConditions");
      const bool has_conditions = conditions && !conditions->empty();
      if (has_conditions == rule.has("onExitCodes")) {
        rule.add(invalid(rule.path,
                         has_conditions
                             ? "specifying both OnExitCodes and OnPodConditions is not supported"
                             : "specifying one of OnExitCodes and OnPodConditions is required"));
      }
    });
  });
}

void check_succeeded_indexes(const Scope& rule, std::int64_t completions) {
  if (rule.text("succeededIndexes").empty()) return;
  const auto count = count_indexes(rule.text("succeededIndexes"), completions);
  if (!count)
    return rule.check("succeededIndexes",
                      {"error parsing succeededIndexes: " + count.error().message});
  if (number(rule, "succeededCount") <= *count) return;
  rule.add(invalid(rule.path.child("succeededCount"), number(rule, "succeededCount"),
                   std::format("must be less than or equal to {} (the number of indexes in the "
                               "specified succeededIndexes field)",
                               *count)));
}

void check_success_policy(const Scope& spec) {
  if (spec.text("completionMode") != "Indexed") return;
  const std::int64_t completions = number(spec, "completions");
  spec.with("successPolicy", [&](const Scope& policy) {
    policy.each("rules", [&](const Scope& rule, std::size_t) {
      if (!rule.has("succeededCount") && !rule.has("succeededIndexes")) {
        rule.add(required(rule.path,
                          "at least one of succeededCount or succeededIndexes must be specified"));
      }
      check_succeeded_indexes(rule, completions);
      if (number(rule, "succeededCount") > completions) {
        rule.add(invalid(rule.path.child("succeededCount"), number(rule, "succeededCount"),
                         std::format("must be less than or equal to {} (the number of specified "
                                     "completions)",
                                     completions)));
      }
    });
  });
}

void check_replacement(const Scope& spec) {
  if (spec.has("podFailurePolicy")) {
    spec.one_of("podReplacementPolicy", {"Failed"});
  } else {
    spec.one_of("podReplacementPolicy", {"Failed", "TerminatingOrFailed"});
  }
}

/// Of a Job, and of a CronJob's template.
void check_job_spec(const Scope& spec) {
  check_completion(spec);
  check_failure_policy(spec);
  check_success_policy(spec);
  check_replacement(spec);
  spec.with("template", check_pod_template);
  const std::string_view policy = json::get_string(spec.value, "template", "spec", "restartPolicy");
  const FieldPath path = spec.path.child("template").child("spec").child("restartPolicy");
  if (policy.empty() || policy == "Always") {
    spec.add(required(path, "valid values: \"OnFailure\", \"Never\""));
  } else if (policy != "OnFailure" && policy != "Never") {
    spec.add(not_supported(path, policy, {"OnFailure", "Never"}));
  } else if (policy != "Never" && spec.has("podFailurePolicy")) {
    spec.add(
        invalid(path, policy, "only \"Never\" is supported when podFailurePolicy is specified"));
  }
}

void check_job(const Scope& job) {
  job.with("spec", [&](const Scope& spec) {
    check_job_spec(spec);
    const json::Value* selector = spec.find("selector");
    if (!spec.require("selector")) return;
    validate_label_selector(selector, spec.path.child("selector"), spec.errors);
    auto parsed = LabelSelector::from_object(selector);
    const json::Value* labels = json::find(spec.value, "template", "metadata", "labels");
    if (parsed && !parsed->matches(labels)) {
      spec.add(invalid(spec.path.child("template").child("metadata").child("labels"),
                       labels ? *labels : json::Value(),
                       "`selector` does not match template `labels`"));
    }
    const std::int64_t completions = number(spec, "completions");
    if (spec.text("completionMode") != "Indexed" || completions == 0) return;
    const std::string_view name = json::get_string(job.value, "metadata", "name");
    const std::string last = std::format("{}-{}", name, completions - 1);
    if (!is_dns1123_label(last)) {
      job.add(invalid("metadata.name", name,
                      std::format("will not able to create pod with invalid DNS label: {}", last)));
    }
  });
}

/// A selector that nobody has taken on asks for no more than the labels that the server gave.
void check_job_create(const Scope& job) {
  const json::Value* selector = json::find(job.value, "spec", "selector");
  const auto parsed = LabelSelector::from_object(selector);
  if (!selector || !parsed || json::get_bool(job.value, "spec", "manualSelector")) return;
  json::Value given = json::Object();
  for (std::string_view key : {"batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name",
                               "controller-uid", "job-name"}) {
    given.get_object()[key] =
        json::get_string(job.value, "spec", "template", "metadata", "labels", key);
  }
  if (!parsed->matches(&given))
    job.add(invalid("spec.selector", *selector, "`selector` not auto-generated"));
}

/// It is suspended, and has no pods yet or no more.
bool is_at_rest(const json::Value& job) {
  return json::get_bool(job, "spec", "suspend") &&
         json::get_int(job, "status", "active").value_or(0) == 0 &&
         (!json::find(job, "status", "startTime") || condition_status(job, "Suspended") == "True");
}

/// The template without what may change while the job rests.
json::Value fixed_template(const json::Value& job, bool may_change) {
  const json::Value* found = json::find(job, "spec", "template");
  json::Value fixed = found ? *found : json::Value();
  if (!may_change) return fixed;
  json::erase(fixed, {"metadata", "labels"});
  json::erase(fixed, {"metadata", "annotations"});
  for (std::string_view key : {"nodeSelector", "tolerations", "schedulingGates"})
    json::erase(fixed, {"spec", key});
  json::erase(fixed, {"spec", "affinity", "nodeAffinity"});
  for (std::string_view list : {"containers", "initContainers"}) {
    json::Value* containers = json::find(fixed, "spec", list);
    if (!containers || !containers->is_array()) continue;
    for (json::Value& container : containers->get_array()) json::erase(container, {"resources"});
  }
  return fixed;
}

void check_job_update(const Scope& job, const json::Value& old) {
  const json::Value* before = json::find(old, "spec");
  if (!before) return;
  job.with("spec", [&](const Scope& spec) {
    const std::int64_t completions = number(spec, "completions");
    if (spec.text("completionMode") != "Indexed") {
      check_immutable(spec, *before, "completions");
    } else if (completions != json::get_int(*before, "completions").value_or(0) &&
               completions != number(spec, "parallelism")) {
      spec.add(invalid(spec.path.child("completions"), completions,
                       "can only be modified in tandem with spec.parallelism"));
    }
    for (std::string_view key : {"selector", "completionMode", "podFailurePolicy",
                                 "backoffLimitPerIndex", "managedBy", "successPolicy"}) {
      check_immutable(spec, *before, key);
    }
    const bool may_change = is_at_rest(old);
    const json::Value now = fixed_template(job.value, may_change);
    const json::Value then = fixed_template(old, may_change);
    if (!json::equal_semantic(&now, &then))
      spec.add(invalid(spec.path.child("template"), *spec.find("template"), immutable_wording));
  });
}

void check_time_zone(const Scope& spec) {
  if (!spec.has("timeZone")) return;
  const std::string_view zone = spec.text("timeZone");
  const FieldPath path = spec.path.child("timeZone");
  if (zone.empty()) {
    spec.add(invalid(path, zone, "timeZone must be nil or non-empty string"));
  } else if (zone == "Local" || zone == "local") {
    spec.add(invalid(path, zone,
                     "timeZone must be an explicit time zone as defined in "
                     "https://www.iana.org/time-zones"));
  } else if (!TimeZone::find(zone)) {
    spec.add(invalid(path, zone, std::format("unknown time zone {}", zone)));
  }
}

void check_cron_job(const Scope& job) {
  job.with("spec", [](const Scope& spec) {
    const std::string_view schedule = spec.text("schedule");
    const FieldPath path = spec.path.child("schedule");
    if (schedule.contains("TZ")) {
      spec.add(invalid(path, schedule,
                       "cannot use TZ or CRON_TZ in schedule, use timeZone field instead"));
    } else if (!schedule.empty()) {
      if (auto parsed = parse_cron(schedule); !parsed)
        spec.add(invalid(path, schedule, parsed.error().message));
    }
    check_time_zone(spec);
    spec.with("jobTemplate", [](const Scope& made) {
      made.with("spec", [](const Scope& inner) {
        check_job_spec(inner);
        if (inner.has("selector")) {
          inner.add(invalid(inner.path.child("selector"), *inner.find("selector"),
                            "`selector` will be auto-generated"));
        }
        if (json::get_bool(inner.value, "manualSelector"))
          inner.add(not_supported(inner.path.child("manualSelector"), true, {"nil", "false"}));
      });
    });
  });
}

Complaints check_cron_job_name(std::string_view name) {
  Complaints found = check_dns1123_subdomain(name);
  if (name.size() > cron_job_name_max)
    found.push_back(std::format("must be no more than {} characters", cron_job_name_max));
  return found;
}

constexpr KindRules rules[] = {
    {"batch", "Job", check_dns1123_subdomain, check_job, check_job_update, check_job_create},
    {"batch", "CronJob", check_cron_job_name, check_cron_job, nullptr},
};

}  // namespace

Result<std::int64_t> count_indexes(std::string_view text, std::int64_t completions) {
  std::int64_t count = 0;
  std::int64_t previous = -1;
  bool in_range = false;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t end = std::min(text.find_first_of(in_range ? "," : ",-", at), text.size());
    const std::string_view part = text.substr(at, end - at);
    const auto index = to_number<std::int64_t>(part);
    if (!index)
      return fail(ErrorCode::invalid,
                  "cannot convert string to integer for index: " + go_quote(part));
    if (*index >= completions)
      return fail(ErrorCode::invalid, "too large index: " + go_quote(part));
    if (*index <= previous) {
      return fail(ErrorCode::invalid,
                  std::format("non-increasing order, previous: {}, current: {}", previous, *index));
    }
    count += in_range ? *index - previous : 1;
    previous = *index;
    in_range = end < text.size() && text[end] == '-';
    at = end + 1;
  }
  return count;
}

std::span<const KindRules> batch_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
