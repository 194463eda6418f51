// PodSecurity: which of the standards a namespace demands, by its labels, and what comes of it.

#include <algorithm>
#include <format>
#include <map>
#include <optional>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/admission/pod_security/checks.h"
#include "firmware/kube/object.h"
#include "platform/base/concat.h"
#include "platform/base/text.h"

namespace tripod::apiserver::admission {

namespace {

constexpr int latest = 10'000;
constexpr std::size_t pods_judged_max = 500;  // when a namespace changes its level

constexpr std::string_view level_names[] = {"privileged", "baseline", "restricted"};

struct Standard {
  Level level = Level::privileged;
  int version = latest;

  bool operator==(const Standard&) const = default;
  std::string text() const {
    const std::string_view name = level_names[static_cast<std::size_t>(level)];
    return version == latest ? std::format("{}:latest", name)
                             : std::format("{}:v1.{}", name, version);
  }
};

struct Policy {
  Standard enforce;
  Standard audit;
  Standard warn;
  kube::FieldErrors errors;
};

/// Reads pod-security.kubernetes.io/MODE and MODE-version, or what stands for them in `defaults`.
/// True when the namespace says a level, and that is known.
bool read(const json::Value& name_space, const json::Value& defaults, std::string_view mode,
          Level if_unknown, Standard& standard, kube::FieldErrors& errors) {
  const auto label = [&](std::string_view suffix) {
    return concat({"pod-security.kubernetes.io/", mode, suffix});
  };
  const auto refuse = [&](const std::string& key, std::string_view value, std::string_view why) {
    errors.push_back(kube::invalid(kube::FieldPath("metadata.labels").key(key), value, why));
  };
  const auto said = [&](std::string_view suffix) {
    return json::find(name_space, "metadata", "labels", label(suffix));
  };
  const auto value_of = [&](std::string_view suffix) {
    const json::Value* own = said(suffix);
    return own ? own : json::find(defaults, concat({mode, suffix}));
  };
  bool known = false;
  if (const json::Value* value = value_of("")) {
    const auto* found = std::ranges::find(level_names, json::as_string(*value));
    known = found != std::end(level_names);
    standard.level = known ? static_cast<Level>(found - level_names) : if_unknown;
    if (!known) {
      refuse(label(""), json::as_string(*value), "must be one of privileged, baseline, restricted");
    }
  }
  if (const json::Value* value = value_of("-version")) {
    const std::string_view text = json::as_string(*value);
    standard.version = latest;
    const bool has_digits = text.starts_with("v1.") && text.size() > 3 && text[3] != '-' &&
                            (text[3] != '0' || text.size() == 4);
    if (const auto minor = has_digits ? to_number<int>(text.substr(3)) : std::nullopt) {
      standard.version = std::min(*minor, latest - 1);
    } else if (text != "latest") {
      refuse(label("-version"), text, "must be \"latest\" or \"v1.x\"");
    }
  }
  return known && said("");
}

Policy policy_of(const json::Value& name_space, const json::Value& defaults) {
  Policy policy;
  const bool enforced =
      read(name_space, defaults, "enforce", Level::restricted, policy.enforce, policy.errors);
  read(name_space, defaults, "audit", Level::privileged, policy.audit, policy.errors);
  read(name_space, defaults, "warn", Level::privileged, policy.warn, policy.errors);
  const bool says_warn =
      json::find(name_space, "metadata", "labels", "pod-security.kubernetes.io/warn") != nullptr;
  if (!says_warn && enforced && policy.enforce.level > policy.warn.level) {
    policy.warn.level = policy.enforce.level;
    if (!json::find(name_space, "metadata", "labels", "pod-security.kubernetes.io/warn-version"))
      policy.warn.version = policy.enforce.version;
  }
  return policy;
}

bool is_listed(const std::vector<std::string>& list, std::string_view name) {
  return std::ranges::find(list, name) != list.end();
}

/// Adds what the pods that are there already do against a new level.
void warn_of_pods(Write& write, std::string_view name, const Standard& enforce) {
  struct Offenders {
    std::string first;
    std::size_t count = 0;
  };
  std::map<std::string, Offenders> by_reason;
  const auto all = write.cluster.list(pods, name, pods_judged_max);
  for (const json::Value* pod : all) {
    if (is_listed(write.exemptions.runtime_classes,
                  json::get_string(*pod, "spec", "runtimeClassName")))
      continue;
    const Violations found = judge(enforce.level, enforce.version, *pod);
    if (found.empty()) continue;
    Offenders& offenders = by_reason[found.reasons];
    if (offenders.count++ == 0) offenders.first = kube::name_of(*pod);
  }
  if (const std::size_t count = write.cluster.count(pods, name); count > all.size()) {
    write.warnings.push_back(
        std::format("new PodSecurity enforce level only checked against the first {} of {} "
                    "existing pods",
                    all.size(), count));
  }
  if (by_reason.empty()) return;
  write.warnings.push_back(
      std::format("existing pods in namespace {} violate the new PodSecurity enforce level {}",
                  kube::go_quote(name), kube::go_quote(enforce.text())));
  std::vector<std::string> texts;
  for (const auto& [reason, offenders] : by_reason) {
    std::string others;
    if (offenders.count == 2) others = " (and 1 other pod)";
    if (offenders.count > 2) others = std::format(" (and {} other pods)", offenders.count - 1);
    texts.push_back(std::format("{}{}: {}", offenders.first, others, reason));
  }
  std::ranges::sort(texts);
  write.warnings.insert(write.warnings.end(), texts.begin(), texts.end());
}

kube::Outcome<> check_namespace(Write& write) {
  if (write.operation == Operation::remove) return {};
  const json::Value& defaults = write.exemptions.defaults;
  const Policy policy = policy_of(write.object, defaults);
  const Policy before = write.old ? policy_of(*write.old, defaults) : Policy();
  const std::string_view name = kube::name_of(write.object);
  // What was wrong already may stay.
  if (!policy.errors.empty() &&
      (!write.old || kube::join(policy.errors) != kube::join(before.errors))) {
    return std::unexpected(kube::errors::invalid({"", "Namespace"}, name, policy.errors));
  }
  const Standard& enforce = policy.enforce;
  const bool stricter = enforce.level > before.enforce.level ||
                        (enforce != before.enforce && enforce.version != before.enforce.version);
  if (write.old && enforce.level != Level::privileged && stricter &&
      !is_listed(write.exemptions.namespaces, name))
    warn_of_pods(write, name, enforce);
  return {};
}

/// Only other images make another pod of it.
bool is_significant(const json::Value& now, const json::Value& before) {
  for (std::string_view list : {"initContainers", "containers", "ephemeralContainers"}) {
    const json::Array* current = json::get_array(now, "spec", list);
    const json::Array* old = json::get_array(before, "spec", list);
    const std::size_t count = current ? current->size() : 0;
    if (count != (old ? old->size() : 0)) return true;
    for (std::size_t i = 0; i < count; ++i) {
      if (json::get_string((*current)[i], "image") != json::get_string((*old)[i], "image"))
        return true;
    }
  }
  return false;
}

/// Where kinds that make pods have their template.
struct Template {
  kube::GroupResource resource;
  std::string_view path;
};
constexpr Template templates[] = {
    {{"", "podtemplates"}, "template"},
    {{"", "replicationcontrollers"}, "spec.template"},
    {{"apps", "replicasets"}, "spec.template"},
    {{"apps", "deployments"}, "spec.template"},
    {{"apps", "statefulsets"}, "spec.template"},
    {{"apps", "daemonsets"}, "spec.template"},
    {{"batch", "jobs"}, "spec.template"},
    {{"batch", "cronjobs"}, "spec.jobTemplate.spec.template"},
};

/// The pod, or the template, that the write is about; null when it is about neither.
const json::Value* pod_in(const Write& write) {
  const kube::GroupResource resource = write.row.group_resource();
  const std::string_view part = write.context.subresource;
  if (resource == pods) {
    const bool counts = part.empty() || part == "ephemeralcontainers" || part == "resize";
    return counts && (!write.old || is_significant(write.object, *write.old)) ? &write.object
                                                                              : nullptr;
  }
  if (!part.empty()) return nullptr;
  const auto* found = std::ranges::find(templates, resource, &Template::resource);
  return found == std::end(templates) ? nullptr : value_at(write.object, found->path);
}

}  // namespace

kube::FieldErrors check_pod_security_defaults(const json::Value& defaults) {
  return policy_of({}, defaults).errors;
}

kube::Outcome<> check_pod_security(Write& write) {
  if (write.is_of(namespaces)) return check_namespace(write);
  const json::Value* pod =
      write.operation == Operation::remove || !write.row.namespaced ? nullptr : pod_in(write);
  if (!pod || is_listed(write.exemptions.namespaces, write.name_space) ||
      is_listed(write.exemptions.usernames, write.context.user.user) ||
      is_listed(write.exemptions.runtime_classes,
                json::get_string(*pod, "spec", "runtimeClassName")))
    return {};
  const json::Value* name_space = write.cluster.find(namespaces, {}, write.name_space);
  if (!name_space) return {};
  const Policy policy = policy_of(*name_space, write.exemptions.defaults);
  if (const Violations audited = judge(policy.audit.level, policy.audit.version, *pod);
      write.request && !audited.empty()) {
    write.request->remarks["pod-security.kubernetes.io/audit-violations"] = std::format(
        "would violate PodSecurity {}: {}", kube::go_quote(policy.audit.text()), audited.details);
  }
  if (pod == &write.object) {
    const Violations found = judge(policy.enforce.level, policy.enforce.version, *pod);
    if (!found.empty()) {
      return write.refuse(std::format("violates PodSecurity {}: {}",
                                      kube::go_quote(policy.enforce.text()), found.details));
    }
  }
  const Violations found = judge(policy.warn.level, policy.warn.version, *pod);
  if (!found.empty()) {
    write.warnings.push_back(std::format("would violate PodSecurity {}: {}",
                                         kube::go_quote(policy.warn.text()), found.details));
  }
  return {};
}

}  // namespace tripod::apiserver::admission
