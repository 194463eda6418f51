// ResourceQuota and LimitRange.

#include <format>
#include <set>

#include "firmware/kube/validation/pods/pods.h"
#include "firmware/kube/values/quantity.h"

namespace tripod::kube::validation {

namespace {

constexpr std::string_view counted[] = {"pods",
                                        "resourcequotas",
                                        "services",
                                        "replicationcontrollers",
                                        "secrets",
                                        "configmaps",
                                        "persistentvolumeclaims",
                                        "services.nodeports",
                                        "services.loadbalancers"};
constexpr std::string_view computed[] = {"cpu",           "memory",       "limits.cpu",
                                         "limits.memory", "requests.cpu", "requests.memory"};
constexpr std::string_view stored[] = {"ephemeral-storage", "requests.storage",
                                       "requests.ephemeral-storage", "limits.ephemeral-storage"};

template <std::size_t N>
bool is_among(const std::string_view (&names)[N], std::string_view name) {
  return std::ranges::find(names, name) != std::end(names);
}

bool is_standard(std::string_view name) {
  return is_among(counted, name) || is_among(computed, name) || is_among(stored, name) ||
         name == "storage" || name.starts_with("hugepages-") ||
         name.starts_with("requests.hugepages-");
}

void check_resource_name(const Scope& scope, const FieldPath& path, std::string_view name) {
  const Complaints complaints = check_qualified_name(name);
  for (const std::string& complaint : complaints) scope.add(invalid(path, name, complaint));
  if (complaints.empty() && !name.contains('/') && !is_standard(name))
    scope.add(invalid(path, name, "must be a standard resource type or fully qualified"));
}

void check_hard(const Scope& spec) {
  const json::Object* hard = json::get_object(spec.value, "hard");
  if (!hard) return;
  for (const auto& [key, value] : *hard) {
    const std::string_view name = key;
    const FieldPath path = spec.path.child("hard").key(name);
    check_resource_name(spec, path, name);
    if (name == "storage" || (!name.contains('/') && !is_standard(name)))
      spec.add(invalid(path, name, "must be a standard resource for quota"));
    const Quantity amount = Quantity::parse(json::as_string(value)).value_or(Quantity());
    if (amount.is_negative()) spec.add(invalid(path, json::as_string(value), non_negative_wording));
    if (is_among(counted, name) && !amount.is_whole())
      spec.add(invalid(path, json::as_string(value), "must be an integer"));
  }
}

/// Whether a scope can select what the resource counts.
bool fits(std::string_view scope, std::string_view resource) {
  if (scope == "BestEffort") return resource == "pods";
  if (scope == "VolumeAttributesClass")
    return resource == "persistentvolumeclaims" || resource == "requests.storage";
  return resource == "pods" || is_among(computed, resource);
}

/// `path` is where the scopes stand, `value` what is told of them.
void check_scopes(const Scope& spec, const std::set<std::string_view>& scopes,
                  const FieldPath& path, const json::Value& value) {
  constexpr std::string_view known[] = {"Terminating",          "NotTerminating",
                                        "BestEffort",           "NotBestEffort",
                                        "PriorityClass",        "CrossNamespacePodAffinity",
                                        "VolumeAttributesClass"};
  const json::Object* hard = json::get_object(spec.value, "hard");
  for (std::string_view scope : scopes) {
    if (!is_among(known, scope)) spec.add(invalid(path, value, "unsupported scope"));
    if (!hard) continue;
    for (const auto& [resource, amount] : *hard) {
      if (is_standard(resource) && !fits(scope, resource))
        spec.add(invalid(path, value, "unsupported scope applied to resource"));
    }
  }
  for (std::string_view scope : {"BestEffort", "Terminating"}) {
    if (scopes.contains(scope) && scopes.contains(std::format("Not{}", scope)))
      spec.add(invalid(path, value, "conflicting scopes"));
  }
}

void check_selected_scope(const Scope& expression, const FieldPath& path) {
  const std::string_view op = expression.text("operator");
  const std::string_view scope = expression.text("scopeName");
  const json::Array* values = json::get_array(expression.value, "values");
  const bool has_values = values && !values->empty();
  if (scope != "PriorityClass" && scope != "VolumeAttributesClass" && op != "Exists") {
    expression.add(
        invalid(path.child("operator"), op,
                "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, "
                "ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, "
                "ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity"));
  }
  if (op == "In" || op == "NotIn") {
    if (!has_values) {
      expression.add(required(path.child("values"),
                              "must be at least one value when `operator` is 'In' or 'NotIn' for "
                              "scope selector"));
    }
  } else if (op == "Exists" || op == "DoesNotExist") {
    if (has_values) {
      expression.add(invalid(path.child("values"), json::Value(*values),
                             "must be no value when `operator` is 'Exist' or 'DoesNotExist' for "
                             "scope selector"));
    }
  } else {
    expression.add(invalid(path.child("operator"), op, "not a valid selector operator"));
  }
}

void check_quota(const Scope& quota) {
  quota.with("spec", [](const Scope& spec) {
    check_hard(spec);
    std::set<std::string_view> scopes;
    spec.each("scopes", [&scopes](const Scope& scope, std::size_t) {
      scopes.insert(json::as_string(scope.value));
    });
    if (!scopes.empty())
      check_scopes(spec, scopes, spec.path.child("scopes"), *spec.find("scopes"));
    spec.with("scopeSelector", [&spec](const Scope& selector) {
      const FieldPath path = selector.path.child("matchExpressions");
      std::set<std::string_view> selected;
      selector.each("matchExpressions", [&](const Scope& expression, std::size_t) {
        check_selected_scope(expression, path);
        selected.insert(expression.text("scopeName"));
      });
      check_scopes(spec, selected, path, selector.value);
    });
  });
}

void check_quota_update(const Scope& quota, const json::Value& old) {
  const json::Value* now = json::find(quota.value, "spec", "scopes");
  if (!json::equal_semantic(now, json::find(old, "spec", "scopes")))
    quota.add(invalid("spec.scopes", now ? *now : json::Value(), immutable_wording));
}

/// Of one resource in one limit; nothing where it is not said.
struct Amounts {
  const Scope& limit;
  std::string_view resource;

  std::optional<Quantity> of(std::string_view key) const {
    const json::Value* found = json::find(limit.value, key, resource);
    if (!found) return std::nullopt;
    auto parsed = Quantity::parse(json::as_string(*found));
    return parsed ? std::optional(*parsed) : std::nullopt;
  }
};

struct Order {
  std::string_view small;
  std::string_view large;
  std::string_view blamed;
  std::string_view told;  // the one whose value is told
  std::string_view small_name;
  std::string_view large_name;
};
constexpr Order orders[] = {
    {"min", "max", "min", "min", "min value", "max value"},
    {"min", "defaultRequest", "defaultRequest", "defaultRequest", "min value",
     "default request value"},
    {"defaultRequest", "max", "defaultRequest", "defaultRequest", "default request value",
     "max value"},
    {"defaultRequest", "default", "defaultRequest", "defaultRequest", "default request value",
     "default limit value"},
    {"min", "default", "default", "min", "min value", "default value"},
    {"default", "max", "default", "max", "default value", "max value"},
};

void check_amounts(const Amounts& amounts) {
  const Scope& limit = amounts.limit;
  for (const Order& order : orders) {
    const auto small = amounts.of(order.small);
    const auto large = amounts.of(order.large);
    if (!small || !large || *small <= *large) continue;
    const Quantity& told = order.told == order.small ? *small : *large;
    limit.add(invalid(limit.path.child(order.blamed).key(amounts.resource), told.to_string(),
                      std::format("{} {} is greater than {} {}", order.small_name,
                                  small->to_string(), order.large_name, large->to_string())));
  }
  const std::string_view name = amounts.resource;
  const auto limited = amounts.of("default");
  const auto requested = amounts.of("defaultRequest");
  if (is_exact(name) && limited && requested && *limited != *requested) {
    limit.add(invalid(limit.path.child("defaultRequest").key(name), requested->to_string(),
                      std::format("default value {} must equal to defaultRequest value {} in {}",
                                  limited->to_string(), requested->to_string(), name)));
  }
  const auto ratio = amounts.of("maxLimitRequestRatio");
  if (ratio && *ratio < Quantity::from_int(1)) {
    limit.add(invalid(limit.path.child("maxLimitRequestRatio").key(amounts.resource),
                      ratio->to_string(),
                      std::format("ratio {} is less than 1", ratio->to_string())));
  }
}

void check_limit(const Scope& limit) {
  const std::string_view type = limit.text("type");
  std::set<std::string_view> resources;
  for (std::string_view key : {"max", "min", "default", "defaultRequest", "maxLimitRequestRatio"}) {
    const json::Object* amounts = json::get_object(limit.value, key);
    if (!amounts || amounts->empty()) continue;
    if (type == "Pod" && key.starts_with("default")) {
      limit.add(forbidden(limit.path.child(key), "may not be specified when `type` is 'Pod'"));
      continue;
    }
    for (const auto& [name, amount] : *amounts) {
      check_resource_name(limit, limit.path.child(key).key(name), name);
      resources.insert(name);
    }
  }
  for (std::string_view resource : resources) check_amounts({limit, resource});
  if (type == "PersistentVolumeClaim" && !json::find(limit.value, "min", "storage") &&
      !json::find(limit.value, "max", "storage")) {
    limit.add(required(limit.path.child("limits"),
                       "either minimum or maximum storage value is required, but neither was "
                       "provided"));
  }
}

void check_limit_range(const Scope& range) {
  range.with("spec", [](const Scope& spec) {
    std::set<std::string_view> types;
    spec.each("limits", [&types](const Scope& limit, std::size_t) {
      const std::string_view type = limit.text("type");
      const Complaints complaints = check_qualified_name(type);
      limit.check("type", complaints);
      if (complaints.empty() && !type.contains('/') && type != "Pod" && type != "Container" &&
          type != "PersistentVolumeClaim") {
        limit.add(invalid(limit.path.child("type"), type,
                          "must be a standard limit type or fully qualified"));
      }
      if (!types.insert(type).second) limit.add(duplicate(limit.path.child("type"), type));
      check_limit(limit);
    });
  });
}

constexpr KindRules rules[] = {
    {"", "ResourceQuota", check_dns1123_subdomain, check_quota, check_quota_update},
    {"", "LimitRange", check_dns1123_subdomain, check_limit_range, nullptr},
};

}  // namespace

std::span<const KindRules> quota_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
