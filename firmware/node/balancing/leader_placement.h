#pragma once
// Moves etcd's leadership away from the holder of the virtual IP. If one board has both and dies,
// the address has to wait for an election. That is only an optimisation, so the leadership moves
// only among boards that keep up, and at most once in ten minutes. Pure.

#include <map>
#include <optional>
#include <vector>

#include "firmware/etcd/api/messages.h"
#include "platform/base/time.h"

namespace tripod::node {

class LeaderPlacement {
 public:
  static constexpr Duration round_period = std::chrono::seconds(1);

  /// Another voter.
  struct Peer {
    etcd::MemberId id = 0;
    bool connected = false;
    bool keeps_up = false;
    bool may_stop = false;  // it has just handed the address over
  };
  struct View {
    bool is_holder = false;
    bool leads = false;
    bool keeps_up = false;  // this board renews the address in time, and its disk is fast
    std::vector<Peer> peers;
  };

  /// Once a round. The member that is to lead.
  std::optional<etcd::MemberId> on_round(const View& view);

 private:
  void restart(int idle_rounds);

  std::map<etcd::MemberId, int> good_rounds_;  // in a row
  int rounds_ = 0;                             // of this search
  int idle_rounds_ = 0;                        // until the next one
};

}  // namespace tripod::node
