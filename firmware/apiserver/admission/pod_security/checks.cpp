#include "firmware/apiserver/admission/pod_security/checks.h"

#include <algorithm>
#include <format>
#include <set>
#include <span>
#include <vector>

#include "firmware/kube/names.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver::admission {

namespace {

using Text = std::string_view;

struct Pod {
  const json::Value& object;
  const json::Value& spec;
  int version;

  bool is_windows() const { return json::get_string(spec, "os", "name") == "windows"; }
  /// Root in it is nobody outside.
  bool has_own_users() const {
    const json::Value* host = json::find(spec, "hostUsers");
    return host && host->is_bool() && !host->get_bool();
  }
  template <typename Visit>
  void each_container(const Visit& visit) const {
    for (Text list : {"initContainers", "containers", "ephemeralContainers"}) {
      const json::Array* containers = json::get_array(spec, list);
      for (std::size_t i = 0; containers && i < containers->size(); ++i) visit((*containers)[i]);
    }
  }
};

/// Texts in quotes, and the word before them.
class Names {
 public:
  void add(Text name) { names_.emplace_back(name); }
  bool empty() const { return names_.empty(); }
  Text word(Text one, Text many) const { return names_.size() == 1 ? one : many; }
  std::string quoted() const {
    std::string text;
    for (const std::string& name : names_) text += (text.empty() ? "\"" : "\", \"") + name;
    return text + "\"";
  }
  std::string containers() const {
    return std::format("{} {}", word("container", "containers"), quoted());
  }

 private:
  std::vector<std::string> names_;
};

Names sorted(const std::set<std::string>& texts) {
  Names names;
  for (const std::string& text : texts) names.add(text);
  return names;
}

/// What a check forbids; no reason: nothing is wrong.
struct Finding {
  Text reason;
  std::string detail;
};

/// "pod and container "a"": who says something forbidden.
struct Setters {
  bool pod = false;
  Names containers;

  bool empty() const { return !pod && containers.empty(); }
  std::string text() const {
    if (containers.empty()) return "pod";
    return (pod ? "pod and " : "") + containers.containers();
  }
};

/// judge(place) for the pod's spec and each container, which both may have a securityContext.
template <typename Judge>
Setters setters_of(const Pod& pod, const Judge& is_bad) {
  Setters found;
  found.pod = is_bad(pod.spec);
  pod.each_container([&](const json::Value& container) {
    if (is_bad(container)) found.containers.add(json::get_string(container, "name"));
  });
  return found;
}

template <typename Judge>
Names containers_where(const Pod& pod, const Judge& is_bad) {
  Names found;
  pod.each_container([&](const json::Value& container) {
    if (is_bad(container)) found.add(json::get_string(container, "name"));
  });
  return found;
}

template <std::size_t size>
bool is_among(const Text (&list)[size], Text wanted) {
  return std::ranges::find(list, wanted) != std::end(list);
}

Finding app_armor(const Pod& pod) {
  std::set<std::string> values;
  const Setters bad = setters_of(pod, [&](const json::Value& place) {
    const json::Value* profile = json::find(place, "securityContext", "appArmorProfile");
    const Text type = profile ? json::get_string(*profile, "type") : Text();
    if (!profile || type == "RuntimeDefault" || type == "Localhost") return false;
    values.emplace(type);
    return true;
  });
  Names all = sorted(values);
  std::size_t count = values.size();
  std::set<std::string> annotations;
  if (const json::Object* found = json::get_object(pod.object, "metadata", "annotations")) {
    for (const auto& [key, value] : *found) {
      const Text profile = json::as_string(value);
      if (Text(key).starts_with("container.apparmor.security.beta.kubernetes.io/") &&
          !profile.empty() && profile != "runtime/default" && !profile.starts_with("localhost/"))
        annotations.insert(std::format("{}={}", Text(key), kube::go_quote(profile)));
    }
  }
  for (const std::string& one : annotations) all.add(one);
  count += annotations.size();
  if (count == 0) return {};
  std::string who = bad.empty() ? "" : bad.text();
  if (!annotations.empty()) {
    who += who.empty() ? "" : " and ";
    who += annotations.size() == 1 ? "annotation" : "annotations";
  }
  return {count == 1 ? "forbidden AppArmor profile" : "forbidden AppArmor profiles",
          std::format("{} must not set AppArmor profile type to {}", who, all.quoted())};
}

/// Capabilities that containers add and that are not `allowed`.
Names containers_adding(const Pod& pod, std::span<const Text> allowed, std::set<std::string>& out) {
  return containers_where(pod, [&](const json::Value& container) {
    const json::Array* added = json::get_array(container, "securityContext", "capabilities", "add");
    bool bad = false;
    for (std::size_t i = 0; added && i < added->size(); ++i) {
      const Text name = json::as_string((*added)[i]);
      if (std::ranges::find(allowed, name) != allowed.end()) continue;
      out.emplace(name);
      bad = true;
    }
    return bad;
  });
}

std::string adding_text(const Names& containers, const std::set<std::string>& capabilities) {
  return std::format("{} must not include {} in securityContext.capabilities.add",
                     containers.containers(), sorted(capabilities).quoted());
}

Finding capabilities_baseline(const Pod& pod) {
  static constexpr Text allowed[] = {
      "AUDIT_WRITE",      "CHOWN",   "DAC_OVERRIDE", "FOWNER",  "FSETID", "KILL",      "MKNOD",
      "NET_BIND_SERVICE", "SETFCAP", "SETGID",       "SETPCAP", "SETUID", "SYS_CHROOT"};
  std::set<std::string> found;
  const Names bad = containers_adding(pod, allowed, found);
  if (bad.empty()) return {};
  return {"non-default capabilities", adding_text(bad, found)};
}

Finding capabilities_restricted(const Pod& pod) {
  if (pod.version >= 25 && pod.is_windows()) return {};
  const Names keeping = containers_where(pod, [](const json::Value& container) {
    const json::Array* dropped =
        json::get_array(container, "securityContext", "capabilities", "drop");
    return !dropped || std::ranges::none_of(*dropped, [](const json::Value& one) {
      return json::as_string(one) == "ALL";
    });
  });
  static constexpr Text allowed[] = {"NET_BIND_SERVICE"};
  std::set<std::string> found;
  const Names adding = containers_adding(pod, allowed, found);
  std::string detail;
  if (!keeping.empty()) {
    detail = std::format("{} must set securityContext.capabilities.drop=[\"ALL\"]",
                         keeping.containers());
  }
  if (!adding.empty()) detail += (detail.empty() ? "" : "; ") + adding_text(adding, found);
  if (detail.empty()) return {};
  return {"unrestricted capabilities", std::move(detail)};
}

Finding host_namespaces(const Pod& pod) {
  std::string found;
  for (Text key : {"hostNetwork", "hostPID", "hostIPC"}) {
    if (json::get_bool(pod.spec, key))
      found += std::format("{}{}=true", found.empty() ? "" : ", ", key);
  }
  if (found.empty()) return {};
  return {"host namespaces", std::move(found)};
}

Finding host_paths(const Pod& pod) {
  Names found;
  if (const json::Array* volumes = json::get_array(pod.spec, "volumes")) {
    for (const json::Value& volume : *volumes) {
      if (json::find(volume, "hostPath")) found.add(json::get_string(volume, "name"));
    }
  }
  if (found.empty()) return {};
  return {"hostPath volumes",
          std::format("{} {}", found.word("volume", "volumes"), found.quoted())};
}

Finding host_ports(const Pod& pod) {
  std::set<std::string> numbers;
  const Names bad = containers_where(pod, [&](const json::Value& container) {
    const json::Array* ports = json::get_array(container, "ports");
    bool uses = false;
    for (std::size_t i = 0; ports && i < ports->size(); ++i) {
      const std::int64_t number = json::get_int((*ports)[i], "hostPort").value_or(0);
      if (number != 0) numbers.insert(std::to_string(number));
      uses = uses || number != 0;
    }
    return uses;
  });
  if (bad.empty()) return {};
  return {"hostPort",
          std::format("{} {} {} {}", bad.containers(), bad.word("uses", "use"),
                      numbers.size() == 1 ? "hostPort" : "hostPorts", join(numbers, ", "))};
}

Finding probe_hosts(const Pod& pod) {
  std::set<std::string> hosts;
  std::set<std::string> containers;
  pod.each_container([&](const json::Value& container) {
    const auto look = [&](const json::Value* handler) {
      for (Text action : {"httpGet", "tcpSocket"}) {
        const Text host = handler ? json::get_string(*handler, action, "host") : Text();
        if (host.empty()) continue;
        hosts.emplace(host);
        containers.emplace(json::get_string(container, "name"));
      }
    };
    for (Text probe : {"livenessProbe", "readinessProbe", "startupProbe"})
      look(json::find(container, probe));
    for (Text moment : {"postStart", "preStop"}) look(json::find(container, "lifecycle", moment));
  });
  if (hosts.empty()) return {};
  const Names users = sorted(containers);
  const Names names = sorted(hosts);
  return {"probe or lifecycle host",
          std::format("{} {} {} {}", users.containers(), users.word("uses", "use"),
                      names.word("probe or lifecycle host", "probe or lifecycle hosts"),
                      names.quoted())};
}

Finding privileged(const Pod& pod) {
  const Names bad = containers_where(pod, [](const json::Value& container) {
    return json::get_bool(container, "securityContext", "privileged");
  });
  if (bad.empty()) return {};
  return {"privileged",
          std::format("{} must not set securityContext.privileged=true", bad.containers())};
}

Finding proc_mount(const Pod& pod) {
  std::set<std::string> types;
  const Names bad = containers_where(pod, [&](const json::Value& container) {
    const Text type = json::get_string(container, "securityContext", "procMount");
    if (type.empty() || type == "Default") return false;
    types.emplace(type);
    return true;
  });
  if (bad.empty()) return {};
  return {"procMount", std::format("{} must not set securityContext.procMount to {}",
                                   bad.containers(), sorted(types).quoted())};
}

Finding proc_mount_baseline(const Pod& pod) {
  return pod.version >= 35 && pod.has_own_users() ? Finding() : proc_mount(pod);
}

Finding selinux(const Pod& pod) {
  static constexpr Text allowed[] = {"", "container_t", "container_init_t", "container_kvm_t"};
  std::set<std::string> types;
  bool user = false;
  bool role = false;
  const Setters bad = setters_of(pod, [&](const json::Value& place) {
    const json::Value* options = json::find(place, "securityContext", "seLinuxOptions");
    if (!options) return false;
    const Text type = json::get_string(*options, "type");
    const bool known =
        is_among(allowed, type) || (pod.version >= 31 && type == "container_engine_t");
    if (!known) types.emplace(type);
    const bool has_user = !json::get_string(*options, "user").empty();
    const bool has_role = !json::get_string(*options, "role").empty();
    user = user || has_user;
    role = role || has_role;
    return !known || has_user || has_role;
  });
  if (bad.empty()) return {};
  std::string data;
  if (!types.empty()) {
    const Names names = sorted(types);
    data = std::format("{} {}", names.word("type", "types"), names.quoted());
  }
  if (user) data += std::string(data.empty() ? "" : "; ") + "user may not be set";
  if (role) data += std::string(data.empty() ? "" : "; ") + "role may not be set";
  return {"seLinuxOptions",
          std::format("{} set forbidden securityContext.seLinuxOptions: {}", bad.text(), data)};
}

/// Before the field was there, an annotation said it.
Finding seccomp_annotations(const Pod& pod) {
  std::set<std::string> found;
  const auto look = [&](const std::string& key) {
    const json::Value* value = json::find(pod.object, "metadata", "annotations", key);
    const Text profile = value ? json::as_string(*value) : Text();
    if (!value || profile == "runtime/default" || profile == "docker/default" ||
        profile.starts_with("localhost/"))
      return;
    found.insert(std::format("{}={}", key, kube::go_quote(profile)));
  };
  look("seccomp.security.alpha.kubernetes.io/pod");
  pod.each_container([&](const json::Value& container) {
    look(std::format("container.seccomp.security.alpha.kubernetes.io/{}",
                     json::get_string(container, "name")));
  });
  if (found.empty()) return {};
  return {"seccompProfile",
          std::format("forbidden {} {}", found.size() == 1 ? "annotation" : "annotations",
                      join(found, ", "))};
}

Text seccomp_of(const json::Value& place) {
  return json::get_string(place, "securityContext", "seccompProfile", "type");
}

Finding seccomp_baseline(const Pod& pod) {
  if (pod.version < 19) return seccomp_annotations(pod);
  std::set<std::string> values;
  const Setters bad = setters_of(pod, [&](const json::Value& place) {
    if (!json::find(place, "securityContext", "seccompProfile")) return false;
    const Text type = seccomp_of(place);
    if (type == "Localhost" || type == "RuntimeDefault") return false;
    values.emplace(type);
    return true;
  });
  if (bad.empty()) return {};
  return {"seccompProfile", std::format("{} must not set securityContext.seccompProfile.type to {}",
                                        bad.text(), sorted(values).quoted())};
}

Finding seccomp_restricted(const Pod& pod) {
  if (pod.version >= 25 && pod.is_windows()) return {};
  if (Finding bad = seccomp_baseline(pod); !bad.reason.empty()) return bad;
  if (!seccomp_of(pod.spec).empty()) return {};
  const Names silent =
      containers_where(pod, [](const json::Value& one) { return seccomp_of(one).empty(); });
  if (silent.empty()) return {};
  return {"seccompProfile", std::format("pod or {} must set securityContext.seccompProfile.type to "
                                        "\"RuntimeDefault\" or \"Localhost\"",
                                        silent.containers())};
}

Finding sysctls(const Pod& pod) {
  struct Allowed {
    Text name;
    int since;
  };
  static constexpr Allowed allowed[] = {
      {"kernel.shm_rmid_forced", 0},
      {"net.ipv4.ip_local_port_range", 0},
      {"net.ipv4.tcp_syncookies", 0},
      {"net.ipv4.ping_group_range", 0},
      {"net.ipv4.ip_unprivileged_port_start", 0},
      {"net.ipv4.ip_local_reserved_ports", 27},
      {"net.ipv4.tcp_keepalive_time", 29},
      {"net.ipv4.tcp_fin_timeout", 29},
      {"net.ipv4.tcp_keepalive_intvl", 29},
      {"net.ipv4.tcp_keepalive_probes", 29},
      {"net.ipv4.tcp_rmem", 32},
      {"net.ipv4.tcp_wmem", 32},
      {"net.ipv4.tcp_slow_start_after_idle", 37},
      {"net.ipv4.tcp_notsent_lowat", 37},
  };
  std::string found;
  const json::Array* set = json::get_array(pod.spec, "securityContext", "sysctls");
  for (std::size_t i = 0; set && i < set->size(); ++i) {
    const Text name = json::get_string((*set)[i], "name");
    const bool fine = std::ranges::any_of(
        allowed, [&](const Allowed& one) { return one.name == name && pod.version >= one.since; });
    if (!fine) found += std::format("{}{}", found.empty() ? "" : ", ", name);
  }
  if (found.empty()) return {};
  return {"forbidden sysctls", std::move(found)};
}

Finding windows_host_process(const Pod& pod) {
  const Setters bad = setters_of(pod, [](const json::Value& place) {
    return json::get_bool(place, "securityContext", "windowsOptions", "hostProcess");
  });
  if (bad.empty()) return {};
  return {
      "hostProcess",
      std::format("{} must not set securityContext.windowsOptions.hostProcess=true", bad.text())};
}

Finding privilege_escalation(const Pod& pod) {
  if (pod.version >= 25 && pod.is_windows()) return {};
  const Names bad = containers_where(pod, [](const json::Value& container) {
    const json::Value* said = json::find(container, "securityContext", "allowPrivilegeEscalation");
    return !said || !said->is_bool() || said->get_bool();
  });
  if (bad.empty()) return {};
  return {
      "allowPrivilegeEscalation != false",
      std::format("{} must set securityContext.allowPrivilegeEscalation=false", bad.containers())};
}

Finding restricted_volumes(const Pod& pod) {
  static constexpr Text allowed[] = {"configMap", "csi",   "downwardAPI",           "emptyDir",
                                     "ephemeral", "image", "persistentVolumeClaim", "projected",
                                     "secret"};
  std::set<std::string> types;
  Names bad;
  const json::Array* volumes = json::get_array(pod.spec, "volumes");
  for (std::size_t i = 0; volumes && i < volumes->size(); ++i) {
    const json::Object* volume = (*volumes)[i].if_object();
    if (!volume) continue;
    std::string type = "unknown";
    for (const auto& [key, value] : *volume) {
      if (Text(key) != "name") type = Text(key);
    }
    if (is_among(allowed, type)) continue;
    types.insert(type);
    bad.add(json::get_string((*volumes)[i], "name"));
  }
  if (bad.empty()) return {};
  const Names names = sorted(types);
  return {
      "restricted volume types",
      std::format("{} {} {} {} {}", bad.word("volume", "volumes"), bad.quoted(),
                  bad.word("uses", "use"),
                  names.word("restricted volume type", "restricted volume types"), names.quoted())};
}

Finding non_root(const Pod& pod) {
  if (pod.version >= 35 && pod.has_own_users()) return {};
  constexpr Text reason = "runAsNonRoot != true";
  const auto said = [](const json::Value& place) {
    return json::find(place, "securityContext", "runAsNonRoot");
  };
  const Setters bad = setters_of(pod, [&](const json::Value& place) {
    const json::Value* value = said(place);
    return value && value->is_bool() && !value->get_bool();
  });
  if (!bad.empty())
    return {reason, std::format("{} must not set securityContext.runAsNonRoot=false", bad.text())};
  if (said(pod.spec)) return {};
  const Names silent = containers_where(pod, [&](const json::Value& one) { return !said(one); });
  if (silent.empty()) return {};
  return {reason,
          std::format("pod or {} must set securityContext.runAsNonRoot=true", silent.containers())};
}

Finding root_user(const Pod& pod) {
  if (pod.version >= 35 && pod.has_own_users()) return {};
  const Setters bad = setters_of(pod, [](const json::Value& place) {
    return json::get_int(place, "securityContext", "runAsUser") == 0;
  });
  if (bad.empty()) return {};
  return {"runAsUser=0", std::format("{} must not set runAsUser=0", bad.text())};
}

struct Check {
  Level level;
  int since;             // v1.N
  int restricted_until;  // from then on a check of the level `restricted` says more
  Finding (*judge)(const Pod&);
};
constexpr int always = 1'000;

/// In upstream's order: by level, then by the checks' names there.
constexpr Check checks[] = {
    {Level::baseline, 0, always, app_armor},
    {Level::baseline, 0, 22, capabilities_baseline},
    {Level::baseline, 0, always, host_namespaces},
    {Level::baseline, 0, 0, host_paths},
    {Level::baseline, 0, always, host_ports},
    {Level::baseline, 34, always, probe_hosts},
    {Level::baseline, 0, always, privileged},
    {Level::baseline, 0, 35, proc_mount_baseline},
    {Level::baseline, 0, always, selinux},
    {Level::baseline, 0, 19, seccomp_baseline},
    {Level::baseline, 0, always, sysctls},
    {Level::baseline, 0, always, windows_host_process},
    {Level::restricted, 8, always, privilege_escalation},
    {Level::restricted, 22, always, capabilities_restricted},
    {Level::restricted, 35, always, proc_mount},
    {Level::restricted, 0, always, restricted_volumes},
    {Level::restricted, 0, always, non_root},
    {Level::restricted, 23, always, root_user},
    {Level::restricted, 19, always, seccomp_restricted},
};

}  // namespace

Violations judge(Level level, int version, const json::Value& object) {
  Violations found;
  const json::Value* spec = json::find(object, "spec");
  if (!spec || level == Level::privileged) return found;
  const Pod pod{object, *spec, std::min(version, newest_standards)};
  for (const Check& check : checks) {
    if (check.level > level || pod.version < check.since) continue;
    if (level == Level::restricted && pod.version >= check.restricted_until) continue;
    const Finding finding = check.judge(pod);
    if (finding.reason.empty()) continue;
    const Text comma = found.reasons.empty() ? "" : ", ";
    found.reasons += std::format("{}{}", comma, finding.reason);
    found.details += std::format("{}{} ({})", comma, finding.reason, finding.detail);
  }
  return found;
}

}  // namespace tripod::apiserver::admission
