// Where a pod may run: tolerations, affinity, spreading.

#include "firmware/kube/validation/scheduling.h"

#include <format>
#include <map>

#include "platform/base/concat.h"
#include "platform/json/items.h"

namespace tripod::kube::validation {

namespace {

void check_toleration(const Scope& toleration) {
  const std::string_view key = toleration.text("key");
  const std::string_view op = toleration.text("operator");
  if (!key.empty()) toleration.check("key", check_qualified_name(key));
  if (key.empty() && op != "Exists") {
    toleration.add(invalid(
        toleration.path.child("operator"), op,
        "operator must be Exists when `key` is empty, which means \"match all values and all "
        "keys\""));
  }
  if (toleration.has("tolerationSeconds") && toleration.text("effect") != "NoExecute") {
    toleration.add(invalid(toleration.path.child("effect"), toleration.text("effect"),
                           "effect must be 'NoExecute' when `tolerationSeconds` is set"));
  }
  if (op.empty() || op == "Equal") {
    if (const std::string complaint = join(check_label_value(toleration.text("value")));
        !complaint.empty()) {
      toleration.add(
          invalid(toleration.path.child("operator"), toleration.text("value"), complaint));
    }
  } else if (op == "Exists") {
    if (!toleration.text("value").empty()) {
      toleration.add(invalid(toleration.path.child("operator"), toleration.value,
                             "value must be empty when `operator` is 'Exists'"));
    }
  } else {
    toleration.add(not_supported(toleration.path.child("operator"), op, {"Equal", "Exists"}));
  }
  toleration.one_of("effect", {"NoSchedule", "PreferNoSchedule", "NoExecute"});
}

void check_node_requirement(const Scope& expression) {
  const std::string_view op = expression.text("operator");
  const json::Array* values = json::get_array(expression.value, "values");
  const std::size_t count = values ? values->size() : 0;
  const FieldPath path = expression.path.child("values");
  if (op == "In" || op == "NotIn") {
    if (count == 0)
      expression.add(required(path, "must be specified when `operator` is 'In' or 'NotIn'"));
  } else if (op == "Exists" || op == "DoesNotExist") {
    if (count > 0) {
      expression.add(
          forbidden(path, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"));
    }
  } else if (op == "Gt" || op == "Lt") {
    if (count != 1)
      expression.add(
          required(path, "must be specified single value when `operator` is 'Lt' or 'Gt'"));
  } else {
    expression.add(invalid(expression.path.child("operator"), op, "not a valid selector operator"));
  }
  expression.check("key", check_qualified_name(expression.text("key")));
}

void check_node_field(const Scope& expression) {
  const std::string_view op = expression.text("operator");
  const json::Array* values = json::get_array(expression.value, "values");
  if (op != "In" && op != "NotIn") {
    expression.check("operator", {"not a valid selector operator"});
  } else if (!values || values->size() != 1) {
    expression.add(required(
        expression.path.child("values"),
        "must be only one value when `operator` is 'In' or 'NotIn' for node field selector"));
  }
  if (expression.text("key") != "metadata.name")
    return expression.check("key", {"not a valid field selector key"});
  expression.each("values", [](const Scope& name, std::size_t) {
    name.check_own(check_dns1123_subdomain(json::as_string(name.value)));
  });
}

void check_node_term(const Scope& term) {
  term.each("matchExpressions",
            [](const Scope& expression, std::size_t) { check_node_requirement(expression); });
  term.each("matchFields",
            [](const Scope& expression, std::size_t) { check_node_field(expression); });
}

/// What no label can be may be preferred, not required.
void check_required_term(const Scope& term) {
  check_node_term(term);
  term.each("matchExpressions", [](const Scope& expression, std::size_t) {
    expression.each("values", [](const Scope& value, std::size_t) {
      value.check_own(check_label_value(json::as_string(value.value)));
    });
  });
}

void check_weight(const Scope& weighted) {
  const auto weight = json::get_int(weighted.value, "weight").value_or(0);
  if (weight < 1 || weight > 100) {
    weighted.add(invalid(weighted.path.child("weight"), weight, "must be in the range 1-100"));
  }
}

}  // namespace

void check_node_selector(const Scope& selector) {
  const json::Array* terms = json::get_array(selector.value, "nodeSelectorTerms");
  if (!terms || terms->empty()) {
    selector.add(required(selector.path.child("nodeSelectorTerms"),
                          "must have at least one node selector term"));
  }
  selector.each("nodeSelectorTerms",
                [](const Scope& term, std::size_t) { check_required_term(term); });
}

void check_node_affinity(const Scope& affinity) {
  affinity.with("requiredDuringSchedulingIgnoredDuringExecution", check_node_selector);
  affinity.each("preferredDuringSchedulingIgnoredDuringExecution",
                [](const Scope& weighted, std::size_t) {
                  check_weight(weighted);
                  weighted.with("preference", check_node_term);
                });
}

namespace {

/// Labels of the pod itself that go into the selector beside them.
std::set<std::string_view> check_label_keys(const Scope& scope, std::string_view list) {
  std::set<std::string_view> keys;
  scope.each(list, [&keys](const Scope& key, std::size_t) {
    key.check_own(check_qualified_name(json::as_string(key.value)));
    keys.insert(json::as_string(key.value));
  });
  if (!keys.empty() && !scope.has("labelSelector"))
    scope.add(
        forbidden(scope.path.child(list), "must not be specified when labelSelector is not set"));
  return keys;
}

void check_pod_term(const Scope& term) {
  validate_label_selector(term.find("namespaceSelector"), term.path.child("namespaceSelector"),
                          term.errors);
  term.each("namespaces", [&term](const Scope& name, std::size_t) {
    term.at("namespace", name.value).check_own(check_dns1123_label(json::as_string(name.value)));
  });
  check_label_keys(term, "matchLabelKeys");
  const std::set<std::string_view> unlike = check_label_keys(term, "mismatchLabelKeys");
  term.each("matchLabelKeys", [&unlike](const Scope& key, std::size_t) {
    if (unlike.contains(json::as_string(key.value)))
      key.check_own({"exists in both matchLabelKeys and mismatchLabelKeys"});
  });
  validate_label_selector(term.find("labelSelector"), term.path.child("labelSelector"),
                          term.errors);
  if (term.require("topologyKey", "can not be empty")) {
    term.check("topologyKey", check_qualified_name(term.text("topologyKey")));
  }
}

void check_pod_affinity(const Scope& affinity) {
  affinity.each("requiredDuringSchedulingIgnoredDuringExecution",
                [](const Scope& term, std::size_t) { check_pod_term(term); });
  affinity.each("preferredDuringSchedulingIgnoredDuringExecution",
                [](const Scope& weighted, std::size_t) {
                  check_weight(weighted);
                  weighted.with("podAffinityTerm", check_pod_term);
                });
}

/// The scheduler compares each of them with each pod of the cluster, at each attempt.
constexpr std::size_t pod_requirements_max = 1000;

/// Of a pod affinity term or a topology spread constraint, which counts as one itself.
std::size_t count_requirements(const json::Value& term) {
  std::size_t count = 1;
  for (const std::string_view selector : {"labelSelector", "namespaceSelector"}) {
    if (const json::Object* labels = json::get_object(term, selector, "matchLabels"))
      count += labels->size();
    count += json::items_of(term, selector, "matchExpressions").size();
  }
  return count;
}

void check_requirement_count(const Scope& spec) {
  std::size_t count = 0;
  for (const std::string_view kind : {"podAffinity", "podAntiAffinity"}) {
    const auto terms = [&](std::string_view list) {
      return json::items_of(spec.value, "affinity", kind, list);
    };
    for (const json::Value& term : terms("requiredDuringSchedulingIgnoredDuringExecution"))
      count += count_requirements(term);
    for (const json::Value& weighted : terms("preferredDuringSchedulingIgnoredDuringExecution")) {
      if (const json::Value* term = json::find(weighted, "podAffinityTerm"))
        count += count_requirements(*term);
    }
  }
  for (const json::Value& constraint : json::items_of(spec.value, "topologySpreadConstraints"))
    count += count_requirements(constraint);
  if (count <= pod_requirements_max) return;
  // Without the count, so that a stored object that has more can still be changed.
  spec.add(forbidden(spec.path,
                     std::format("pod affinity, pod anti-affinity and topology spread constraints "
                                 "may have at most {} terms and selector requirements in total",
                                 pod_requirements_max)));
}

/// Scheduler, quotas and kubelet each add them up at every change of the pod.
constexpr std::size_t extended_resources_max = 6000;

/// Without the names in `except`.
std::size_t count_extended(const json::Object* amounts, const json::Object* except = nullptr) {
  if (amounts == nullptr) return 0;
  return static_cast<std::size_t>(std::ranges::count_if(*amounts, [except](const auto& amount) {
    const std::string_view name = amount.key();
    return name != "cpu" && name != "memory" && name != "ephemeral-storage" &&
           (except == nullptr || !except->contains(name));
  }));
}

void check_extended_resource_count(const Scope& spec) {
  const auto count_in = [](const json::Value& holder) {
    const json::Object* limits = json::get_object(holder, "resources", "limits");
    return count_extended(limits) +
           count_extended(json::get_object(holder, "resources", "requests"), limits);
  };
  std::size_t count =
      count_in(spec.value) + count_extended(json::get_object(spec.value, "overhead"));
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(spec.value, list))
      count += count_in(container);
  }
  if (count <= extended_resources_max) return;
  spec.add(forbidden(spec.path, std::format("may name at most {} extended resources in total",
                                            extended_resources_max)));
}

}  // namespace

void check_spread(const Scope& constraint) {
  const auto skew = json::get_int(constraint.value, "maxSkew").value_or(0);
  if (skew <= 0)
    constraint.add(invalid(constraint.path.child("maxSkew"), skew, "must be greater than zero"));
  if (constraint.require("topologyKey", "can not be empty")) {
    constraint.check("topologyKey", check_qualified_name(constraint.text("topologyKey")));
  }
  if (constraint.require("whenUnsatisfiable")) {
    constraint.one_of("whenUnsatisfiable", {"DoNotSchedule", "ScheduleAnyway"});
  }
  if (const auto domains = json::get_int(constraint.value, "minDomains")) {
    const FieldPath path = constraint.path.child("minDomains");
    if (*domains <= 0) constraint.add(invalid(path, *domains, "must be greater than zero"));
    if (const std::string_view when = constraint.text("whenUnsatisfiable");
        when != "DoNotSchedule") {
      constraint.add(invalid(
          path, *domains,
          concat({"can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ", when})));
    }
  }
  constraint.one_of("nodeAffinityPolicy", {"Honor", "Ignore"});
  constraint.one_of("nodeTaintsPolicy", {"Honor", "Ignore"});
  validate_label_selector(constraint.find("labelSelector"), constraint.path.child("labelSelector"),
                          constraint.errors);
}

void check_scheduling(const Scope& spec) {
  check_labels_of(spec, "nodeSelector");
  check_requirement_count(spec);
  check_extended_resource_count(spec);
  spec.each("tolerations",
            [](const Scope& toleration, std::size_t) { check_toleration(toleration); });
  spec.with("affinity", [](const Scope& affinity) {
    affinity.with("nodeAffinity", check_node_affinity);
    affinity.with("podAffinity", check_pod_affinity);
    affinity.with("podAntiAffinity", check_pod_affinity);
  });
  std::map<std::string, FieldPath> spreads;  // the first of two is complained of
  spec.each("topologySpreadConstraints", [&spreads](const Scope& constraint, std::size_t) {
    check_spread(constraint);
    check_label_keys(constraint, "matchLabelKeys");
    const auto [first, is_new] =
        spreads.emplace(concat({"{", constraint.text("topologyKey"), ", ",
                                constraint.text("whenUnsatisfiable"), "}"}),
                        constraint.path);
    if (!is_new)
      constraint.add(
          duplicate(first->second.child("{topologyKey, whenUnsatisfiable}"), first->first));
  });
}

}  // namespace tripod::kube::validation
