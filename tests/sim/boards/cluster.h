#pragma once
// Whole boards under one seed: each runs node::Node with etcd, API server, controller manager,
// scheduler and balancer, from a configuration file. The cluster is observed as an owner would
// observe it: by the boards' logs and health, and by who answers at the virtual IP.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "platform/pki/authority.h"
#include "platform/sim/addresses.h"

namespace tripod::node::sim {

struct Settings {
  std::size_t boards = 3;
  bool slow_card_timing = false;  // the manual's: heartbeats of 500 ms, elections after 5 s
  std::int64_t quota_bytes = 0;
};

/// What one board at a time does.
enum class Duty : std::uint8_t { etcd_leader, address, controller_manager, scheduler };
inline constexpr Duty duties[] = {Duty::etcd_leader, Duty::address, Duty::controller_manager,
                                  Duty::scheduler};
std::string_view name_of(Duty duty);

/// The same for every seed. One certificate serves all boards.
struct Certificates {
  pki::KeyPair authority;
  pki::KeyPair server;
  pki::KeyPair admin;
};
const Certificates& certificates();

/// Never destroyed, because its processes do not stop: run each seed in a process of its own.
class Cluster {
 public:
  struct Change {
    MonotonicTime when;
    std::size_t board = 0;
    Duty duty = Duty::etcd_leader;
    std::string what;
  };

  Cluster(std::uint64_t seed, const Settings& settings);
  ~Cluster() = delete;

  std::size_t size() const { return boards_.size(); }
  static std::string ip_of(std::size_t board);
  Duration election_timeout() const;
  tripod::sim::Simulation& simulation() { return simulation_; }
  tripod::sim::SimFabric& fabric() { return fabric_; }
  const tripod::sim::SimSegment& segment() const { return segment_; }
  tripod::sim::SimBoard& hardware(std::size_t board);

  /// Does nothing if the board runs.
  void start(std::size_t board);
  void kill(std::size_t board);
  void cut_power(std::size_t board);
  bool runs(std::size_t board) const;
  /// Drops the packets of one direction.
  void block(std::size_t from, std::size_t to);
  void unblock(std::size_t from, std::size_t to);
  void set_link_quality(const tripod::sim::LinkQuality& quality) { links_.set_quality(quality); }

  /// The running boards that have the duty by their own account.
  std::set<std::size_t> holders(Duty duty) const;
  /// Whether the board tells `tripod status` that it has a quorum.
  bool reports_quorum(std::size_t board) const;
  /// Each time that a board took a duty or lost a lease, in order.
  const std::vector<Change>& changes() const { return changes_; }

 private:
  struct Process;
  struct Board;

  std::string configuration(std::size_t board) const;
  void update_links();
  void on_log_line(std::string_view line);

  Settings settings_;
  tripod::sim::Simulation simulation_;
  tripod::sim::Links links_{simulation_};
  tripod::sim::SimFabric fabric_{simulation_, links_};
  tripod::sim::SimSegment segment_{simulation_};
  std::vector<Board*> boards_;
  std::set<std::pair<std::size_t, std::size_t>> blocked_;
  std::vector<Change> changes_;
};

}  // namespace tripod::node::sim
