// Autoscalers and disruption budgets: what ../../schema/autoscaling.*.rules and policy.v1.rules
// cannot say.

#include <format>

#include "firmware/kube/names.h"
#include "firmware/kube/validation/rules.h"
#include "firmware/kube/values/quantity.h"
#include "platform/json/items.h"

namespace tripod::kube::validation {

namespace {

/// What each source of metrics needs as its target.
struct Source {
  std::string_view type;
  std::string_view field;
  std::string_view one;    // of these two
  std::string_view other;  // "" if `one` alone counts
  std::string_view missing;
  std::string_view both;  // "" if both may be there
};
constexpr Source sources[] = {
    {"Object", "object", "averageValue", "value", "must set either a target value or averageValue",
     ""},
    {"External", "external", "averageValue", "value",
     "must set either a target value for metric or a per-pod target",
     "may not set both a target value for metric and a per-pod target"},
    {"Pods", "pods", "averageValue", "", "must specify a positive target averageValue", ""},
    {"Resource", "resource", "averageUtilization", "averageValue",
     "must set either a target raw value or a target utilization",
     "may not set both a target raw value and a target utilization"},
    {"ContainerResource", "containerResource", "averageUtilization", "averageValue",
     "must set either a target raw value or a target utilization",
     "may not set both a target raw value and a target utilization"},
};

void check_target(const Scope& target, const Source& source) {
  const std::string_view type = target.text("type");
  if (type != "Utilization" && type != "Value" && type != "AverageValue") {
    target.add(invalid(target.path.child("type"), type,
                       "must be either Utilization, Value, or AverageValue"));
  }
  for (std::string_view key : {"value", "averageValue"}) {
    if (!target.has(key)) continue;
    const Quantity amount = Quantity::parse(target.text(key)).value_or(Quantity());
    if (amount.is_zero() || amount.is_negative())
      target.add(invalid(target.path.child(key), target.text(key), "must be positive"));
  }
  const bool has_other = !source.other.empty() && target.has(source.other);
  if (!target.has(source.one) && !has_other)
    target.add(required(target.path.child(source.one), source.missing));
  if (target.has(source.one) && has_other && !source.both.empty())
    target.add(forbidden(target.path.child(source.other), source.both));
}

void check_metric(const Scope& metric) {
  static const json::Value nothing = json::Object();
  const std::string_view type = metric.text("type");
  for (const Source& source : sources) {
    if (source.type != type) {
      if (metric.has(source.field)) {
        metric.add(forbidden(metric.path.child(source.field),
                             "must populate the given metric source only"));
      }
      continue;
    }
    if (!metric.has(source.field)) {
      metric.add(required(metric.path.child(source.field),
                          "must populate information for the given metric source"));
    }
    metric.with(source.field, [&source](const Scope& inner) {
      const json::Value* target = inner.find("target");
      check_target(inner.at("target", target ? *target : nothing), source);
    });
  }
}

void check_policy_types(const Scope& rules) {
  rules.each("policies", [](const Scope& policy, std::size_t) {
    if (policy.text("type").empty())
      policy.add(not_supported(policy.path.child("type"), "", {"Percent", "Pods"}));
  });
}

void check_autoscaler(const Scope& autoscaler) {
  autoscaler.with("spec", [](const Scope& spec) {
    const std::int64_t most = json::get_int(spec.value, "maxReplicas").value_or(0);
    if (most < json::get_int(spec.value, "minReplicas").value_or(0)) {
      spec.add(invalid(spec.path.child("maxReplicas"), most,
                       "must be greater than or equal to `minReplicas`"));
    }
    const auto works_without_pods = [](const json::Value& metric) {
      return json::find(metric, "object") != nullptr || json::find(metric, "external") != nullptr;
    };
    if (json::get_int(spec.value, "minReplicas") == 0 &&
        std::ranges::none_of(json::items_of(spec.value, "metrics"), works_without_pods)) {
      spec.add(forbidden(spec.path.child("metrics"),
                         "must specify at least one Object or External metric to support scaling "
                         "to zero replicas"));
    }
    spec.with("scaleTargetRef", [](const Scope& target) {
      const std::string_view version = target.text("apiVersion");
      if (std::ranges::count(version, '/') > 1) {
        target.add(invalid(target.path.child("apiVersion"), version,
                           std::format("unexpected GroupVersion string: {}", version)));
      } else if (!version.contains('/') && target.text("kind") != "ReplicationController") {
        target.add(
            invalid(target.path.child("apiVersion"), version, "apiVersion must specify API group"));
      }
    });
    spec.each("metrics", [](const Scope& metric, std::size_t) { check_metric(metric); });
    spec.with("behavior", [](const Scope& behavior) {
      for (std::string_view way : {"scaleUp", "scaleDown"}) behavior.with(way, check_policy_types);
    });
  });
}

void check_budget(const Scope& budget) {
  budget.with("spec", [](const Scope& spec) {
    if (spec.has("minAvailable") && spec.has("maxUnavailable")) {
      spec.add(
          invalid(spec.path, spec.value, "minAvailable and maxUnavailable cannot be both set"));
    }
  });
}

constexpr KindRules rules[] = {
    {"autoscaling", "HorizontalPodAutoscaler", check_dns1123_subdomain, check_autoscaler, nullptr},
    {"policy", "PodDisruptionBudget", check_path_segment, check_budget, nullptr},
};

}  // namespace

std::span<const KindRules> autoscaling_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
