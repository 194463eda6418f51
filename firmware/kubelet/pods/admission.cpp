#include "firmware/kubelet/pods/admission.h"

#include <algorithm>
#include <format>
#include <set>
#include <tuple>

#include "firmware/kubelet/pods/sysctls.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

/// What a pod may set of the kernel without harm to others.
constexpr std::string_view safe_controls[] = {
    "kernel.shm_rmid_forced",           "net.ipv4.ip_local_port_range",
    "net.ipv4.ip_local_reserved_ports", "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.ping_group_range",        "net.ipv4.tcp_fin_timeout",
    "net.ipv4.tcp_keepalive_intvl",     "net.ipv4.tcp_keepalive_probes",
    "net.ipv4.tcp_keepalive_time",      "net.ipv4.tcp_rmem",
    "net.ipv4.tcp_syncookies",          "net.ipv4.tcp_wmem",
    "net.ipv4.tcp_notsent_lowat",       "net.ipv4.tcp_slow_start_after_idle"};

/// Empty: it may be set.
std::string_view objection(const json::Value& pod, std::string_view control,
                           const std::vector<std::string>& unsafe_sysctls) {
  const auto allows = [&](std::string_view pattern) { return matches_sysctl(pattern, control); };
  if (!std::ranges::contains(safe_controls, control) &&
      std::ranges::none_of(unsafe_sysctls, allows))
    return "not allowlisted";
  const bool of_network = control.starts_with("net.");
  if (of_network && json::get_bool(pod, "spec", "hostNetwork"))
    return "not allowed with host net enabled";
  if (!of_network && json::get_bool(pod, "spec", "hostIPC"))
    return "not allowed with host ipc enabled";
  return {};
}

std::optional<Reason> refuse_controls(const json::Value& pod,
                                      const std::vector<std::string>& unsafe_sysctls) {
  const json::Array* controls = json::get_array(pod, "spec", "securityContext", "sysctls");
  for (std::size_t i = 0; controls != nullptr && i < controls->size(); ++i) {
    std::string name(json::get_string((*controls)[i], "name"));
    std::ranges::replace(name, '/', '.');
    if (const std::string_view why = objection(pod, name, unsafe_sysctls); !why.empty())
      return Reason{"SysctlForbidden", std::format("forbidden sysctl: \"{}\" {}", name, why)};
  }
  return std::nullopt;
}

std::vector<const json::Value*> host_ports_of(const json::Value& pod) {
  std::vector<const json::Value*> found;
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      for (const json::Value& port : json::items_of(container, "ports"))
        if (json::get_int(port, "hostPort").value_or(0) != 0) found.push_back(&port);
    }
  }
  return found;
}

/// Number and protocol.
std::pair<std::int64_t, std::string_view> key_of_port(const json::Value& port) {
  return {json::get_int(port, "hostPort").value_or(0), json::get_string(port, "protocol")};
}

/// Empty: all addresses.
std::string_view host_ip_of(const json::Value& port) {
  const std::string_view ip = json::get_string(port, "hostIP");
  return ip == "0.0.0.0" ? "" : ip;
}

}  // namespace

bool share_host_port(const json::Value& pod, const json::Value& other) {
  std::map<std::pair<std::int64_t, std::string_view>, std::set<std::string_view>> taken;
  for (const json::Value* port : host_ports_of(other))
    taken[key_of_port(*port)].insert(host_ip_of(*port));
  return !taken.empty() && std::ranges::any_of(host_ports_of(pod), [&](const json::Value* port) {
    const auto ips = taken.find(key_of_port(*port));
    const std::string_view ip = host_ip_of(*port);
    return ips != taken.end() &&
           (ip.empty() || ips->second.contains("") || ips->second.contains(ip));
  });
}

Result<> check_counts(const json::Value& pod) {
  std::size_t containers = 0;
  std::size_t mounts = 0;
  for (const std::string_view list : {"initContainers", "containers", "ephemeralContainers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      ++containers;
      mounts += json::items_of(container, "volumeMounts").size();
    }
  }
  for (const auto& [what, count, most] :
       {std::tuple("containers", containers, containers_max),
        std::tuple("volumes", json::items_of(pod, "spec", "volumes").size(), volumes_max),
        std::tuple("volume mounts", mounts, mounts_max)}) {
    if (count > most) {
      return fail(
          ErrorCode::too_large,
          std::format("the pod has {} {}; this node runs pods with at most {}", count, what, most));
    }
  }
  return {};
}

Reason port_refusal() {
  return {"NodePorts",
          "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports"};
}

std::optional<Reason> refusal_of(const json::Value& pod, const kube::Amounts& used,
                                 const json::Value* allocatable,
                                 const std::vector<std::string>& unsafe_sysctls) {
  if (const std::string_view system = json::get_string(pod, "spec", "os", "name");
      !system.empty() && system != "linux") {
    return Reason{"PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"};
  }
  if (auto refusal = refuse_controls(pod, unsafe_sysctls)) return refusal;
  const kube::Amounts all = kube::amounts_of(allocatable);
  kube::Amounts wanted = kube::pod_amounts_with_overhead(*json::find(pod, "spec"), "requests");
  wanted["pods"] = kube::Quantity::from_int(1);
  for (const auto& [name, amount] : wanted) {
    const auto most = all.find(name);
    if (most == all.end() && !all.empty() && name.starts_with("hugepages-") && !amount.is_zero())
      return Reason{"OutOf" + name, "This node has no huge pages"};
    if (most == all.end() || amount.is_zero()) continue;
    const auto taken = used.find(name);
    const kube::Quantity before = taken == used.end() ? kube::Quantity() : taken->second;
    if (before + amount <= most->second) continue;
    const auto number = [&](const kube::Quantity& quantity) {
      return name == "cpu" ? quantity.milli_value() : quantity.value();
    };
    return Reason{"OutOf" + name,
                  std::format("Node didn't have enough resource: {}, requested: {}, used: {}, "
                              "capacity: {}",
                              name, number(amount), number(before), number(most->second))};
  }
  return std::nullopt;
}

}  // namespace tripod::kubelet
