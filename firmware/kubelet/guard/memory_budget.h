#pragma once
// Accounts for the files that the kubelet keeps in the node's memory on behalf of pods: Secret,
// projected and downward API volumes, and the runtime's configuration of each container. The kernel
// charges them to this program and to no pod. Pure.

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::kubelet {

class MemoryBudget {
 public:
  /// For each of these, every pod gets a small amount whatever else has been taken.
  enum class Use : std::uint8_t { token_volume, volume, container };
  struct Item {
    Use use;
    std::string name;  // of the volume; a container's id
    auto operator<=>(const Item&) const = default;
  };
  static constexpr std::uint64_t pod_bytes_max = 16 * 1024 * 1024;

  /// Beyond what is guaranteed, all pods share a sixteenth of the machine's memory, between 16 and
  /// 128 MiB. One namespace may take half of that.
  explicit MemoryBudget(std::uint64_t machine_bytes = 0);

  /// `item` of the pod has `bytes` from now on. Fails with `too_large`, and changes nothing, if it
  /// grows beyond a limit. `pod_limit_bytes`: the pod's own memory limit; 0: none.
  Result<> reserve(const json::Value& pod, const Item& item, std::uint64_t bytes,
                   std::uint64_t pod_limit_bytes);
  /// The same without limits, for what is there already.
  void record(const json::Value& pod, const Item& item, std::uint64_t bytes);
  void release(std::string_view pod_uid, const Item& item);
  void release_pod(std::string_view pod_uid);

  std::uint64_t used_by(std::string_view pod_uid) const;

 private:
  struct Account {
    std::string name_space;
    std::map<Item, std::uint64_t> items;
    std::array<std::uint64_t, 3> bytes{};  // of all items, by Use
  };

  std::uint64_t shared_bytes_max_;
  std::map<std::string, Account, std::less<>> accounts_;  // by the pod's uid
};

}  // namespace tripod::kubelet
