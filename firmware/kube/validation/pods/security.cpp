// Security contexts of pods and containers, and what of them each operating system has.

#include "firmware/kube/validation/pods/pods.h"
#include "platform/base/concat.h"

namespace tripod::kube::validation {

namespace {

/// True: it names a profile of the node, as its type wants.
bool check_profile(const Scope& profile, std::string_view field, std::string_view what) {
  if (!profile.require("type", concat({"type is required when ", field, " is set"}))) return false;
  profile.one_of("type", {"Localhost", "RuntimeDefault", "Unconfined"});
  const std::string when = concat({" when ", what, " type is Localhost"});
  if (profile.text("type") == "Localhost")
    return profile.require("localhostProfile", "must be set" + when);
  if (profile.has("localhostProfile")) {
    profile.add(invalid(profile.path.child("localhostProfile"),
                        what == "seccomp" ? profile.value : *profile.find("localhostProfile"),
                        "can only be set" + when));
  }
  return false;
}

/// What the contexts of a pod and of a container have in common.
void check_context(const Scope& context) {
  context.in_range("runAsUser", 0, INT32_MAX);
  context.in_range("runAsGroup", 0, INT32_MAX);
  context.with("seccompProfile", [](const Scope& profile) {
    if (check_profile(profile, "seccompProfile", "seccomp"))
      check_descending(profile, "localhostProfile");
  });
  context.with("appArmorProfile", [](const Scope& profile) {
    if (!check_profile(profile, "appArmorProfile", "AppArmor")) return;
    const std::string_view name = profile.text("localhostProfile");
    constexpr std::string_view blanks = " \t\r\n";
    if (blanks.contains(name.front()) || blanks.contains(name.back()))
      profile.check("localhostProfile", {"must not be padded with whitespace"});
  });
}

constexpr std::string_view not_of_windows[] = {"allowPrivilegeEscalation",
                                               "appArmorProfile",
                                               "capabilities",
                                               "fsGroup",
                                               "fsGroupChangePolicy",
                                               "hostIPC",
                                               "hostPID",
                                               "hostUsers",
                                               "privileged",
                                               "procMount",
                                               "readOnlyRootFilesystem",
                                               "runAsGroup",
                                               "runAsUser",
                                               "seLinuxChangePolicy",
                                               "seLinuxOptions",
                                               "seccompProfile",
                                               "shareProcessNamespace",
                                               "supplementalGroups",
                                               "supplementalGroupsPolicy",
                                               "sysctls"};

/// `settings`: a context, or the spec itself.
void check_for_system(const Scope& settings, const json::Value& spec) {
  const std::string_view system = json::get_string(spec, "os", "name");
  if (system == "linux" && settings.has("windowsOptions")) {
    settings.add(forbidden(settings.path.child("windowsOptions"),
                           "windows options cannot be set for a linux pod"));
  }
  if (system != "windows") return;
  for (std::string_view key : not_of_windows) {
    if (settings.has(key))
      settings.add(forbidden(settings.path.child(key), "cannot be set for a windows pod"));
  }
}

bool is_false(const json::Value* value) {
  return value && value->is_bool() && !value->get_bool();
}

void check_escalation(const Scope& context) {
  const auto refuse = [&](std::string_view other) {
    context.add(invalid(context.path, context.value,
                        concat({"cannot set `allowPrivilegeEscalation` to false and ", other})));
  };
  if (!is_false(context.find("allowPrivilegeEscalation"))) return;
  if (json::get_bool(context.value, "privileged")) refuse("`privileged` to true");
  const json::Array* added = json::get_array(context.value, "capabilities", "add");
  const auto is_admin = [](const json::Value& one) {
    return json::as_string(one) == "CAP_SYS_ADMIN";
  };
  if (added && std::ranges::any_of(*added, is_admin)) refuse("`capabilities.Add` CAP_SYS_ADMIN");
}

}  // namespace

void check_security(const Scope& container, const json::Value& spec) {
  container.with("securityContext", [&spec](const Scope& context) {
    check_context(context);
    check_for_system(context, spec);
    check_escalation(context);
    if (json::get_bool(context.value, "windowsOptions", "hostProcess") &&
        !json::get_bool(spec, "hostNetwork")) {
      context.add(invalid("spec.hostNetwork", false,
                          "hostNetwork must be true if pod contains any hostProcess containers"));
    }
    context.one_of("procMount", {"Default", "Unmasked"});
    if (context.text("procMount") == "Unmasked" && !is_false(json::find(spec, "hostUsers")))
      context.check("procMount", {"`hostUsers` must be false to use `Unmasked`"});
  });
}

void check_pod_security(const Scope& spec) {
  spec.with("os", [&spec](const Scope& system) {
    const std::string_view name = system.text("name");
    if (system.require("name") && name != "linux" && name != "windows")
      system.add(not_supported(system.path, name, {"linux", "windows"}));
    check_for_system(spec, spec.value);
  });
  spec.with("securityContext", [&spec](const Scope& context) {
    check_context(context);
    check_for_system(context, spec.value);
    context.in_range("fsGroup", 0, INT32_MAX);
    context.each("supplementalGroups", [](const Scope& group, std::size_t) {
      if (const auto id = json::as_int(group.value).value_or(0); id < 0 || id > INT32_MAX)
        group.add(invalid(group.path, id, "must be between 0 and 2147483647, inclusive"));
    });
    context.one_of("fsGroupChangePolicy", {"Always", "OnRootMismatch"});
    context.one_of("supplementalGroupsPolicy", {"Merge", "Strict"});
    context.one_of("seLinuxChangePolicy", {"MountOption", "Recursive"});
  });
}

}  // namespace tripod::kube::validation
