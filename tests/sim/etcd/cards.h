#pragma once
// What an operator does to the cards of simulated boards: boot them with their first settings, wipe
// them, copy them, restore snapshots on them. Keys are written one to a log entry and never again,
// so the list of a member's keys is its history.

#include <string>
#include <vector>

#include "tests/sim/etcd/cluster.h"

namespace tripod::etcd {

class Cards {
 public:
  using Keys = std::vector<std::string>;  // by revision

  /// Nothing runs yet.
  Cards(std::uint64_t seed, std::size_t boards, SimCluster::Change change = {});

  /// With the settings of the card's first image, and force-new-cluster if it was set.
  Result<> boot(std::size_t board);
  void set_force(std::size_t board, bool on) { force_[board] = on; }
  /// A clean stop, if it runs.
  void shut_down(std::size_t board);
  /// Stops the members that have lost their data or were removed, as their processes would end.
  void reap();

  // The board must be down for these.
  void wipe(std::size_t board) { cluster_.replace_disk(board); }
  void write_image(std::size_t board, const sim::Disk::Image& image);
  Result<> restore(std::size_t board, const Bytes& snapshot, const std::string& token = "sim");

  /// What the card would hold after a power cut now.
  sim::Disk::Image image(std::size_t board);
  Bytes snapshot(std::size_t board);
  /// Writes `count` new keys; false if one was not acknowledged.
  bool write(std::size_t board, std::size_t count);
  /// What the member has applied.
  Keys keys(std::size_t board);
  /// Whether a linearizable read succeeds there within `limit`.
  bool serves(std::size_t board, Duration limit = std::chrono::seconds(20));
  /// Removes the board's member if `ask` lists one, wipes the card, and adds it anew.
  Result<> replace(std::size_t board, std::size_t ask);

  SimCluster& cluster() { return cluster_; }

 private:
  std::string founders() const;

  SimCluster cluster_;
  std::vector<bool> force_;
  std::size_t written_ = 0;
};

}  // namespace tripod::etcd
