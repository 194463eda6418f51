#include "firmware/controllers/autoscaling/behavior.h"

#include <algorithm>
#include <cmath>
#include <optional>

#include "firmware/kube/values/seconds.h"

namespace tripod::controllers::autoscaling {
namespace {

constexpr std::int64_t window_down_seconds = 300;
constexpr std::chrono::hours kept{1};  // the longest window and period that the API accepts

struct Policy {
  bool percent = false;
  std::int64_t value = 0;
  std::chrono::seconds period{15};
};

struct Rules {
  std::chrono::seconds window{0};
  std::string_view select = "Max";
  std::vector<Policy> policies;
};

Rules rules_of(const json::Value& autoscaler, bool up) {
  Rules rules{.window = std::chrono::seconds(up ? 0 : window_down_seconds), .policies = {}};
  const json::Value* given =
      json::find(autoscaler, "spec", "behavior", up ? "scaleUp" : "scaleDown");
  if (given) {
    if (const auto window = json::get_int(*given, "stabilizationWindowSeconds"))
      rules.window = kube::saturating_seconds(*window);
    if (const auto select = json::get_string(*given, "selectPolicy"); !select.empty())
      rules.select = select;
    const json::Array* policies = json::get_array(*given, "policies");
    for (std::size_t i = 0; policies && i < policies->size(); ++i) {
      const json::Value& each = (*policies)[i];
      rules.policies.push_back(
          {.percent = json::get_string(each, "type") == "Percent",
           .value = json::get_int(each, "value").value_or(0),
           .period = kube::saturating_seconds(json::get_int(each, "periodSeconds").value_or(15))});
    }
  }
  if (rules.policies.empty()) {
    rules.policies.push_back({.percent = true, .value = 100});
    if (up) rules.policies.push_back({.percent = false, .value = 4});
  }
  return rules;
}

/// How far the policies let it go now.
std::int64_t reach(const Rules& rules, const History& history, bool up, std::int64_t current,
                   WallTime now) {
  if (rules.select == "Disabled") return current;
  std::optional<std::int64_t> result;
  for (const Policy& policy : rules.policies) {
    std::int64_t begin = current;  // of the period
    for (const History::Entry& each : history.changes) {
      if (each.when > now - policy.period) begin -= each.replicas;
    }
    const double part = static_cast<double>(begin) * static_cast<double>(policy.value) / 100;
    const std::int64_t step = policy.percent ? std::llround(std::ceil(part)) : policy.value;
    const std::int64_t limit = up ? begin + step : begin - step;
    const bool wider = up == (rules.select != "Min");
    result = !result ? limit : wider ? std::max(*result, limit) : std::min(*result, limit);
  }
  return up ? std::max(*result, current) : std::min(*result, current);
}

void forget_old(std::vector<History::Entry>& entries, WallTime now) {
  std::erase_if(entries, [&](const History::Entry& each) { return each.when + kept < now; });
}

/// The lowest (highest) number that was wanted within the window for going up (down).
std::int64_t extreme(const Rules& rules, const History& history, std::int64_t wanted, bool up,
                     WallTime now) {
  for (const History::Entry& each : history.wanted) {
    if (each.when <= now - rules.window) continue;
    wanted = up ? std::min(wanted, each.replicas) : std::max(wanted, each.replicas);
  }
  return wanted;
}

}  // namespace

void History::remember_scaling(std::int64_t from, std::int64_t to, WallTime now) {
  changes.push_back({now, to - from});
}

Limited limit(const json::Value& autoscaler, History& history, std::int64_t current,
              std::int64_t wanted, WallTime now) {
  for (auto* entries : {&history.wanted, &history.changes}) forget_old(*entries, now);
  // Without spec.behavior, older and simpler rules hold.
  const bool has_rules = json::get_object(autoscaler, "spec", "behavior") != nullptr;
  const Rules upward = rules_of(autoscaler, true);
  const Rules downward = rules_of(autoscaler, false);
  const std::int64_t low = extreme(upward, history, wanted, true, now);
  const std::int64_t high = extreme(downward, history, wanted, false, now);
  const std::int64_t stable = has_rules ? std::min(std::max(current, low), high) : high;
  history.wanted.push_back({now, wanted});
  Limited limited{.replicas = stable,
                  .able_reason = "ReadyForNewScale",
                  .able_message = "recommended size matches current size",
                  .limited_reason = "DesiredWithinRange",
                  .limited_message = "the desired count is within the acceptable range"};
  if (stable != wanted) {
    const bool up = stable < wanted;
    limited.able_reason = up ? "ScaleUpStabilized" : "ScaleDownStabilized";
    limited.able_message = up ? "recent recommendations were lower than current one, applying the "
                                "lowest recent recommendation"
                              : "recent recommendations were higher than current one, applying the "
                                "highest recent recommendation";
  }
  const std::int64_t least = json::get_int(autoscaler, "spec", "minReplicas").value_or(1);
  const std::int64_t most = json::get_int(autoscaler, "spec", "maxReplicas").value_or(1);
  const auto hold = [&](std::int64_t at, std::string_view reason, std::string_view message) {
    limited.replicas = at;
    limited.limited_reason = reason;
    limited.limited_message = message;
    limited.is_limited = true;
  };
  const bool grows = stable > current;
  const std::int64_t bound = has_rules
                                 ? reach(grows ? upward : downward, history, grows, current, now)
                             : grows ? std::max<std::int64_t>(2 * current, 4)
                                     : 0;
  if (stable > current && stable > std::min(most, bound)) {
    if (bound < most) {
      hold(bound, "ScaleUpLimit",
           "the desired replica count is increasing faster than the maximum scale rate");
    } else {
      hold(most, "TooManyReplicas",
           "the desired replica count is more than the maximum replica count");
    }
  } else if (stable < current && stable < std::max(least, bound)) {
    if (bound > least) {
      hold(bound, "ScaleDownLimit",
           "the desired replica count is decreasing faster than the maximum scale rate");
    } else {
      hold(least, "TooFewReplicas",
           "the desired replica count is less than the minimum replica count");
    }
  }
  return limited;
}

}  // namespace tripod::controllers::autoscaling
