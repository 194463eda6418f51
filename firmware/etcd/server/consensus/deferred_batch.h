#pragma once
// Proposals that are in no hurry wait at the leader, before they enter the log. They leave together
// when the first of them is due, and become one entry: one sync for each member, and one
// compression over commands that are much alike. Other proposals overtake them, because applying
// the batch would delay their answers. To Raft that is a network which delivers late. Pure.

#include <optional>
#include <vector>

#include "firmware/etcd/raft/actions.h"

namespace tripod::etcd {

class DeferredBatch {
 public:
  /// Whatever a peer asks for. It stays well below the timeout of a request.
  static constexpr Milliseconds delay_max{2000};
  /// Every member accepts an entry of this size, whatever its max-request-bytes.
  static constexpr std::size_t bytes_max = std::size_t{64} * 1024;

  /// Takes a copy if the event proposes something that may wait, in `term`, and there is room.
  bool try_add(const raft::Event& event, raft::Term term, MonotonicTime now);
  /// None while it is empty.
  std::optional<MonotonicTime> due() const { return due_; }
  /// All commands in one proposal, whose refusal reaches none of the callers.
  raft::Propose merged() const;
  /// The same as they came, but no longer deferrable.
  const std::vector<raft::Event>& events() const { return events_; }

 private:
  template <typename Proposal>
  bool try_add_commands(const Proposal& proposal, MonotonicTime now);

  std::vector<raft::Event> events_;
  Bytes commands_;
  std::optional<MonotonicTime> due_;
};

}  // namespace tripod::etcd
