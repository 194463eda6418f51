// Priority classes, runtime classes, flow schemas, priority levels and
// storage version migrations: what their tables of ../../schema cannot say.

#include <algorithm>
#include <cmath>
#include <format>

#include "firmware/kube/validation/parts.h"
#include "firmware/kube/validation/pods/pods.h"
#include "firmware/kube/validation/rules.h"

namespace tripod::kube::validation {

namespace {

constexpr std::int64_t user_priority_max = 1'000'000'000;
constexpr std::string_view system_prefix = "system-";
constexpr double hash_bits_max = 60;

struct SystemClass {
  std::string_view name;
  std::int64_t value;
};
constexpr SystemClass system_classes[] = {{"system-cluster-critical", 2'000'000'000},
                                          {"system-node-critical", 2'000'001'000}};

void check_priority_class(const Scope& object) {
  const std::string_view name = json::get_string(object.value, "metadata", "name");
  const std::int64_t value = json::get_int(object.value, "value").value_or(0);
  object.one_of("preemptionPolicy", {"PreemptLowerPriority", "Never"});
  if (!name.starts_with(system_prefix)) {
    if (value > user_priority_max) {
      object.add(
          forbidden("value", std::format("maximum allowed value of a user defined priority is {}",
                                         user_priority_max)));
    }
    return;
  }
  const auto known = std::ranges::find(system_classes, name, &SystemClass::name);
  std::string why;
  if (known == std::end(system_classes)) {
    why = std::format("{} is not a known system priority class", name);
  } else if (value != known->value) {
    why = std::format("value of {} PriorityClass must be {}", name, known->value);
  } else if (json::get_bool(object.value, "globalDefault")) {
    why = std::format("globalDefault of {} PriorityClass must be false", name);
  }
  if (!why.empty()) {
    object.add(
        forbidden("metadata.name",
                  std::format("priority class names with '{}' prefix are reserved for system "
                              "use only. error: {}",
                              system_prefix, why)));
  }
}

void check_priority_class_update(const Scope& object, const json::Value& old) {
  if (json::get_int(object.value, "value").value_or(0) != json::get_int(old, "value").value_or(0))
    object.add(forbidden("value", "may not be changed in an update."));
  check_immutable(object, old, "preemptionPolicy");
}

void check_runtime_class(const Scope& object) {
  object.with("overhead", [](const Scope& overhead) {
    overhead.with("podFixed", [&overhead](const Scope& fixed) {
      check_amounts(overhead.at("limits", fixed.value));
    });
  });
  object.with("scheduling", check_scheduling);
}

void check_verbs(const Scope& rule) {
  const std::vector<std::string_view> known = {
      "create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "watch"};
  check_lone_wildcard(rule, "verbs", "verbs");
  bool is_odd = false;
  rule.each("verbs", [&](const Scope& verb, std::size_t) {
    const std::string_view name = json::as_string(verb.value);
    is_odd = is_odd || (name != "*" && !std::ranges::contains(known, name));
  });
  if (is_odd) rule.add(not_supported(rule.path.child("verbs"), *rule.find("verbs"), known));
}

void check_path_rule(const Scope& rule) {
  check_verbs(rule);
  check_lone_wildcard(rule, "nonResourceURLs", "non-resource URLs");
  rule.each("nonResourceURLs", [](const Scope& url, std::size_t) {
    const std::string_view path = json::as_string(url.value);
    if (path == "*") return;
    if (!path.starts_with('/')) return url.check_own({"must start with slash"});
    if (path.contains('*') && (path.find('*') + 1 != path.size() || !path.ends_with("/*")))
      url.check_own({"wildcard can only do suffix matching"});
  });
}

void check_resource_rule(const Scope& rule) {
  check_verbs(rule);
  check_lone_wildcard(rule, "apiGroups", "api groups");
  check_lone_wildcard(rule, "resources", "resources");
  check_lone_wildcard(rule, "namespaces", "namespaces");
  const json::Array* namespaces = json::get_array(rule.value, "namespaces");
  if ((!namespaces || namespaces->empty()) && !json::get_bool(rule.value, "clusterScope")) {
    rule.add(required(rule.path.child("namespaces"),
                      "resource rules that are not cluster scoped must supply at least one "
                      "namespace"));
  }
}

void check_subject(const Scope& subject) {
  struct Kind {
    std::string_view name;
    std::string_view field;
  };
  constexpr Kind kinds[] = {
      {"Group", "group"}, {"ServiceAccount", "serviceAccount"}, {"User", "user"}};
  const std::string_view kind = subject.text("kind");
  if (std::ranges::find(kinds, kind, &Kind::name) == std::end(kinds)) {
    subject.add(
        not_supported(subject.path.child("kind"), kind, {"Group", "ServiceAccount", "User"}));
    return;
  }
  for (const Kind& one : kinds) {
    const FieldPath path = subject.path.child(one.field);
    if (one.name == kind && !subject.has(one.field)) {
      subject.add(required(
          path, std::format("{} is required when subject kind is '{}'", one.field, one.name)));
    }
    if (one.name != kind && subject.has(one.field)) {
      subject.add(forbidden(
          path, std::format("{} is forbidden when subject kind is not '{}'", one.field, one.name)));
    }
  }
}

void check_flow_schema(const Scope& schema) {
  const std::string_view name = json::get_string(schema.value, "metadata", "name");
  schema.with("spec", [name](const Scope& spec) {
    if (json::get_int(spec.value, "matchingPrecedence") == 1 && name != "exempt") {
      spec.add(invalid(spec.path.child("matchingPrecedence"), 1,
                       "only the schema named 'exempt' may have matchingPrecedence 1"));
    }
    spec.each("rules", [](const Scope& rule, std::size_t) {
      rule.each("subjects", [](const Scope& subject, std::size_t) { check_subject(subject); });
      rule.each("resourceRules", [](const Scope& one, std::size_t) { check_resource_rule(one); });
      rule.each("nonResourceRules", [](const Scope& one, std::size_t) { check_path_rule(one); });
      const json::Array* resource = json::get_array(rule.value, "resourceRules");
      const json::Array* others = json::get_array(rule.value, "nonResourceRules");
      if ((!resource || resource->empty()) && (!others || others->empty())) {
        rule.add(required(
            rule.path, "at least one of resourceRules and nonResourceRules has to be non-empty"));
      }
    });
  });
}

void check_queuing(const Scope& queuing) {
  const std::int64_t queues = json::get_int(queuing.value, "queues").value_or(0);
  const std::int64_t hand = json::get_int(queuing.value, "handSize").value_or(0);
  const FieldPath path = queuing.path.child("handSize");
  if (queues <= 0 || hand <= 0) return;
  if (hand > queues) {
    queuing.add(invalid(path, hand, std::format("should not be greater than queues ({})", queues)));
  } else if (std::ceil(std::log2(static_cast<double>(queues)) * static_cast<double>(hand)) >
             hash_bits_max) {
    queuing.add(
        invalid(path, hand,
                std::format("required entropy bits of deckSize {} and handSize {} should not "
                            "be greater than {}",
                            queues, hand, hash_bits_max)));
  }
}

void check_priority_level(const Scope& level) {
  const std::string_view name = json::get_string(level.value, "metadata", "name");
  level.with("spec", [name](const Scope& spec) {
    const std::string_view type = spec.text("type");
    if ((name == "exempt") != (type == "Exempt")) {
      spec.add(invalid(spec.path.child("type"), type,
                       "must be 'Exempt' if and only if `name` is 'exempt'"));
    }
    if (type == "Exempt" && spec.has("limited"))
      spec.add(forbidden(spec.path.child("limited"), "must be nil if the type is not Limited"));
    if (type != "Limited") return;
    if (spec.has("exempt"))
      spec.add(forbidden(spec.path.child("exempt"), "must be nil if the type is Limited"));
    if (!spec.has("limited")) {
      spec.add(required(spec.path.child("limited"), "must not be empty when type is Limited"));
    }
    spec.with("limited", [](const Scope& limited) {
      limited.with("limitResponse", [](const Scope& response) {
        const bool is_queue = response.text("type") == "Queue";
        const FieldPath path = response.path.child("queuing");
        if (is_queue && !response.has("queuing")) {
          response.add(
              required(path, "must not be empty if limited.limitResponse.type is Limited"));
        } else if (!is_queue && response.has("queuing")) {
          response.add(forbidden(path, "must be nil if limited.limitResponse.type is not Limited"));
        }
        response.with("queuing", check_queuing);
      });
    });
  });
}

void check_migration(const Scope& object) {
  if (json::get_string(object.value, "spec", "resource", "resource").empty())
    object.add(required("spec.resource.resource", "resource is required"));
}

constexpr KindRules rules[] = {
    {"scheduling.k8s.io", "PriorityClass", check_dns1123_subdomain, check_priority_class,
     check_priority_class_update},
    {"node.k8s.io", "RuntimeClass", check_dns1123_subdomain, check_runtime_class, nullptr},
    {"flowcontrol.apiserver.k8s.io", "FlowSchema", check_dns1123_subdomain, check_flow_schema,
     nullptr},
    {"flowcontrol.apiserver.k8s.io", "PriorityLevelConfiguration", check_dns1123_subdomain,
     check_priority_level, nullptr},
    {"storagemigration.k8s.io", "StorageVersionMigration", check_dns1123_subdomain, check_migration,
     nullptr},
};

}  // namespace

std::span<const KindRules> cluster_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
