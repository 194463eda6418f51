// What extends the API beside custom kinds: webhooks, admission policies, other API servers. Their
// tables are in ../../schema.

#include <format>
#include <set>

#include "firmware/kube/cel/rules/policies.h"
#include "firmware/kube/validation/rules.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

/// Of a webhook: https, a host, a path, and nothing else.
void check_url(const Scope& client) {
  constexpr std::string_view form = "; desired format: https://host[/path]";
  const FieldPath path = client.path.child("url");
  std::string_view rest = client.text("url");
  const auto take_after = [&rest](char mark) {
    const std::size_t at = std::min(rest.find(mark), rest.size());
    const std::string_view taken = rest.substr(std::min(at + 1, rest.size()));
    rest = rest.substr(0, at);
    return taken;
  };
  const std::string_view fragment = take_after('#'), query = take_after('?');
  const std::size_t colon = rest.find("://");
  const std::string_view scheme = colon == rest.npos ? std::string_view() : rest.substr(0, colon);
  std::string_view host = colon == rest.npos ? std::string_view() : rest.substr(colon + 3);
  host = host.substr(0, host.find('/'));
  const std::size_t at = host.rfind('@');
  if (lower(scheme) != "https") {
    client.add(
        invalid(path, scheme, std::format("'https' is the only allowed URL scheme{}", form)));
  }
  if (host.substr(at + 1).empty())  // npos + 1 is 0
    client.add(invalid(path, "", std::format("host must be specified{}", form)));
  if (at != host.npos) {
    client.add(invalid(path, host.substr(0, at), "user information is not permitted in the URL"));
  }
  if (!fragment.empty())
    client.add(invalid(path, fragment, "fragments are not permitted in the URL"));
  if (!query.empty())
    client.add(invalid(path, query, "query parameters are not permitted in the URL"));
}

/// Each step of a service's path is a name.
void check_service_path(const Scope& service) {
  const std::string_view text = service.text("path");
  const auto refuse = [&](std::string_view why) {
    service.add(invalid(service.path.child("path"), text, why));
  };
  if (text.empty() || text == "/") return;
  if (!text.starts_with('/')) refuse("must start with a '/'");
  std::string_view rest = text.substr(1);
  if (rest.ends_with('/') && rest != "/") rest.remove_suffix(1);
  for (std::size_t i = 0; rest.data(); ++i) {
    const std::string_view step = rest.substr(0, rest.find('/'));
    rest = step.size() == rest.size() ? std::string_view() : rest.substr(step.size() + 1);
    if (step.empty()) refuse(std::format("segment[{}] may not be empty", i));
    if (step.empty() && text == "//") return;
    const Complaints complaints = step.empty() ? Complaints() : check_dns1123_subdomain(step);
    for (const std::string& complaint : complaints)
      refuse(std::format("segment[{}]: {}", i, complaint));
  }
}

}  // namespace

void check_client(const Scope& owner, std::string_view key) {
  static const json::Value nothing = json::Object();
  const json::Value* found = owner.find(key);
  const Scope client = owner.at(key, found ? *found : nothing);
  if (client.has("url") == client.has("service")) {
    owner.add(required(client.path, "exactly one of url or service is required"));
    return;
  }
  if (client.has("url")) check_url(client);
  client.with("service", [](const Scope& service) {
    service.require("name");
    service.require("namespace");
    const std::int64_t port = json::get_int(service.value, "port").value_or(443);
    for (const std::string& complaint : check_port_number(port)) {
      service.add(invalid(service.path.child("port"), port,
                          std::format("port is not valid: {}", complaint)));
    }
    check_service_path(service);
  });
}

void check_review_versions(const Scope& webhook, std::string_view key, std::string_view lacking) {
  const FieldPath path = webhook.path.child(key);
  std::set<std::string_view> seen;
  webhook.each(key, [&seen](const Scope& version, std::size_t) {
    const std::string_view name = json::as_string(version.value);
    if (!seen.insert(name).second) {
      version.add(invalid(version.path, name, "duplicate version"));
      return;
    }
    for (const std::string& complaint : check_dns1035_label(name))
      version.add(invalid(version.path, name, complaint));
  });
  if (seen.empty()) {
    webhook.add(required(path, lacking));
  } else if (!seen.contains("v1") && !seen.contains("v1beta1")) {
    webhook.add(invalid(path, *webhook.find(key), "must include at least one of v1, v1beta1"));
  }
}

namespace {

constexpr std::string_view admission = "admissionregistration.k8s.io";

void check_operation_rule(const Scope& rule) {
  check_lone_wildcard(rule, "operations", "operations");
  check_lone_wildcard(rule, "apiGroups", "API groups");
  check_lone_wildcard(rule, "apiVersions", "API versions");
  const json::Array* resources = json::get_array(rule.value, "resources");
  if (!resources || resources->size() < 2) return;
  const auto has = [resources](auto is_meant) {
    return std::ranges::any_of(
        *resources, [&](const json::Value& one) { return is_meant(json::as_string(one)); });
  };
  const FieldPath path = rule.path.child("resources");
  if (has([](std::string_view name) { return name == "*/*"; })) {
    rule.add(invalid(path, json::Value(*resources),
                     "if '*/*' is present, must not specify other resources"));
  }
  if (has([](std::string_view name) { return name == "*"; }) &&
      has([](std::string_view name) { return name != "*" && !name.contains('/'); })) {
    rule.add(invalid(path, json::Value(*resources),
                     "if '*' is present, must not specify other resources without subresources"));
  }
}

/// With a domain: "policy.example.com".
void check_full_name(const Scope& object, std::string_view key) {
  if (!object.require(key)) return;
  const std::string_view name = object.text(key);
  const Complaints complaints = check_dns1123_subdomain(name);
  object.check(key, complaints);
  if (complaints.empty() && std::ranges::count(name, '.') < 2) {
    object.add(invalid(object.path.child(key), name,
                       "should be a domain with at least three segments separated by dots"));
  }
}

void check_webhooks(const Scope& object) {
  std::set<std::string_view> names;
  cel::Budget budget;
  object.each("webhooks", [&names, &budget](const Scope& webhook, std::size_t) {
    check_full_name(webhook, "name");
    const std::string_view name = webhook.text("name");
    if (!name.empty() && !names.insert(name).second)
      webhook.add(duplicate(webhook.path.child("name"), name));
    webhook.each("rules", [](const Scope& rule, std::size_t) { check_operation_rule(rule); });
    check_client(webhook, "clientConfig");
    check_review_versions(webhook, "admissionReviewVersions", "must specify one of v1, v1beta1");
    cel::check_policy(webhook.value, webhook.path, webhook.errors, budget);
  });
}

void check_policy_binding(const Scope& binding) {
  binding.with("spec", [](const Scope& spec) {
    if (spec.require("policyName"))
      spec.check("policyName", check_dns1123_subdomain(spec.text("policyName")));
    spec.with("paramRef", [](const Scope& reference) {
      if (reference.has("name") == reference.has("selector")) {
        reference.add(reference.has("name")
                          ? forbidden(reference.path.child("name"),
                                      "name and selector are mutually exclusive")
                          : required(reference.path, "one of name or selector must be specified"));
      }
    });
  });
}

void check_policy(const Scope& policy) {
  policy.with("spec", [](const Scope& spec) {
    if (!spec.has("matchConstraints")) spec.add(required(spec.path.child("matchConstraints")));
    spec.with("matchConstraints", [](const Scope& match) {
      match.each("resourceRules",
                 [](const Scope& rule, std::size_t) { check_operation_rule(rule); });
      const json::Array* rules = json::get_array(match.value, "resourceRules");
      if (!rules || rules->empty()) match.add(required(match.path.child("resourceRules")));
    });
  });
}

void check_validating_policy(const Scope& policy) {
  check_policy(policy);
  policy.with("spec",
              [](const Scope& spec) { cel::check_policy(spec.value, spec.path, spec.errors); });
}

void check_mutation(const Scope& mutation) {
  const std::string_view type = mutation.text("patchType");
  const bool is_patch = type == "JSONPatch";
  const std::string_view wanted = is_patch ? "jsonPatch" : "applyConfiguration";
  const std::string_view other = is_patch ? "applyConfiguration" : "jsonPatch";
  if (!mutation.has(wanted)) {
    mutation.add(required(mutation.path.child(wanted),
                          std::format("must be specified when patchType is {}", type)));
  }
  if (mutation.has(other)) {
    mutation.add(invalid(mutation.path.child(other), *json::find(mutation.value, other),
                         std::format("must not be specified when patchType is {}", type)));
  }
}

void check_mutating_policy(const Scope& policy) {
  check_validating_policy(policy);
  policy.with("spec", [](const Scope& spec) {
    spec.require("mutations");
    spec.each("mutations", [](const Scope& mutation, std::size_t) {
      if (mutation.require("patchType")) check_mutation(mutation);
    });
  });
}

void check_api_service(const Scope& object) {
  object.with("spec", [&object](const Scope& spec) {
    const std::string_view group = spec.text("group");
    const std::string_view version = spec.text("version");
    const std::string_view name = json::get_string(object.value, "metadata", "name");
    const std::string wanted = std::format("{}.{}", version, group);
    if (name != wanted) {
      object.add(invalid("metadata.name", name,
                         std::format("must be `spec.version+\".\"+spec.group`: \"{}\"", wanted)));
    }
    if (group.empty() && version != "v1") {
      spec.add(required(spec.path.child("group"),
                        "only v1 may have an empty group and it better be legacy kube"));
    }
    const bool trusts_all = json::get_bool(spec.value, "insecureSkipTLSVerify");
    const FieldPath skip = spec.path.child("insecureSkipTLSVerify");
    if (spec.has("service")) {
      if (trusts_all && !spec.text("caBundle").empty())
        spec.add(invalid(skip, true, "may not be true if caBundle is present"));
      return;
    }
    if (!spec.text("caBundle").empty()) {
      spec.add(invalid(spec.path.child("caBundle"),
                       std::format("{} bytes", spec.text("caBundle").size() / 4 * 3),
                       "local APIServices may not have a caBundle"));
    }
    if (trusts_all)
      spec.add(invalid(skip, true, "local APIServices may not have insecureSkipTLSVerify"));
  });
}

constexpr KindRules rules[] = {
    {admission, "ValidatingWebhookConfiguration", check_dns1123_subdomain, check_webhooks, nullptr},
    {admission, "MutatingWebhookConfiguration", check_dns1123_subdomain, check_webhooks, nullptr},
    {admission, "ValidatingAdmissionPolicy", check_dns1123_subdomain, check_validating_policy,
     nullptr},
    {admission, "MutatingAdmissionPolicy", check_dns1123_subdomain, check_mutating_policy, nullptr},
    {admission, "ValidatingAdmissionPolicyBinding", check_dns1123_subdomain, check_policy_binding,
     nullptr},
    {admission, "MutatingAdmissionPolicyBinding", check_dns1123_subdomain, check_policy_binding,
     nullptr},
    {"apiregistration.k8s.io", "APIService", check_path_segment, check_api_service, nullptr},
};

}  // namespace

std::span<const KindRules> extension_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
