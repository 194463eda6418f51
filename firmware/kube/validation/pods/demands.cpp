// What containers and pods ask of a node: amounts, claims of devices, and how they are resized.

#include <format>

#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/validation/pods/pods.h"

namespace tripod::kube::validation {

namespace {

constexpr std::string_view huge_prefix = "hugepages-";

/// One of somebody else than Kubernetes, which is counted in pieces.
bool is_extended(std::string_view name) {
  return name.contains('/') && !name.contains("kubernetes.io/");
}

void check_name(const Scope& amounts, std::string_view name, bool of_pod) {
  if (name == "cpu" || name == "memory") return;
  const FieldPath path = amounts.path.key(name);
  const Complaints complaints = check_qualified_name(name);
  for (const std::string& complaint : complaints) amounts.add(invalid(path, name, complaint));
  if (!complaints.empty() || name.starts_with(huge_prefix)) return;
  if (of_pod) {
    amounts.add(not_supported(path, name, {"cpu", huge_prefix, "memory"}));
  } else if (!name.contains('/') && name != "ephemeral-storage") {
    amounts.add(invalid(path, name, "must be a standard resource for containers"));
  } else if (is_extended(name) && name.starts_with("requests.")) {
    amounts.add(invalid(path, name, "doesn't follow extended resource name standard"));
  }
}

void check_amount(const Scope& amounts, std::string_view name, std::string_view text) {
  const auto amount = Quantity::parse(text);
  if (!amount) return;
  const auto refuse = [&](std::string_view why) {
    amounts.add(invalid(amounts.path.key(name), text, why));
  };
  if (amount->is_negative()) return refuse(non_negative_wording);
  if (is_extended(name) && !amount->is_whole()) refuse("must be an integer");
  if (!name.starts_with(huge_prefix)) return;
  const auto page = Quantity::parse(name.substr(huge_prefix.size()));
  if (!page || page->value() <= 0 || amount->value() % page->value() != 0)
    refuse(std::format("{} is not positive integer multiple of {}", text, name));
}

void check_within_limit(const Scope& resources, std::string_view name, std::string_view text) {
  const bool exact = is_exact(name);
  const std::string_view limit_text = json::get_string(resources.value, "limits", name);
  if (exact && limit_text.empty()) {
    return resources.add(required(resources.path.child("limits"),
                                  "Limit must be set for non overcommitable resources"));
  }
  if (limit_text.empty() || limit_text == text) return;
  const auto request = Quantity::parse(text);
  const auto limit = Quantity::parse(limit_text);
  if (!request || !limit || (exact ? *request == *limit : *request <= *limit)) return;
  resources.add(invalid(resources.path.child("requests"), text,
                        std::format("must be {}equal to {} limit of {}",
                                    exact ? "" : "less than or ", name, limit_text)));
}

void check_claims(const Scope& resources, const Named& declared) {
  std::set<std::pair<std::string_view, std::string_view>> seen;
  resources.each("claims", [&](const Scope& claim, std::size_t) {
    const std::string_view name = claim.text("name");
    if (name.empty()) return claim.add(required(claim.path));
    if (!seen.emplace(name, claim.text("request")).second) claim.add(duplicate(claim.path, name));
    if (declared.contains(name)) return;
    FieldError unknown = not_found(claim.path, name);
    unknown.detail = "must be one of the names in pod.spec.resourceClaims";
    if (declared.empty()) unknown.detail += " which is empty";
    constexpr std::size_t told_bytes_max = 1024;
    std::string_view separator = ": ";
    for (auto one = declared.begin();
         one != declared.end() && unknown.detail.size() < told_bytes_max; ++one)
      unknown.detail.append(std::exchange(separator, ", "))
          .append(one->first.substr(0, told_bytes_max));
    claim.add(std::move(unknown));
  });
}

void check_requirements(const Scope& resources, const Named& claims, bool of_pod) {
  bool has_huge_pages = false;
  bool has_usual = false;
  for (std::string_view list : {"limits", "requests"}) {
    resources.with(list, [&](const Scope& amounts) {
      for (const auto& [key, value] : amounts.value.get_object()) {
        const std::string_view name = key;
        check_name(amounts, name, of_pod);
        check_amount(amounts, name, json::as_string(value));
        if (list == "requests") check_within_limit(resources, name, json::as_string(value));
        has_huge_pages = has_huge_pages || name.starts_with(huge_prefix);
        has_usual = has_usual || name == "cpu" || name == "memory";
      }
    });
  }
  if (has_huge_pages && !has_usual)
    resources.add(forbidden(resources.path, "HugePages require cpu or memory"));
  check_claims(resources, claims);
}

void check_resize_policy(const Scope& container, const json::Value& spec) {
  std::set<std::string_view> seen;
  container.each("resizePolicy", [&](const Scope& policy, std::size_t) {
    const FieldPath path = container.path.child("resizePolicy");
    const auto one_of = [&](std::string_view key, std::string_view first, std::string_view second) {
      const std::string_view found = policy.text(key);
      if (found == first || found == second) return;
      policy.add(found.empty() ? required(path) : not_supported(path, found, {first, second}));
    };
    if (!seen.insert(policy.text("resourceName")).second)
      policy.add(duplicate(policy.path, policy.text("resourceName")));
    one_of("resourceName", "cpu", "memory");
    one_of("restartPolicy", "NotRequired", "RestartContainer");
    if (json::get_string(spec, "restartPolicy") == "Never" &&
        policy.text("restartPolicy") != "NotRequired") {
      policy.add(invalid(path, policy.text("restartPolicy"),
                         "must be 'NotRequired' when `restartPolicy` is 'Never'"));
    }
  });
}

/// The pod asks for as much as its containers together, and none of them may take more than it.
void check_enough(const Scope& spec, const Scope& resources) {
  json::Value containers = spec.value;
  json::erase(containers, {"resources"});
  const Amounts together = pod_amounts(containers, "requests");
  for (const auto& [name, own] : amounts_of(resources.find("requests"))) {
    const auto sum = together.find(name);
    if (sum == together.end() || own >= sum->second) continue;
    resources.add(invalid(resources.path.child("requests").key(name), own.to_string(),
                          "must be greater than or equal to aggregate container requests of " +
                              sum->second.to_string()));
  }
  const Amounts limits = amounts_of(resources.find("limits"));
  spec.each("containers", [&](const Scope& container, std::size_t place) {
    for (const auto& [name, own] : amounts_of(json::find(container.value, "resources", "limits"))) {
      const auto limit = limits.find(name);
      if (limit == limits.end() || own <= limit->second) continue;
      resources.add(
          invalid(resources.path.child("containers").index(place).key(name).child("limits"),
                  own.to_string(),
                  "must be less than or equal to pod limits of " + limit->second.to_string()));
    }
  });
}

void check_declared_claim(const Scope& claim) {
  int sources = 0;
  for (std::string_view key : {"resourceClaimName", "resourceClaimTemplateName"}) {
    if (!claim.has(key)) continue;
    ++sources;
    claim.check(key, check_dns1123_subdomain(claim.text(key)));
  }
  if (sources == 1) return;
  claim.add(invalid(
      claim.path, claim.value,
      sources == 0
          ? "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`"
          : "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified"));
}

}  // namespace

bool is_exact(std::string_view resource) {
  return is_extended(resource) || resource.starts_with(huge_prefix);
}

void check_demands(const Scope& container, const json::Value& spec, const Named& claims) {
  container.with("resources",
                 [&](const Scope& resources) { check_requirements(resources, claims, false); });
  check_resize_policy(container, spec);
}

void check_amounts(const Scope& amounts) {
  for (const auto& [name, value] : amounts.value.get_object()) {
    check_name(amounts, name, false);
    check_amount(amounts, name, json::as_string(value));
  }
}

void check_pod_demands(const Scope& spec) {
  std::set<std::string_view> names;
  spec.each("resourceClaims", [&names](const Scope& claim, std::size_t) {
    const std::string_view name = claim.text("name");
    if (claim.require("name")) claim.check("name", check_dns1123_label(name));
    if (!name.empty() && !names.insert(name).second)
      claim.add(duplicate(claim.path.child("name"), name));
    check_declared_claim(claim);
  });
  spec.with("resources", [&spec](const Scope& resources) {
    if (resources.has("claims")) {
      resources.add(forbidden(resources.path.child("claims"),
                              "claims may not be set for Resources at pod-level"));
    }
    check_requirements(resources, by_name(json::get_array(spec.value, "resourceClaims")), true);
    check_enough(spec, resources);
  });
}

}  // namespace tripod::kube::validation
