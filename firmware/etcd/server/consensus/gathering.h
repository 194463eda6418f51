#pragma once
// Group commit of a leader with many writers. A round (append, sync, commit, apply, tell the
// watchers) costs each member much the same for one command as for twenty, and whoever has just
// been answered is about to write again. Left alone they fall into small groups that wait for each
// other's syncs. So the leader holds commands back until most of the crowd is there, as
// commit_siblings of PostgreSQL and the batch time of ext4's journal do. To Raft that is a network
// which delivers a little later.
//
// Fewer than crowd_min writers never wait. Writers who come independently of each other wait two
// rounds on average, and nobody longer than wait_max. Pure.

#include <deque>
#include <optional>
#include <vector>

#include "firmware/etcd/raft/actions.h"

namespace tripod::etcd {

class Gathering {
 public:
  static constexpr std::size_t crowd_min = 6;  // commands
  // So much is worth a round by itself.
  static constexpr std::size_t enough_commands = 64;
  static constexpr std::size_t enough_bytes = 256 * 1024;
  static constexpr Duration wait_max = Milliseconds(15);

  /// `event` proposes so many commands.
  void add(raft::Event event, std::size_t commands, std::size_t bytes, MonotonicTime now);
  /// When what is held is to be proposed, unless something happens before. Nothing is held: none.
  std::optional<MonotonicTime> due() const;
  /// All that is held, in order. Then say sent().
  std::vector<raft::Event> take();
  /// What was taken stands in the log up to `last`.
  void sent(raft::LogIndex last, MonotonicTime now);
  void committed(raft::LogIndex index, MonotonicTime now);
  /// Nothing is held or under way.
  bool idle() const { return held_.empty() && rounds_.empty(); }

 private:
  struct Round {
    raft::LogIndex last;
    std::size_t commands = 0;
    MonotonicTime begun;
  };

  /// After so long without news, no more are coming.
  Duration patience() const;

  std::vector<raft::Event> held_;
  std::size_t commands_ = 0;  // of what is held
  std::size_t bytes_ = 0;
  MonotonicTime first_came_;
  MonotonicTime last_news_;    // something came, or was committed
  std::deque<Round> rounds_;   // not committed yet
  std::size_t under_way_ = 0;  // their commands
  std::size_t expected_ = 0;   // of those who were answered since the last round began
  Duration usual_round_{};
};

}  // namespace tripod::etcd
