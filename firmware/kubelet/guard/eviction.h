#pragma once
// When a machine runs out of memory, disk or processes, pods go before the kernel takes somebody:
// whom, and what is said. As the original's eviction manager. Pure.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firmware/kubelet/guard/thresholds.h"
#include "firmware/kubelet/pods/view.h"
#include "firmware/kubelet/usage/sample.h"

namespace tripod::kubelet {

/// What is cheap to know of a machine.
struct Vitals {
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_free_bytes = 0;
  os::DiskFacts disk = {};
  os::GroupUse all_pods = {};
  os::GroupLimits all_pods_limits = {};
};

/// The conditions of a node.
struct Pressure {
  bool memory = false;
  bool disk = false;
  bool processes = false;
  friend bool operator==(const Pressure&, const Pressure&) = default;
};

struct Eviction {
  std::string_view signal;  // as the original's metrics name it: "memory.available"
  std::string message;
};

struct Shortage {
  enum class Kind : std::uint8_t { memory, disk, inodes, processes };
  Kind kind;
  Eviction eviction;
  std::uint64_t threshold = 0;
};

/// The most urgent first. By default, less than a tenth is free of the memory (at most 100 MiB) or
/// of the disk (at least 64 MiB, for etcd), or less than a twentieth of the inodes, or of the
/// memory (at most 32 MiB) or the processes that all pods have together.
std::vector<Shortage> shortages_of(const Vitals& vitals, const Thresholds& given = {});
/// The signals whose threshold is all that the node has, or more. They keep their default: no
/// eviction could meet it.
std::set<std::string_view> impossible_thresholds(const Vitals& vitals, const Thresholds& given);
Pressure pressure_of(const std::vector<Shortage>& shortages);

/// A pod that is never evicted: a static one, or one of a system priority class.
bool is_critical(const json::Value& pod);
/// Who takes more than it asked for goes first, then who matters least, then who takes the most.
/// Critical pods stay. So does a pod that has less than a hundredth of the threshold on the disk:
/// its eviction would free next to nothing. Null: all stay.
const PodSample* choose_victim(const std::vector<PodSample>& pods, Shortage::Kind kind,
                               std::uint64_t threshold = 0);
/// Why a node with these conditions does not take a new pod; nothing: it does.
std::optional<Reason> refusal_under(Pressure pressure, const json::Value& pod);

/// It has an emptyDir with a sizeLimit, or a limit on ephemeral-storage.
bool has_storage_limits(const json::Value& pod);
/// The first of those limits that the pod exceeds.
std::optional<Eviction> exceeded_storage_limit(const PodSample& pod);

}  // namespace tripod::kubelet
