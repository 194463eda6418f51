#pragma once
// The addresses that a node gives to its pods: one of each of its ranges, each to one pod at a time
// and not again before all others had their turn. Pure.

#include <functional>
#include <map>
#include <span>
#include <vector>

#include "firmware/kube/values/cidr.h"
#include "platform/base/result.h"

namespace tripod::network {

class PodAddresses {
 public:
  /// In the order of the ranges. Fails with `exhausted` when `is_taken` says so of a whole range.
  Result<std::vector<kube::Cidr>> choose(std::span<const kube::Cidr> ranges,
                                         const std::function<bool(const kube::Cidr&)>& is_taken);
  /// A pod has this address from an earlier process, whose turn goes on behind it.
  void pass(std::span<const kube::Cidr> ranges, const kube::Cidr& ip);

 private:
  std::map<int, std::uint32_t> last_;  // by family: counted from the beginning of the range
};

}  // namespace tripod::network
