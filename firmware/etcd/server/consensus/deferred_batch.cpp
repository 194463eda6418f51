#include "firmware/etcd/server/consensus/deferred_batch.h"

#include <algorithm>

#include "firmware/etcd/mvcc/commands/command.h"
#include "firmware/etcd/raft/packing.h"
#include "firmware/etcd/server/consensus/ticket.h"

namespace tripod::etcd {

template <typename Proposal>
bool DeferredBatch::try_add_commands(const Proposal& proposal, MonotonicTime now) {
  if (proposal.delay_ms_max == 0 || !proposal.data || proposal.type == raft::EntryType::conf_change)
    return false;
  if (raft::plain_size(proposal.type, *proposal.data) > bytes_max - commands_.size()) return false;
  commands_ += raft::unpacked(raft::Entry{{}, {}, proposal.type, proposal.data}).view();
  CHECK(commands_.size() <= bytes_max);
  const Milliseconds delay(std::min<std::uint64_t>(proposal.delay_ms_max, delay_max.count()));
  due_ = std::min<MonotonicTime>(due_.value_or(MonotonicTime::max()), now + delay);
  return true;
}

bool DeferredBatch::try_add(const raft::Event& event, raft::Term term, MonotonicTime now) {
  if (const auto* own = std::get_if<raft::Propose>(&event)) {
    if (!try_add_commands(*own, now)) return false;
    std::get<raft::Propose>(events_.emplace_back(event)).delay_ms_max = 0;
    return true;
  }
  const auto* received = std::get_if<raft::Receive>(&event);
  if (received == nullptr || received->message.term != term) return false;
  const auto* forward = std::get_if<raft::Forward>(&received->message.body);
  if (forward == nullptr || !try_add_commands(*forward, now)) return false;
  events_.push_back(event);
  return true;
}

raft::Propose DeferredBatch::merged() const {
  CHECK(!events_.empty());
  constexpr Ticket no_caller{RequestKind::command, 0};
  return raft::pack(no_caller.token(), commands_, count_commands(commands_));
}

}  // namespace tripod::etcd
