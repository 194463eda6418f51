// Devices and claims on them: what ../../schema/resource.v1.rules cannot say.

#include "firmware/kube/cel/rules/devices.h"

#include <format>
#include <set>

#include "firmware/kube/validation/scheduling.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

constexpr std::string_view group = "resource.k8s.io";

void check_selectors(const Scope& owner, cel::Budget& budget) {
  owner.each("selectors", [&budget](const Scope& selector, std::size_t) {
    selector.with("cel", [&budget](const Scope& cel) {
      const std::string_view text = cel.text("expression");
      if (text.empty()) return;
      if (const auto compiled = cel::DeviceSelector::compile(text, &budget); !compiled)
        cel.add(invalid(cel.path.child("expression"), text, compiled.error()));
    });
  });
}

/// What a request asks for, or one of its alternatives.
void check_option(const Scope& option, cel::Budget& budget) {
  const std::int64_t count = json::get_int(option.value, "count").value_or(0);
  const bool all = option.text("allocationMode") == "All";
  if (all ? count != 0 : count <= 0) {
    option.add(invalid(
        option.path.child("count"), count,
        all ? "must not be specified when allocationMode is 'All'" : "must be greater than zero"));
  }
  check_selectors(option, budget);
}

/// Names of requests, and of their alternatives as "request/alternative".
using Names = std::set<std::string, std::less<>>;

Names check_requests(const Scope& devices) {
  Names names;
  cel::Budget budget(cel::DeviceSelector::object_steps_max);
  devices.each("requests", [&](const Scope& request, std::size_t) {
    const std::string name(request.text("name"));
    if (!names.insert(name).second) request.add(duplicate(request.path.child("name"), name));
    const json::Array* options = json::get_array(request.value, "firstAvailable");
    const bool has_options = options && !options->empty();
    if (!has_options && !request.has("exactly")) {
      request.add(
          required(request.path, "exactly one of `exactly` or `firstAvailable` is required"));
    }
    if (has_options && request.has("exactly")) {
      request.add(invalid(request.path,
                          "exactly one of `exactly` or `firstAvailable` is required, but multiple "
                          "fields are set"));
    }
    request.with("exactly", [&budget](const Scope& option) { check_option(option, budget); });
    request.each("firstAvailable", [&](const Scope& option, std::size_t) {
      const std::string_view own = option.text("name");
      // A longer name is refused anyway, and must not be copied for each alternative.
      constexpr std::size_t name_bytes_max = 63;
      if (!names.insert(std::format("{}/{}", name.substr(0, name_bytes_max), own)).second)
        option.add(duplicate(option.path.child("name"), own));
      check_option(option, budget);
    });
  });
  return names;
}

void check_references(const Scope& owner, const Names& names) {
  owner.each("requests", [&names](const Scope& name, std::size_t) {
    if (names.contains(json::as_string(name.value))) return;
    name.add(invalid(name.path, name.value,
                     "must be the name of a request in the claim or the name of a request and a "
                     "subrequest separated by '/'"));
  });
}

void check_claim_devices(const Scope& spec) {
  spec.with("devices", [](const Scope& devices) {
    const Names names = check_requests(devices);
    devices.each("constraints", [&names](const Scope& constraint, std::size_t) {
      check_references(constraint, names);
      if (constraint.has("matchAttribute") == constraint.has("distinctAttribute")) {
        constraint.add(required(constraint.path,
                                "exactly one of \"matchAttribute\" or \"distinctAttribute\" is "
                                "required"));
      }
    });
    devices.each("config", [&names](const Scope& config, std::size_t) {
      check_references(config, names);
      config.require("opaque");
    });
  });
}

void check_new_claim(const Scope& object) {
  object.with("spec", check_claim_devices);
}

void check_new_template(const Scope& object) {
  object.with("spec", [](const Scope& spec) { spec.with("spec", check_claim_devices); });
}

void check_new_class(const Scope& object) {
  cel::Budget budget(cel::DeviceSelector::object_steps_max);
  object.with("spec", [&budget](const Scope& spec) { check_selectors(spec, budget); });
}

/// What was stored was right when it came.
void check_class_update(const Scope& object, const json::Value& old) {
  const json::Value* now = json::find(object.value, "spec", "selectors");
  if (!json::equal_semantic(now, json::find(old, "spec", "selectors"))) check_new_class(object);
}

void check_slice(const Scope& object) {
  object.with("spec", [](const Scope& spec) {
    std::string given;
    int count = 0;
    for (std::string_view field :
         {"nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection"}) {
      if (!spec.has(field)) continue;
      given += std::format("{}`{}`", count++ > 0 ? ", " : "", field);
    }
    constexpr std::string_view rule =
        "exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is "
        "required";
    if (count == 0) spec.add(required(spec.path, rule));
    if (count > 1) {
      spec.add(invalid(spec.path, std::format("{{{}}}", given),
                       std::format("{}, but multiple fields are set", rule)));
    }
    std::set<std::string_view> names;
    spec.each("devices", [&names](const Scope& device, std::size_t) {
      const std::string_view name = device.text("name");
      if (!names.insert(name).second) device.add(duplicate(device.path.child("name"), name));
    });
  });
}

void check_taint_rule(const Scope& rule) {
  rule.with("spec", [](const Scope& spec) {
    spec.with("taint", [](const Scope& taint) {
      taint.check("value", check_label_value(taint.text("value")));
    });
    spec.with("deviceSelector", [](const Scope& selector) {
      if (!selector.has("pool") || !selector.require("pool")) return;
      for (const std::string_view part : split(selector.text("pool"), '/'))
        selector.check("pool", check_dns1123_subdomain(part));
    });
  });
}

constexpr KindRules rules[] = {
    {group, "DeviceTaintRule", check_dns1123_subdomain, check_taint_rule, nullptr},
    {group, "DeviceClass", check_dns1123_subdomain, nullptr, check_class_update, check_new_class},
    {group, "ResourceClaim", check_dns1123_subdomain, nullptr, nullptr, check_new_claim},
    {group, "ResourceClaimTemplate", check_dns1123_subdomain, nullptr, nullptr, check_new_template},
    {group, "ResourceSlice", check_dns1123_subdomain, check_slice, nullptr},
};

}  // namespace

std::span<const KindRules> device_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
