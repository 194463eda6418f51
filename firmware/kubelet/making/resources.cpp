#include "firmware/kubelet/making/resources.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/pods/steps.h"

namespace tripod::kubelet {
namespace {

constexpr std::int64_t period_us = os::GroupLimits::cpu_period_us;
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

std::int64_t quota_us(std::int64_t milli) {
  return std::max(milli * period_us / 1000, quota_min_us);
}

kube::Quantity limit_of(const json::Value& pod, const json::Value& container,
                        std::string_view name) {
  const kube::Quantity own = amount(container, "limits", name);
  const json::Value* spec = json::find(pod, "spec");
  return own.is_zero() && spec != nullptr ? amount(*spec, "limits", name) : own;
}

/// With its share of what the pod requests beyond the sum of its containers. A sidecar counts as
/// the smallest of the main containers at least, so that it is not killed before them.
double memory_request_of(const json::Value& pod, const json::Value& container) {
  const auto request = [](const json::Value& owner) {
    return static_cast<double>(amount(owner, "requests", "memory").value());
  };
  double own = request(container);
  double sum = 0;
  double init_peak = 0;  // of an init container with the sidecars before it
  double containers = 0;
  std::optional<double> smallest;
  bool is_sidecar = false;
  for (const Member& member : members_of(pod)) {
    if (member.kind == Member::Kind::ephemeral) continue;
    ++containers;
    const double each = request(member.spec);
    if (member.kind != Member::Kind::init) sum += each;
    if (member.kind == Member::Kind::init) init_peak = std::max(init_peak, sum + each);
    if (member.kind == Member::Kind::regular) smallest = std::min(smallest.value_or(each), each);
    if (member.name == json::get_string(container, "name"))
      is_sidecar = member.kind == Member::Kind::sidecar;
  }
  if (is_sidecar) own = std::max(own, smallest.value_or(0));
  if (containers == 0) return own;
  const double spare = request(*json::find(pod, "spec")) - std::max(sum, init_peak);
  return own + std::max(spare, 0.0) / containers;
}

}  // namespace

json::Object make_resources(const json::Value& pod, const json::Value& container) {
  const std::int64_t limit = cpu_milli(limit_of(pod, container, "cpu"));
  std::int64_t request = cpu_milli(amount(container, "requests", "cpu"));
  if (json::find(container, "resources", "requests", "cpu") == nullptr) request = limit;
  json::Object cpu;
  cpu["shares"] = std::clamp(request * 1024 / 1000, shares_min, shares_max);
  if (limit > 0) {
    cpu["period"] = period_us;
    cpu["quota"] = quota_us(limit);
  }
  json::Object resources;
  resources["cpu"] = std::move(cpu);
  if (const std::int64_t memory = limit_of(pod, container, "memory").value(); memory > 0)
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

json::Value pod_resources(const json::Value& pod) {
  const json::Value& spec = *json::find(pod, "spec");
  const std::vector<Member> members = members_of(pod);
  const kube::Amounts requests = kube::pod_amounts(spec, "requests");
  const kube::Amounts limits = kube::pod_amounts(spec, "limits");
  json::Value resources = json::Object();
  for (const std::string_view name : {"cpu", "memory"}) {
    if (const auto request = requests.find(name); request != requests.end())
      json::set(resources, {"requests", name}, json::Value(request->second.to_string()));
    const bool all_are_limited = std::ranges::all_of(members, [&](const Member& member) {
      return member.kind == Member::Kind::ephemeral || !limit_of(pod, member.spec, name).is_zero();
    });
    if (const auto limit = limits.find(name); all_are_limited && limit != limits.end())
      json::set(resources, {"limits", name}, json::Value(limit->second.to_string()));
  }
  return resources;
}

os::GroupLimits pod_limits(const json::Value& pod, const Options& options,
                           const os::MachineFacts& machine) {
  const json::Value resources = pod_resources(pod);
  kube::Amounts requests = kube::amounts_of(json::find(resources, "requests"));
  kube::Amounts most = kube::amounts_of(json::find(resources, "limits"));
  for (const auto& [name, overhead] : kube::amounts_of(json::find(pod, "spec", "overhead"))) {
    requests[name] += overhead;
    if (most.contains(name)) most[name] += overhead;
  }
  os::GroupLimits limits{.cpu_shares = static_cast<std::uint64_t>(std::clamp(
                             cpu_milli(requests["cpu"]) * 1024 / 1000, shares_min, shares_max)),
                         .memory_bytes = static_cast<std::uint64_t>(most["memory"].value()),
                         .processes = std::min(machine.threads_max / 4, pod_processes_max)};
  if (json::get_string(pod, "status", "qosClass") == "BestEffort") limits.cpu_shares = shares_min;
  if (options.pod_max_pids > 0) limits.processes = static_cast<std::uint64_t>(options.pod_max_pids);
  if (const std::int64_t milli = cpu_milli(most["cpu"]); milli > 0)
    limits.cpu_quota_us = static_cast<std::uint64_t>(quota_us(milli));
  return limits;
}

std::uint64_t burstable_shares(std::span<const kube::ObjectPtr> pods) {
  std::int64_t milli = 0;
  for (const kube::ObjectPtr& pod : pods) {
    if (json::get_string(*pod, "status", "qosClass") == "Burstable")
      milli +=
          cpu_milli(kube::pod_amounts_with_overhead(*json::find(*pod, "spec"), "requests")["cpu"]);
  }
  return static_cast<std::uint64_t>(std::clamp(milli * 1024 / 1000, shares_min, shares_max));
}

bool is_critical_pod(const json::Value& pod) {
  return json::get_int(pod, "spec", "priority") >= critical_priority;
}

int out_of_memory_score(const json::Value& pod, const json::Value& container,
                        std::uint64_t machine_bytes) {
  const std::string_view quality = json::get_string(pod, "status", "qosClass");
  if (quality == "Guaranteed" || is_critical_pod(pod)) return guaranteed_score;
  if (quality == "BestEffort" || machine_bytes == 0) return 1000;
  const double request = memory_request_of(pod, container);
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
