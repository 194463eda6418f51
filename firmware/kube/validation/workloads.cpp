// Kinds that make pods.

#include <format>
#include <set>

#include "firmware/kube/match/selector.h"
#include "firmware/kube/validation/rules.h"

namespace tripod::kube::validation {

namespace {

const json::Value* template_labels(const Scope& spec) {
  return json::find(spec.value, "template", "metadata", "labels");
}

void complain_of_template(const Scope& spec) {
  const json::Value* labels = template_labels(spec);
  spec.add(invalid(spec.path.child("template").child("metadata").child("labels"),
                   labels ? *labels : json::Value(),
                   "`selector` does not match template `labels`"));
}

void check_matches_template(const Scope& spec, const LabelSelector& selector) {
  if (!selector.everything() && !selector.matches(template_labels(spec)))
    complain_of_template(spec);
}

/// A template whose pods run until someone ends them.
void check_template(const Scope& spec, std::string_view kind) {
  spec.with("template", [kind](const Scope& pod_template) {
    check_pod_template(pod_template);
    const std::string_view policy = json::get_string(pod_template.value, "spec", "restartPolicy");
    if (policy != "Always") {
      pod_template.add(not_supported(pod_template.path.child("spec").child("restartPolicy"), policy,
                                     {"Always"}));
    }
    if (json::find(pod_template.value, "spec", "activeDeadlineSeconds")) {
      pod_template.add(
          forbidden(pod_template.path.child("spec").child("activeDeadlineSeconds"),
                    std::format("activeDeadlineSeconds in {} is not Supported", kind)));
    }
  });
}

void check_selector(const Scope& spec, std::string_view empty_wording) {
  const FieldPath path = spec.path.child("selector");
  const json::Value* selector = spec.find("selector");
  if (!selector || selector->is_null()) {
    if (!empty_wording.ends_with("daemonset")) spec.add(required(path));
    complain_of_template(spec);
    return;
  }
  validate_label_selector(selector, path, spec.errors);
  auto parsed = LabelSelector::from_object(selector);
  if (!parsed) {
    spec.add(invalid(path, *selector, "invalid label selector"));
    return;
  }
  if (parsed->everything()) spec.add(invalid(path, *selector, empty_wording));
  check_matches_template(spec, *parsed);
}

void check_selector_update(const Scope& object, const json::Value& old) {
  const json::Value* before = json::find(old, "spec");
  object.with("spec", [&](const Scope& spec) {
    if (before) check_immutable(spec, *before, "selector");
  });
}

void check_rolling_update(const Scope& strategy) {
  const json::Value* rolling = strategy.find("rollingUpdate");
  if (!rolling || !rolling->is_object()) {
    strategy.add(required(strategy.path.child("rollingUpdate"),
                          "this should be defaulted and never be nil"));
    return;
  }
  const Scope scope = strategy.at("rollingUpdate", *rolling);
  check_count_or_percent(scope, "maxUnavailable", true);
  check_count_or_percent(scope, "maxSurge");
  const json::Value* unavailable = scope.find("maxUnavailable");
  if (is_none(unavailable) && is_none(scope.find("maxSurge"))) {
    scope.add(invalid(scope.path.child("maxUnavailable"),
                      unavailable ? *unavailable : json::Value(0),
                      "may not be 0 when `maxSurge` is 0"));
  }
}

void check_deployment_strategy(const Scope& strategy) {
  if (!strategy.require("type")) return;
  const std::string_view type = strategy.text("type");
  if (type != "Recreate" && type != "RollingUpdate")
    strategy.add(not_supported(strategy.path, strategy.value, {"Recreate", "RollingUpdate"}));
  if (type == "RollingUpdate") check_rolling_update(strategy);
  if (type == "Recreate" && strategy.has("rollingUpdate")) {
    strategy.add(forbidden(strategy.path.child("rollingUpdate"),
                           "may not be specified when strategy `type` is 'Recreate'"));
  }
}

/// The spec, or an empty one, so that what must be there is missed.
template <typename Visit>
void with_spec(const Scope& object, const Visit& visit) {
  static const json::Value nothing = json::Object();
  const json::Value* spec = object.find("spec");
  visit(object.at("spec", spec ? *spec : nothing));
}

void check_deployment(const Scope& object) {
  with_spec(object, [](const Scope& spec) {
    spec.non_negative("replicas");
    check_selector(spec, "empty selector is invalid for deployment");
    check_template(spec, "ReplicaSet");
    spec.with("strategy", check_deployment_strategy);
    for (std::string_view key :
         {"minReadySeconds", "revisionHistoryLimit", "progressDeadlineSeconds"}) {
      spec.non_negative(key);
    }
    const auto deadline = json::get_int(spec.value, "progressDeadlineSeconds");
    if (deadline && *deadline <= json::get_int(spec.value, "minReadySeconds").value_or(0)) {
      spec.add(invalid(spec.path.child("progressDeadlineSeconds"), *deadline,
                       "must be greater than minReadySeconds"));
    }
  });
}

void check_replica_set(const Scope& object) {
  with_spec(object, [](const Scope& spec) {
    spec.non_negative("replicas");
    spec.non_negative("minReadySeconds");
    check_selector(spec, "empty selector is invalid for deployment");
    check_template(spec, "ReplicaSet");
  });
}

void check_daemon_strategy(const Scope& strategy) {
  const std::string_view type = strategy.text("type");
  if (type == "OnDelete") return;
  if (type != "RollingUpdate") {
    strategy.add(not_supported(strategy.path, strategy.value, {"RollingUpdate", "OnDelete"}));
    return;
  }
  if (!strategy.has("rollingUpdate")) strategy.add(required(strategy.path.child("rollingUpdate")));
  strategy.with("rollingUpdate", [](const Scope& rolling) {
    check_count_or_percent(rolling, "maxUnavailable", true);
    check_count_or_percent(rolling, "maxSurge", true);
    const json::Value* surge = rolling.find("maxSurge");
    const bool has_unavailable = !is_none(rolling.find("maxUnavailable"));
    if (has_unavailable && !is_none(surge)) {
      rolling.add(invalid(rolling.path.child("maxSurge"), *surge,
                          "may not be set when maxUnavailable is non-zero"));
    } else if (!has_unavailable && is_none(surge)) {
      rolling.add(required(rolling.path.child("maxUnavailable"), "cannot be 0 when maxSurge is 0"));
    }
  });
}

void check_daemon_set(const Scope& object) {
  with_spec(object, [](const Scope& spec) {
    spec.with("updateStrategy", check_daemon_strategy);
    check_selector(spec, "empty selector is invalid for daemonset");
    check_template(spec, "DaemonSet");
    spec.non_negative("minReadySeconds");
    spec.non_negative("revisionHistoryLimit");
  });
}

void check_stateful_strategy(const Scope& spec) {
  const json::Value* found = spec.find("updateStrategy");
  const std::string_view type = json::get_string(spec.value, "updateStrategy", "type");
  const FieldPath path = spec.path.child("updateStrategy");
  if (type.empty()) {
    spec.add(required(path));
  } else if (type != "RollingUpdate" && type != "OnDelete") {
    spec.add(invalid(path, *found, "must be 'RollingUpdate' or 'OnDelete'"));
  }
  const json::Value* rolling = json::find(spec.value, "updateStrategy", "rollingUpdate");
  if (!rolling || !rolling->is_object()) return;
  if (type == "OnDelete") {
    spec.add(invalid(path.child("rollingUpdate"), *rolling,
                     "only allowed for updateStrategy 'RollingUpdate'"));
    return;
  }
  const Scope scope{*rolling, path.child("rollingUpdate"), spec.errors};
  scope.non_negative("partition");
  if (!scope.has("maxUnavailable")) return;
  check_count_or_percent(scope, "maxUnavailable", true);
  const json::Value* most = scope.find("maxUnavailable");
  if (is_none(most)) scope.add(invalid(scope.path.child("maxUnavailable"), *most, "cannot be 0"));
}

/// The volumes of the claims are there as well, under the names of their templates.
json::Value with_claims(const Scope& spec) {
  const json::Value* found = spec.find("template");
  json::Value made = found ? *found : json::Value(json::Object());
  json::Array volumes;
  std::set<std::string_view> claims;
  spec.each("volumeClaimTemplates", [&](const Scope& claim, std::size_t) {
    const std::string_view name = json::get_string(claim.value, "metadata", "name");
    claims.insert(name);
    json::Value volume = json::Object();
    json::set(volume, {"name"}, json::Value(json::String(name)));
    json::set(volume, {"persistentVolumeClaim", "claimName"}, json::Value(json::String(name)));
    volumes.push_back(std::move(volume));
  });
  if (const json::Array* own = json::get_array(made, "spec", "volumes")) {
    for (const json::Value& volume : *own) {
      if (!claims.contains(json::get_string(volume, "name"))) volumes.push_back(volume);
    }
  }
  json::set(made, {"spec", "volumes"}, json::Value(std::move(volumes)));
  return made;
}

void check_stateful_set(const Scope& object) {
  with_spec(object, [](const Scope& spec) {
    if (const std::string_view policy = spec.text("podManagementPolicy");
        policy != "OrderedReady" && policy != "Parallel") {
      spec.add(invalid(spec.path.child("podManagementPolicy"), policy,
                       "must be 'OrderedReady' or 'Parallel'"));
    }
    check_stateful_strategy(spec);
    spec.with("ordinals", [](const Scope& ordinals) { ordinals.non_negative("start"); });
    spec.with("persistentVolumeClaimRetentionPolicy", [](const Scope& retention) {
      retention.one_of("whenDeleted", {"Retain", "Delete"});
      retention.one_of("whenScaled", {"Retain", "Delete"});
    });
    spec.each("volumeClaimTemplates",
              [](const Scope& claim, std::size_t) { claim.with("spec", check_claim_spec); });
    spec.non_negative("replicas");
    spec.non_negative("minReadySeconds");
    if (const std::string_view service = spec.text("serviceName"); !service.empty())
      spec.check("serviceName", check_dns1123_label(service));
    check_selector(spec, "empty selector is invalid for statefulset");
    const json::Value pods = with_claims(spec);
    check_template({json::Value{{"template", pods}}, spec.path, spec.errors}, "StatefulSet");
  });
}

/// Whatever is not named here stays as it was.
constexpr std::string_view stateful_set_changes[] = {"replicas",
                                                     "ordinals",
                                                     "template",
                                                     "updateStrategy",
                                                     "revisionHistoryLimit",
                                                     "persistentVolumeClaimRetentionPolicy",
                                                     "minReadySeconds"};

void check_stateful_set_update(const Scope& object, const json::Value& old) {
  const json::Value* now = object.find("spec");
  const json::Value* then = json::find(old, "spec");
  json::Value fixed_now = now ? *now : json::Value();
  json::Value fixed_then = then ? *then : json::Value();
  for (std::string_view key : stateful_set_changes) {
    json::erase(fixed_now, {key});
    json::erase(fixed_then, {key});
  }
  if (json::equal_semantic(&fixed_now, &fixed_then)) return;
  object.add(
      forbidden("spec",
                "updates to statefulset spec for fields other than 'replicas', 'ordinals', "
                "'template', 'updateStrategy', 'revisionHistoryLimit', "
                "'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"));
}

void check_revision(const Scope& object) {
  object.non_negative("revision");
  const json::Value* data = object.find("data");
  if (!data || data->is_null()) {
    object.add(required("data", "data is mandatory"));
  } else if (!data->is_object()) {
    object.add(required("data", "data must be a valid JSON object"));
  }
}

void check_revision_update(const Scope& object, const json::Value& old) {
  check_immutable(object, old, "data");
}

void check_pod_template_kind(const Scope& object) {
  object.with("template", check_pod_template);
}

void check_replication_controller(const Scope& object) {
  with_spec(object, [](const Scope& spec) {
    spec.non_negative("minReadySeconds");
    spec.non_negative("replicas");
    const json::Value* selector = spec.find("selector");
    if (!selector || !selector->is_object() || selector->get_object().empty()) {
      spec.add(required(spec.path.child("selector")));
    }
    if (!spec.has("template")) {
      spec.add(required(spec.path.child("template")));
      return;
    }
    check_matches_template(spec, LabelSelector::from_map(selector));
    check_template(spec, "ReplicationController");
  });
}

constexpr KindRules rules[] = {
    {"apps", "Deployment", check_dns1123_subdomain, check_deployment, check_selector_update},
    {"apps", "ReplicaSet", check_dns1123_subdomain, check_replica_set, check_selector_update},
    {"apps", "DaemonSet", check_dns1123_subdomain, check_daemon_set, check_selector_update},
    {"apps", "StatefulSet", check_dns1123_label, check_stateful_set, check_stateful_set_update},
    {"apps", "ControllerRevision", check_dns1123_subdomain, check_revision, check_revision_update},
    {"", "PodTemplate", check_dns1123_subdomain, check_pod_template_kind, nullptr},
    {"", "ReplicationController", check_dns1123_subdomain, check_replication_controller, nullptr},
};

}  // namespace

std::span<const KindRules> workload_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
