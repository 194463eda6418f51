#include "firmware/kubelet/making/resources.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"

namespace tripod::kubelet {
namespace {

constexpr std::int64_t period_us = 100'000;
constexpr std::int64_t quota_min_us = 1'000;
/// More than any machine has. The kernel takes the quota that follows from it.
constexpr std::int64_t cpu_milli_max = 100'000'000;
constexpr std::int64_t shares_min = 2;
constexpr std::int64_t shares_max = 262'144;
constexpr std::uint64_t all_pods_shares = 256;  // a fourth of what the server has
constexpr std::uint64_t reserved_bytes_max = 192 * 1024 * 1024;
constexpr std::uint64_t pods_bytes_min = 16 * 1024 * 1024;
constexpr std::uint64_t pod_processes_max = 4096;
constexpr int guaranteed_score = -997;
constexpr int critical_priority = 2'000'000'000;

kube::Quantity amount(const json::Value& container, std::string_view which, std::string_view name) {
  const kube::Amounts all = kube::amounts_of(json::find(container, "resources", which));
  const auto found = all.find(name);
  return found == all.end() ? kube::Quantity() : found->second;
}

std::int64_t cpu_milli(const kube::Quantity& cpu) {
  return std::clamp<std::int64_t>(cpu.milli_value(), 0, cpu_milli_max);
}

}  // namespace

json::Object make_resources(const json::Value& container) {
  const std::int64_t limit = cpu_milli(amount(container, "limits", "cpu"));
  std::int64_t request = cpu_milli(amount(container, "requests", "cpu"));
  if (request == 0) request = limit;
  json::Object cpu;
  cpu["shares"] = std::clamp(request * 1024 / 1000, shares_min, shares_max);
  if (limit > 0) {
    cpu["period"] = period_us;
    cpu["quota"] = std::max(limit * period_us / 1000, quota_min_us);
  }
  json::Object resources;
  resources["cpu"] = std::move(cpu);
  if (const std::int64_t memory = amount(container, "limits", "memory").value(); memory > 0)
    resources["memory"] = json::Object{{"limit", memory}};
  return resources;
}

std::uint64_t reserved_bytes(const Options& options, const os::MachineFacts& machine) {
  if (const auto given = kube::Quantity::parse(options.kube_reserved_memory)) {
    // A control group cannot be given nothing.
    const std::uint64_t most =
        machine.memory_bytes - std::min(machine.memory_bytes, pods_bytes_min);
    return std::min(static_cast<std::uint64_t>(given->value()), most);
  }
  return std::min(reserved_bytes_max, machine.memory_bytes / 4);
}

os::GroupLimits all_pods_limits(const Options& options, const os::MachineFacts& machine) {
  return {.cpu_shares = all_pods_shares,
          .memory_bytes = machine.memory_bytes - reserved_bytes(options, machine),
          .processes = machine.threads_max / 2};
}

os::GroupLimits pod_limits(const json::Value& pod, const Options& options,
                           const os::MachineFacts& machine) {
  const json::Value& spec = *json::find(pod, "spec");
  const kube::Amounts requests = kube::pod_amounts(spec, "requests");
  const auto cpu = requests.find("cpu");
  const std::int64_t milli = cpu == requests.end() ? 0 : cpu_milli(cpu->second);
  os::GroupLimits limits{.cpu_shares = static_cast<std::uint64_t>(
                             std::clamp(milli * 1024 / 1000, shares_min, shares_max)),
                         .processes = std::min(machine.threads_max / 4, pod_processes_max)};
  if (options.pod_max_pids > 0) limits.processes = static_cast<std::uint64_t>(options.pod_max_pids);
  // Only where all containers have a limit is there one of the pod.
  const json::Array* containers = json::get_array(spec, "containers");
  const bool all = containers != nullptr && std::ranges::all_of(*containers, [](const auto& one) {
                     return amount(one, "limits", "memory").value() > 0;
                   });
  if (all) {
    const kube::Amounts most = kube::pod_amounts(spec, "limits");
    const auto memory = most.find("memory");
    if (memory != most.end())
      limits.memory_bytes = static_cast<std::uint64_t>(memory->second.value());
  }
  return limits;
}

bool is_critical_pod(const json::Value& pod) {
  return json::get_int(pod, "spec", "priority") >= critical_priority;
}

int out_of_memory_score(const json::Value& pod, const json::Value& container,
                        std::uint64_t machine_bytes) {
  const std::string_view quality = json::get_string(pod, "status", "qosClass");
  if (quality == "Guaranteed" || is_critical_pod(pod)) return guaranteed_score;
  if (quality == "BestEffort" || machine_bytes == 0) return 1000;
  const auto request = static_cast<double>(amount(container, "requests", "memory").value());
  const double share = std::clamp(1000 * request / static_cast<double>(machine_bytes), 0.0, 1000.0);
  const int score = 1000 - static_cast<int>(share);
  return std::clamp(score, 1000 + guaranteed_score, 999);
}

std::string group_below_all_pods(const json::Value& pod) {
  const std::string_view quality = json::get_string(pod, "status", "qosClass");
  const std::string_view folder = quality == "Guaranteed"   ? ""
                                  : quality == "BestEffort" ? "besteffort/"
                                                            : "burstable/";
  return std::format("/{}pod{}", folder, kube::uid_of(pod));
}

}  // namespace tripod::kubelet
