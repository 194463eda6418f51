// Pods: their spec, and what of it may change.

#include <format>

#include "firmware/kube/validation/pods/pods.h"

namespace tripod::kube {

namespace validation {
namespace {

void check_policies(const Scope& spec) {
  if (spec.require("restartPolicy")) spec.one_of("restartPolicy", {"Always", "OnFailure", "Never"});
  if (spec.require("dnsPolicy")) {
    spec.one_of("dnsPolicy", {"ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"});
  }
  const json::Array* servers = json::get_array(spec.value, "dnsConfig", "nameservers");
  if (spec.text("dnsPolicy") == "None" && !spec.has("dnsConfig")) {
    spec.add(required(spec.path.child("dnsConfig"),
                      "must provide `dnsConfig` when `dnsPolicy` is None"));
  } else if (spec.text("dnsPolicy") == "None" && (!servers || servers->empty())) {
    spec.add(required(spec.path.child("dnsConfig").child("nameservers"),
                      "must provide at least one DNS nameserver when `dnsPolicy` is None"));
  }
  spec.in_range("activeDeadlineSeconds", 1, INT32_MAX);
  spec.non_negative("terminationGracePeriodSeconds");
  spec.with("overhead", [](const Scope& all) { check_amounts(all.at("limits", all.value)); });
  spec.one_of("preemptionPolicy", {"Never", "PreemptLowerPriority"});
  if (json::get_bool(spec.value, "hostPID") &&
      json::get_bool(spec.value, "shareProcessNamespace")) {
    spec.add(invalid(spec.path.child("shareProcessNamespace"), true,
                     "ShareProcessNamespace and HostPID cannot both be enabled"));
  }
}

void check_names(const Scope& spec) {
  const auto subdomain = [&](std::string_view key) {
    if (!spec.text(key).empty()) spec.check(key, check_dns1123_subdomain(spec.text(key)));
  };
  for (std::string_view key :
       {"serviceAccountName", "nodeName", "priorityClassName", "runtimeClassName"}) {
    subdomain(key);
  }
  for (std::string_view key : {"hostname", "subdomain"}) {
    if (!spec.text(key).empty()) spec.check(key, check_dns1123_label(spec.text(key)));
  }
  spec.require("schedulerName");
  spec.each("hostAliases", [](const Scope& alias, std::size_t) {
    alias.check("ip", check_ip(alias.text("ip")));
    alias.each("hostnames", [](const Scope& host, std::size_t) {
      host.check_own(check_dns1123_subdomain(json::as_string(host.value)));
    });
  });
}

/// As sysctl.d(5) writes them: parts with '.' or '/' between them.
bool is_kernel_parameter(std::string_view name) {
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  for (;;) {
    const std::string_view part = name.substr(0, name.find_first_of("./"));
    if (part.empty() || !plain(part.front()) || !plain(part.back()) ||
        !std::ranges::all_of(part, [&](char c) { return plain(c) || c == '-' || c == '_'; }))
      return false;
    if (part.size() == name.size()) return true;
    name.remove_prefix(part.size() + 1);
  }
}

/// With which setting a pod shares the parameter with its node.
std::string_view sharer_of(std::string_view name) {
  if (name.starts_with("net.")) return "hostNetwork";
  for (std::string_view own : {"kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue."}) {
    if (name.starts_with(own)) return "hostIPC";
  }
  return {};
}

void check_sysctls(const Scope& spec, const Scope& context) {
  constexpr std::size_t length_max = 253;
  std::set<std::string_view> known;
  context.each("sysctls", [&](const Scope& each, std::size_t) {
    if (!each.require("name")) return;
    const std::string_view name = each.text("name");
    if (const std::string_view sharer = sharer_of(name);
        !sharer.empty() && json::get_bool(spec.value, sharer)) {
      each.add(invalid(each.path.child("name"), name,
                       std::format("may not be specified when '{}' is true", sharer)));
    }
    if (name.size() > length_max || !is_kernel_parameter(name)) {
      each.check("name",
                 {R"(must have at most 253 characters and match regex )"
                  R"(^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$)"});
    } else if (!known.insert(name).second) {
      each.add(duplicate(each.path.child("name"), name));
    }
  });
}

void check_resolver(const Scope& config) {
  const auto at_most = [&](std::string_view key, std::size_t count, std::string_view what) {
    const json::Array* list = json::get_array(config.value, key);
    if (list && list->size() > count) {
      config.add(invalid(config.path.child(key), *config.find(key),
                         std::format("must not have more than {} {}", count, what)));
    }
  };
  at_most("nameservers", 3, "nameservers");
  at_most("searches", 32, "search paths");
  config.each("nameservers", [](const Scope& server, std::size_t) {
    server.check_own(check_ip(json::as_string(server.value)));
  });
  config.each("searches", [](const Scope& search, std::size_t) {
    std::string domain(json::as_string(search.value));
    if (domain == ".") return;
    if (domain.ends_with('.')) domain.pop_back();
    std::ranges::replace(domain, '_', 'a');  // as names of services have them
    if (check_dns1123_subdomain(domain).empty()) return;
    search.check_own(
        {"a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', "
         "'-' or '.', "
         "and must start and end with an alphanumeric character (e.g. 'example.com', regex used "
         "for validation is "
         R"('_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*'))"});
  });
  config.each("options", [](const Scope& option, std::size_t) {
    if (option.text("name").empty()) option.add(required(option.path, "must not be empty"));
  });
}

void check_gates(const Scope& spec) {
  spec.each("readinessGates", [](const Scope& gate, std::size_t) {
    gate.check("conditionType", check_qualified_name(gate.text("conditionType")));
  });
  std::set<std::string_view> seen;
  spec.each("schedulingGates", [&seen](const Scope& gate, std::size_t) {
    const std::string_view name = gate.text("name");
    for (const std::string& complaint : check_qualified_name(name))
      gate.add(invalid(gate.path, name, complaint));
    if (!seen.insert(name).second) gate.add(duplicate(gate.path, name));
  });
  const json::Value* users = spec.find("hostUsers");
  if (!users || !users->is_bool() || users->get_bool()) return;
  for (std::string_view key : {"hostNetwork", "hostPID", "hostIPC"}) {
    if (json::get_bool(spec.value, key))
      spec.add(forbidden(spec.path.child(key), "when `hostUsers` is false"));
  }
}

void check_spec(const Scope& spec) {
  check_containers(spec, check_volumes(spec));
  check_policies(spec);
  check_names(spec);
  check_scheduling(spec);
  check_gates(spec);
  check_pod_demands(spec);
  check_pod_security(spec);
  spec.with("dnsConfig", check_resolver);
  spec.with("securityContext", [&spec](const Scope& context) { check_sysctls(spec, context); });
}

void check_pod(const Scope& object) {
  static const json::Value nothing = json::Object();
  const json::Value* spec = object.find("spec");
  check_spec(object.at("spec", spec ? *spec : nothing));
}

constexpr std::string_view changes_wording =
    "pod updates may not change fields other than "
    "`spec.containers[*].image`,`spec.initContainers[*].image`,"
    "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)";

/// True when both lists have the same number of containers; else says so.
bool same_count(const Scope& spec, const json::Value& old, std::string_view list) {
  const json::Array* now = json::get_array(spec.value, list);
  const json::Array* before = json::get_array(old, list);
  if ((now ? now->size() : 0) == (before ? before->size() : 0)) return true;
  spec.add(forbidden(spec.path.child(list), "pod updates may not add or remove containers"));
  return false;
}

void check_deadline_update(const Scope& spec, const json::Value& old) {
  const auto now = json::get_int(spec.value, "activeDeadlineSeconds");
  const auto before = json::get_int(old, "activeDeadlineSeconds");
  const FieldPath path = spec.path.child("activeDeadlineSeconds");
  if (before && !now) {
    spec.add(invalid(path, json::Value(), "must not update from a positive integer to nil value"));
  } else if (before && *now > *before) {
    spec.add(invalid(path, *now, "must be less than or equal to previous value"));
  }
}

void check_tolerations_update(const Scope& spec, const json::Value& old) {
  const json::Array* before = json::get_array(old, "tolerations");
  const json::Array* now = json::get_array(spec.value, "tolerations");
  if (!before) return;
  const auto all_but_seconds = [](const json::Value& toleration) {
    return std::array{json::get_string(toleration, "key"), json::get_string(toleration, "operator"),
                      json::get_string(toleration, "value"),
                      json::get_string(toleration, "effect")};
  };
  std::set<std::array<std::string_view, 4>> kept;
  if (now) {
    for (const json::Value& toleration : *now) kept.insert(all_but_seconds(toleration));
  }
  for (const json::Value& toleration : *before) {
    if (!kept.contains(all_but_seconds(toleration))) {
      spec.add(forbidden(spec.path.child("tolerations"),
                         "existing toleration can not be modified except its tolerationSeconds"));
      return;
    }
  }
}

/// The spec with what may change taken from `old`.
json::Value without_changeable(const json::Value& spec, const json::Value& old) {
  json::Value masked = spec;
  for (std::string_view list : {"containers", "initContainers"}) {
    const json::Array* before = json::get_array(old, list);
    json::Value* now = json::find(masked, list);
    if (!before || !now || !now->is_array()) continue;
    for (std::size_t i = 0; i < std::min(before->size(), now->get_array().size()); ++i) {
      if (const json::Value* image = json::find((*before)[i], "image")) {
        json::set(now->get_array()[i], {"image"}, *image);
      }
    }
  }
  for (std::string_view key : {"activeDeadlineSeconds", "tolerations", "schedulingGates"}) {
    if (const json::Value* value = json::find(old, key)) {
      json::set(masked, {key}, *value);
    } else {
      json::erase(masked, {key});
    }
  }
  if (json::get_int(old, "terminationGracePeriodSeconds").value_or(0) < 0 &&
      json::get_int(spec, "terminationGracePeriodSeconds") == 1) {
    json::set(masked, {"terminationGracePeriodSeconds"},
              *json::find(old, "terminationGracePeriodSeconds"));
  }
  return masked;
}

bool is_gated(const json::Value& spec) {
  const json::Array* gates = json::get_array(spec, "schedulingGates");
  return gates && !gates->empty();
}

/// All requirements of `before` are in `now`, in their order.
bool only_adds(const json::Value& now, const json::Value& before, std::string_view list) {
  const json::Array* kept = json::get_array(before, list);
  const json::Array* all = json::get_array(now, list);
  if (!kept) return true;
  if (!all || all->size() < kept->size()) return false;
  for (std::size_t i = 0; i < kept->size(); ++i) {
    if (!json::equal_semantic(&(*kept)[i], &(*all)[i])) return false;
  }
  return true;
}

/// Where a pod that still waits at its gates may go can be narrowed, not widened. Takes what was
/// changed so into `masked`, which is compared with `old` then.
void check_narrowing(const Scope& spec, const json::Value& old, json::Value& masked) {
  constexpr std::string_view required = "requiredDuringSchedulingIgnoredDuringExecution";
  const auto take = [&](json::Path path) {
    if (const json::Value* value = json::find(old, path)) {
      json::set(masked, path, *value);
    } else {
      json::erase(masked, path);
    }
  };
  if (const json::Object* labels = json::get_object(old, "nodeSelector")) {
    for (const auto& [label, value] : *labels) {
      const json::Value* now = json::find(spec.value, "nodeSelector", label);
      if (now && json::equal(*now, value)) continue;
      spec.add(
          invalid(spec.path.child("nodeSelector"),
                  spec.find("nodeSelector") ? *spec.find("nodeSelector") : json::Value(),
                  "only additions to spec.nodeSelector are allowed (no mutations or deletions)"));
      break;
    }
  }
  take({"nodeSelector"});
  const json::Value* affinity = json::find(spec.value, "affinity", "nodeAffinity");
  const json::Array* before =
      json::get_array(old, "affinity", "nodeAffinity", required, "nodeSelectorTerms");
  const json::Array* now =
      affinity ? json::get_array(*affinity, required, "nodeSelectorTerms") : nullptr;
  const FieldPath terms =
      spec.path.child("affinity").child("nodeAffinity").child(required).child("nodeSelectorTerms");
  if (before && !before->empty()) {
    if (!now || now->size() != before->size()) {
      spec.add(invalid(terms, now ? json::Value(*now) : json::Value(),
                       "no additions/deletions to non-empty NodeSelectorTerms list are allowed"));
    }
    for (std::size_t i = 0; now && i < std::min(before->size(), now->size()); ++i) {
      if (only_adds((*now)[i], (*before)[i], "matchExpressions") &&
          only_adds((*now)[i], (*before)[i], "matchFields"))
        continue;
      spec.add(invalid(terms.index(i), (*now)[i],
                       "only additions are allowed (no mutations or deletions)"));
    }
  }
  if (json::find(old, "affinity")) {
    take({"affinity", "nodeAffinity"});
  } else if (const json::Object* all = json::get_object(masked, "affinity");
             all && (all->empty() || (all->size() == 1 && all->contains("nodeAffinity")))) {
    json::erase(masked, {"affinity"});
  }
}

void check_gates_update(const Scope& spec, const json::Value& old) {
  std::set<std::string_view> known;
  if (const json::Array* before = json::get_array(old, "schedulingGates")) {
    for (const json::Value& gate : *before) known.insert(json::get_string(gate, "name"));
  }
  spec.each("schedulingGates", [&](const Scope& gate, std::size_t) {
    if (!known.contains(gate.text("name"))) {
      spec.add(forbidden(gate.path.child("name"),
                         std::format("only deletion is allowed, but found new scheduling gate '{}'",
                                     gate.text("name"))));
    }
  });
}

void check_pod_update(const Scope& object, const json::Value& old) {
  const json::Value* before = json::find(old, "spec");
  if (!before) return;
  object.with("spec", [before](const Scope& spec) {
    if (!same_count(spec, *before, "containers") || !same_count(spec, *before, "initContainers"))
      return;
    check_deadline_update(spec, *before);
    check_tolerations_update(spec, *before);
    check_gates_update(spec, *before);
    json::Value masked = without_changeable(spec.value, *before);
    if (is_gated(*before)) check_narrowing(spec, *before, masked);
    if (!json::equal_semantic(&masked, before)) spec.add(forbidden(spec.path, changes_wording));
  });
}

void check_pod_create(const Scope& object) {
  object.with("spec", [&object](const Scope& spec) {
    object.with("metadata",
                [&spec](const Scope& meta) { check_pod_annotations(meta, spec.value); });
    spec.each("volumes", [](const Scope& volume, std::size_t) {  // a template may leave it open
      volume.with("image", [](const Scope& image) { image.require("reference"); });
    });
    if (is_gated(spec.value) && !spec.text("nodeName").empty()) {
      spec.add(forbidden(spec.path.child("nodeName"),
                         "cannot be set until all schedulingGates have been cleared"));
    }
  });
  const json::Array* ephemeral = json::get_array(object.value, "spec", "ephemeralContainers");
  if (ephemeral && !ephemeral->empty()) {
    object.add(forbidden(object.path.child("spec").child("ephemeralContainers"),
                         "cannot be set on create"));
  }
}

constexpr KindRules rules[] = {
    {"", "Pod", check_dns1123_subdomain, check_pod, check_pod_update, check_pod_create}};

}  // namespace

std::span<const KindRules> pod_rules() {
  return rules;
}

void check_pod_template(const Scope& pod_template) {
  // As upstream's complaints have it: spec.template.labels.
  if (const json::Value* meta = pod_template.find("metadata")) {
    const Scope named{*meta, pod_template.path, pod_template.errors};
    check_labels_of(named, "labels");
    check_annotations(named);
    if (const json::Value* spec = pod_template.find("spec")) check_pod_annotations(named, *spec);
  }
  check_pod(pod_template);
  const json::Array* ephemeral = json::get_array(pod_template.value, "spec", "ephemeralContainers");
  if (ephemeral && !ephemeral->empty()) {
    pod_template.add(forbidden(pod_template.path.child("spec").child("ephemeralContainers"),
                               "ephemeral containers not allowed in pod template"));
  }
}

}  // namespace validation

}  // namespace tripod::kube
