#pragma once
// Which other nodes answer now. The API calls a node NotReady 50 seconds after it has died, and
// until then its pods are endpoints. So each node pings the others, and knows within two seconds.
//
// This is one node's own view, and it can be wrong where a firewall drops ICMP. Loop thread only.

#include <map>

#include "firmware/network/routes/routing.h"
#include "platform/async/sync.h"
#include "platform/base/log.h"

namespace tripod::network {

class Peers {
 public:
  /// With more other nodes than this, nobody is pinged and all count as alive.
  static constexpr std::size_t count_max = 50;
  static constexpr Duration period = std::chrono::milliseconds(500);
  /// So many pings in a row without an answer make a node silent.
  static constexpr int misses_max = 3;

  Peers(os::Clock& clock, os::PodLinks& links, Logger log)
      : clock_(clock), links_(links), log_(std::move(log)) {}

  /// All nodes but `self` are pinged from now on.
  void set(const NodeRecords& nodes, std::string_view self);
  /// True for this node, and for one that is not pinged.
  bool alive(std::string_view node) const;
  /// It has answered a ping since this process began.
  bool has_answered(std::string_view node) const;
  std::size_t silent_count() const;
  /// Called whenever alive() has another answer for a node.
  void observe(std::function<void(const std::string& node)> changed);

  /// Until its scope is cancelled.
  Task<void> run();

 private:
  struct Peer {
    std::string address;
    int misses = -1;  // the first round has asked nothing yet
    bool has_answered = false;
  };

  Result<> ping();

  os::Clock& clock_;
  os::PodLinks& links_;
  Logger log_;
  std::map<std::string, Peer, std::less<>> peers_;
  std::vector<std::function<void(const std::string&)>> observers_;
  async::Signal has_peers_;
};

}  // namespace tripod::network
