#pragma once
// etcd's log and the pods share one card, and every write of the cluster waits in the card's queue.
// While the card is overloaded, the pods that write much get a limit; it is halved until the card
// keeps up, and then grows slowly. Nobody has to say how fast the card is. Pure.

#include <map>
#include <string>
#include <vector>

#include "platform/base/time.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

class WriteLimits {
 public:
  /// No pod is slowed down below this.
  static constexpr std::uint64_t bytes_per_second_min = 256 * 1024;

  struct Change {
    std::string group;
    std::uint64_t bytes_per_second = 0;  // 0: no limit any more
    bool first = false;                  // it had no limit until now
  };
  using Written = std::map<std::string, std::uint64_t>;  // bytes so far, by the group of each pod

  /// About once a second. True: adjust() is to follow.
  bool observe(MonotonicTime now, const os::DiskFacts& disk, std::uint64_t all_pods_written_bytes);
  std::vector<Change> adjust(const Written& written);

 private:
  struct Writer {
    std::uint64_t written_bytes = 0;
    MonotonicTime seen_at{};
    std::uint64_t limit = 0;
  };

  MonotonicTime now_{};
  os::DiskFacts disk_;
  std::uint64_t written_bytes_ = 0;
  bool overloaded_ = false;
  MonotonicTime overloaded_at_{};
  std::map<std::string, Writer> writers_;  // by group
};

}  // namespace tripod::kubelet
