#pragma once
// Limits the memory that the pods of workloads take in the caches of controllers and scheduler. The
// API server's limit (507) counts objects as text. Parsed labels, tolerations or ports take several
// times as much, and a decision holds all pods of its owner at once.
//
// Loop thread only.

#include <cstdint>
#include <map>
#include <string>

#include "firmware/kube/client/api_error.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

class PodMemory {
 public:
  /// The least that a pod counts, and what each claim counts that is made for it. Every object also
  /// has entries in the API server, in indexes and in queues.
  static constexpr std::uint64_t object_bytes_min = std::uint64_t{4} << 10U;
  /// Pods from this size on share one limit with the large pods of all other owners.
  static constexpr std::uint64_t large_pod_bytes = std::uint64_t{16} << 10U;

  /// Counts the pods in `pods`, which calls back into this for as long as it changes. `bytes_max`
  /// is for the pods of one owner, and for all large pods together. The pods of all owners may
  /// take half as much again.
  PodMemory(kube::Store& pods, std::uint64_t bytes_max);
  PodMemory(const PodMemory&) = delete;
  PodMemory& operator=(const PodMemory&) = delete;

  /// Fails with 507 if there is no room for `pod`. An owner's first pod is never refused.
  kube::ApiResult<> admit(const json::Value& pod);
  /// Whether less than an eighth is left of any limit.
  bool is_short() const;
  /// The same for the limits towards which `pod` counts.
  bool is_short_for(const json::Value& pod) const;

 private:
  struct Owner {
    std::uint64_t pods = 0;
    std::uint64_t pod_bytes = 0;  // of its largest pod
  };
  using Owners = std::map<std::string, Owner, std::less<>>;  // by uid

  bool is_short_for(const Owner& owner) const;
  void on_pod(const kube::Change& change);
  void update(Owners::iterator owner, std::uint64_t pods, std::uint64_t pod_bytes);

  std::uint64_t bytes_max_;
  std::uint64_t bytes_ = 0;        // of the pods of all owners
  std::uint64_t large_bytes_ = 0;  // of all large pods
  Owners owners_;
};

}  // namespace tripod::controllers
