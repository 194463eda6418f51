#pragma once
// What the owner does through the boards' routes, as `tripod backup` and `tripod volume` do. Each
// call runs the simulation until it has its answer.

#include "tests/sim/failover/cluster.h"

namespace tripod::storage::sim {

class Owner {
 public:
  explicit Owner(Cluster& cluster) : cluster_(cluster) {}

  /// `meanwhile` runs once, in the middle of the transfer.
  Result<> back_up(const std::function<void()>& meanwhile = [] {});
  Result<> restore(Board& board, const std::function<void()>& meanwhile = [] {});
  /// On the board with the newest copy that can be used.
  Result<> promote();
  Result<> repair();
  /// Follows the advice of `tripod status` for a volume that is Lost or stays Unavailable.
  void rescue();

 private:
  Result<Routes::Reply> request(Board* board, std::string method, std::string path,
                                Bytes body = {});

  Cluster& cluster_;
  Blocks backup_ = {};
};

}  // namespace tripod::storage::sim
