#include "firmware/kubelet/guard/eviction.h"

#include <algorithm>
#include <format>
#include <tuple>

#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/volumes/disk_room.h"
#include "firmware/kubelet/pods/steps.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

using Kind = Shortage::Kind;

constexpr std::uint64_t mebibyte = 1024 * 1024;
constexpr std::uint64_t memory_min_bytes = 100 * mebibyte;  // of 1 GiB and more
constexpr std::uint64_t pods_memory_min_bytes = 32 * mebibyte;
constexpr std::int64_t critical_priority = 2'000'000'000;
constexpr std::string_view storage = "ephemeral-storage";

std::uint64_t left_of(std::uint64_t whole, std::uint64_t used) {
  return whole - std::min(whole, used);
}

/// 0: there is none.
std::uint64_t amount_in(const kube::Amounts& amounts, std::string_view name) {
  const auto found = amounts.find(name);
  return found == amounts.end() ? 0 : static_cast<std::uint64_t>(found->second.value());
}

struct Demand {
  std::uint64_t requested = 0;
  std::uint64_t used = 0;
};

Demand demand_of(const PodSample& sample, Kind kind) {
  const kube::Amounts requests = kube::pod_amounts(*json::find(*sample.pod, "spec"), "requests");
  switch (kind) {
    case Kind::memory: return {amount_in(requests, "memory"), sample.use.memory_bytes};
    case Kind::disk: return {amount_in(requests, storage), sample.storage().bytes};
    case Kind::inodes: return {0, sample.storage().inodes};
    case Kind::processes: return {0, sample.use.processes};
  }
  return {};
}

std::optional<kube::Quantity> limit_at(const json::Value* text) {
  if (text == nullptr) return std::nullopt;
  const auto limit = kube::Quantity::parse(json::as_string(*text));
  return limit && limit->value() > 0 ? std::optional(*limit) : std::nullopt;
}

bool exceeds(std::uint64_t bytes, const kube::Quantity& limit) {
  return bytes > static_cast<std::uint64_t>(limit.value());
}

/// Of the pod's emptyDirs that have one, by name. Those in memory are held by the kernel.
std::vector<std::pair<std::string_view, kube::Quantity>> size_limits(const json::Value& pod) {
  std::vector<std::pair<std::string_view, kube::Quantity>> limits;
  const json::Array* volumes = json::get_array(pod, "spec", "volumes");
  for (std::size_t i = 0; volumes != nullptr && i < volumes->size(); ++i) {
    const json::Value& volume = (*volumes)[i];
    const auto limit = limit_at(json::find(volume, "emptyDir", "sizeLimit"));
    if (limit && json::get_string(volume, "emptyDir", "medium") != "Memory")
      limits.emplace_back(json::get_string(volume, "name"), *limit);
  }
  return limits;
}

std::optional<kube::Quantity> storage_limit(const json::Value& pod) {
  const kube::Amounts limits = kube::pod_amounts(*json::find(pod, "spec"), "limits");
  if (amount_in(limits, storage) == 0) return std::nullopt;
  return limits.find(storage)->second;
}

bool tolerates_memory_pressure(const json::Value& pod) {
  const json::Array* list = json::get_array(pod, "spec", "tolerations");
  return list != nullptr && std::ranges::any_of(*list, [](const json::Value& one) {
           const std::string_view key = json::get_string(one, "key");
           const std::string_view effect = json::get_string(one, "effect");
           return (key.empty() || key == "node.kubernetes.io/memory-pressure") &&
                  (effect.empty() || effect == "NoSchedule");
         });
}

}  // namespace

std::set<std::string_view> impossible_thresholds(const Vitals& vitals, const Thresholds& given) {
  const std::map<std::string_view, std::uint64_t> capacities{
      {"memory.available", vitals.memory_bytes},
      {"nodefs.available", vitals.disk.total_bytes},
      {"nodefs.inodesFree", vitals.disk.total_inodes},
      {"pid.available", vitals.all_pods_limits.processes}};
  std::set<std::string_view> signals;
  for (const auto& [signal, threshold] : given) {
    const std::uint64_t capacity = capacities.at(signal);
    if (capacity > 0 && threshold.of(capacity) >= capacity) signals.insert(signal);
  }
  return signals;
}

std::vector<Shortage> shortages_of(const Vitals& vitals, const Thresholds& given) {
  struct Signal {
    Kind kind;
    std::string_view signal;
    std::string_view resource;
    std::uint64_t least;  // 0: not known
    std::uint64_t available;
  };
  const auto least = [&](std::string_view signal, std::uint64_t capacity, std::uint64_t usual) {
    const auto [first, last] = given.equal_range(signal);
    std::uint64_t largest = first == last ? usual : 0;
    for (auto one = first; one != last; ++one)
      largest = std::max(largest, one->second.of(capacity));
    return capacity == 0 ? 0 : largest >= capacity ? usual : largest;
  };
  const os::DiskFacts& disk = vitals.disk;
  const os::GroupLimits& limits = vitals.all_pods_limits;
  const Signal thresholds[] = {
      {Kind::memory, "memory.available", "memory",
       least("memory.available", vitals.memory_bytes,
             std::min(memory_min_bytes, vitals.memory_bytes / 10)),
       vitals.memory_free_bytes},
      {Kind::memory, "allocatableMemory.available", "memory",
       std::min(pods_memory_min_bytes, limits.memory_bytes / 20),
       left_of(limits.memory_bytes, vitals.all_pods.memory_bytes)},
      {Kind::disk, "nodefs.available", storage,
       kube::disk_eviction_threshold(disk.total_bytes,
                                     given_disk_threshold(given, disk.total_bytes)),
       disk.free_bytes},
      {Kind::inodes, "nodefs.inodesFree", "inodes",
       least("nodefs.inodesFree", disk.total_inodes, disk.total_inodes / 20), disk.free_inodes},
      {Kind::processes, "pid.available", "pids",
       least("pid.available", limits.processes, limits.processes / 20),
       left_of(limits.processes, vitals.all_pods.processes)}};
  std::vector<Shortage> shortages;
  for (const Signal& one : thresholds) {
    if (one.available >= one.least) continue;
    const bool bytes = one.kind == Kind::memory || one.kind == Kind::disk;
    const auto text = [&](std::uint64_t amount) {
      return bytes ? std::format("{}Mi", amount / mebibyte) : std::to_string(amount);
    };
    shortages.push_back(
        {one.kind,
         {one.signal,
          std::format("The node was low on resource: {}. Threshold quantity: {}, available: {}. ",
                      one.resource, text(one.least), text(one.available))},
         one.least});
  }
  return shortages;
}

Pressure pressure_of(const std::vector<Shortage>& shortages) {
  const auto has = [&](Kind kind) {
    return std::ranges::contains(shortages, kind, &Shortage::kind);
  };
  return {.memory = has(Kind::memory),
          .disk = has(Kind::disk) || has(Kind::inodes),
          .processes = has(Kind::processes)};
}

bool is_critical(const json::Value& pod) {
  return json::get_int(pod, "spec", "priority").value_or(0) >= critical_priority || is_static(pod);
}

const PodSample* choose_victim(const std::vector<PodSample>& pods, Kind kind,
                               std::uint64_t threshold) {
  const PodSample* victim = nullptr;
  std::tuple<bool, std::int64_t, std::int64_t> lowest;
  for (const PodSample& sample : pods) {
    if (is_critical(*sample.pod)) continue;
    const Demand demand = demand_of(sample, kind);
    if ((kind == Kind::disk || kind == Kind::inodes) && demand.used < threshold / 100) continue;
    const auto excess =
        static_cast<std::int64_t>(demand.used) - static_cast<std::int64_t>(demand.requested);
    const std::tuple rank(excess <= 0, json::get_int(*sample.pod, "spec", "priority").value_or(0),
                          -excess);
    if (victim != nullptr && rank >= lowest) continue;
    victim = &sample;
    lowest = rank;
  }
  return victim;
}

std::optional<Reason> refusal_under(Pressure pressure, const json::Value& pod) {
  if (pressure == Pressure() || is_critical(pod)) return std::nullopt;
  const bool has_requests = json::get_string(pod, "status", "qosClass") != "BestEffort";
  if (pressure == Pressure{.memory = true} && (has_requests || tolerates_memory_pressure(pod)))
    return std::nullopt;
  std::vector<std::string_view> names;
  if (pressure.memory) names.emplace_back("MemoryPressure");
  if (pressure.disk) names.emplace_back("DiskPressure");
  if (pressure.processes) names.emplace_back("PIDPressure");
  return Reason{std::string(evicted),
                std::format("The node had condition: [{}]. ", join(names, " "))};
}

bool has_storage_limits(const json::Value& pod) {
  return !size_limits(pod).empty() || storage_limit(pod);
}

std::optional<Eviction> exceeded_storage_limit(const PodSample& pod) {
  for (const auto& [name, limit] : size_limits(*pod.pod)) {
    const auto volume = std::ranges::find(pod.volumes, name, &VolumeSample::name);
    if (volume == pod.volumes.end() || !exceeds(volume->use.bytes, limit)) continue;
    return Eviction{"emptydirfs.limit",
                    std::format("Usage of EmptyDir volume \"{}\" exceeds the limit \"{}\". ", name,
                                limit.to_string())};
  }
  if (const auto limit = storage_limit(*pod.pod); limit && exceeds(pod.storage().bytes, *limit)) {
    return Eviction{
        "ephemeralpodfs.limit",
        std::format("Pod ephemeral local storage usage exceeds the total limit of containers {}. ",
                    limit->to_string())};
  }
  for (const Member& member : members_of(*pod.pod)) {
    const auto limit = limit_at(json::find(member.spec, "resources", "limits", storage));
    const auto own = std::ranges::find(pod.containers, member.name, &ContainerSample::name);
    if (!limit || own == pod.containers.end()) continue;
    if (!exceeds(own->root.bytes + own->logs.bytes, *limit)) continue;
    return Eviction{"ephemeralcontainerfs.limit",
                    std::format("Container {} exceeded its local ephemeral storage limit \"{}\". ",
                                member.name, limit->to_string())};
  }
  return std::nullopt;
}

}  // namespace tripod::kubelet
