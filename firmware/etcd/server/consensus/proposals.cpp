#include "firmware/etcd/server/consensus/proposals.h"

#include "firmware/etcd/raft/packing.h"
#include "firmware/etcd/server/consensus/ticket.h"
#include "platform/base/check.h"

namespace tripod::etcd {

Proposals::Proposals(os::Clock& clock, MemberId self, std::uint64_t life, Limits limits,
                     Duration patience, std::function<void()> wake,
                     std::function<Outcome(MonotonicTime started)> why_timeout,
                     metrics::Registry& metrics)
    : clock_(clock),
      self_(self),
      life_(life),
      limits_(limits),
      wake_(std::move(wake)),
      why_timeout_(std::move(why_timeout)),
      deadlines_(
          clock, patience, [this](std::uint64_t sequence) { return !pending_.contains(sequence); },
          [this](std::uint64_t sequence) {
            const auto found = pending_.find(sequence);
            if (found == pending_.end()) return;
            failed_.add();
            finish(sequence, reject(why_timeout_(found->second.started)));
          }),
      failed_(metrics.counter("etcd_server_proposals_failed_total",
                              "The total number of failed proposals seen.")) {}

Task<CommandReply> Proposals::propose(CommandRequest request, OnBehalfOf caller,
                                      Envelope envelope) {
  if (stopped_) co_return reject(outcome::stopped);
  if (pending_.size() >= limits_.pending_max || pending_bytes_ >= limits_.pending_bytes_max) {
    co_return reject(outcome::too_many_requests);
  }
  Bytes command;
  std::uint64_t next = next_sequence_;
  for (const CommandRequest& each : envelope.before)
    append_command(command, {self_, life_, next++}, each);
  const std::uint64_t sequence = next++;
  append_command(command, {self_, life_, sequence}, request, caller);
  for (const CommandRequest& each : envelope.after)
    append_command(command, {self_, life_, next++}, each);
  if (command.size() > limits_.request_bytes_max) co_return reject(outcome::request_too_large);
  next_sequence_ = next;
  const auto* txn = std::get_if<TxnRequest>(&request);
  // An envelope restores the alarms as they are now, which must not happen seconds later.
  const bool may_wait = txn != nullptr && txn->delay_max.count() > 0 && envelope.before.empty();
  if (may_wait || collected_.data.size() + command.size() > limits_.batch_bytes_max) close_batch();

  async::Oneshot<CommandReply> done;
  pending_.emplace(sequence, Waiter{done, 0, command.size(), clock_.now()});
  pending_bytes_ += command.size();
  deadlines_.add(sequence);
  if (collected_.data.empty()) {
    collected_.data = std::move(command);
  } else {
    collected_.data += command;
  }
  collected_.sequences.push_back(sequence);
  if (may_wait) close_batch(txn->delay_max);
  wake_();
  auto result = co_await done;
  if (!result) co_return std::unexpected(grpc::Status::from_error(result.error()));
  co_return std::move(*result);
}

void Proposals::close_batch(Milliseconds delay_max) {
  if (collected_.sequences.empty()) return;
  Batch batch = std::exchange(collected_, {});
  const std::uint64_t number = next_batch_++;
  std::size_t open = 0;
  for (const std::uint64_t sequence : batch.sequences) {
    const auto found = pending_.find(sequence);
    if (found == pending_.end()) continue;
    found->second.batch = number;
    ++open;
  }
  if (open == 0) return;
  raft::Propose proposal = raft::pack(Ticket{RequestKind::command, number}.token(),
                                      std::move(batch.data), batch.sequences.size());
  proposal.delay_ms_max = static_cast<std::uint64_t>(delay_max.count());
  sent_.emplace(number, Sent{std::move(proposal), std::move(batch.sequences), open});
  closed_.push_back(number);
}

void Proposals::take(const std::function<void(raft::Event)>& propose) {
  close_batch();
  const auto give = [&](std::vector<std::uint64_t>& batches) {
    for (const std::uint64_t number : std::exchange(batches, {})) {
      const auto found = sent_.find(number);
      if (found == sent_.end()) continue;  // nobody waits any more
      propose(found->second.proposal);
      found->second.proposal.delay_ms_max = 0;  // a repetition has waited already
    }
  };
  if (!retry_timer_) give(refused_);
  give(closed_);
}

void Proposals::finish(std::uint64_t sequence, CommandReply reply) {
  const auto found = pending_.find(sequence);
  if (found == pending_.end()) return;
  Waiter waiter = std::move(found->second);
  pending_.erase(found);
  CHECK(pending_bytes_ >= waiter.bytes);
  pending_bytes_ -= waiter.bytes;
  if (waiter.batch != 0) {
    const auto sent = sent_.find(waiter.batch);
    CHECK(sent != sent_.end() && sent->second.open > 0,
          "a batch stays while somebody waits for it");
    if (--sent->second.open == 0) sent_.erase(sent);
  }
  waiter.done.set(std::move(reply));
}

void Proposals::applied(CommandId id, CommandReply reply) {
  if (id.origin == self_ && id.life == life_) finish(id.sequence, std::move(reply));
}

void Proposals::fail_batch(std::uint64_t batch, const Outcome& outcome) {
  const auto found = sent_.find(batch);
  if (found == sent_.end()) return;
  const std::vector<std::uint64_t> sequences = found->second.sequences;
  for (const std::uint64_t sequence : sequences) {
    failed_.add();
    finish(sequence, reject(outcome));
  }
}

void Proposals::refused(std::uint64_t batch, raft::Refused reason) {
  if (!sent_.contains(batch)) return;  // nobody waits any more
  switch (reason) {
    case raft::Refused::no_leader:
    case raft::Refused::transferring:
      refused_.push_back(batch);
      if (!retry_timer_) {
        retry_timer_ = clock_.call_at(clock_.now() + Milliseconds(100), [this] { retry(); });
      }
      break;
    case raft::Refused::leader_lost:
      break;  // it may be applied yet; resend() comes with the next leader
    case raft::Refused::too_large: fail_batch(batch, outcome::request_too_large); break;
    case raft::Refused::overloaded:
    case raft::Refused::change_pending:
    case raft::Refused::change_invalid: fail_batch(batch, outcome::too_many_requests); break;
    case raft::Refused::not_a_member: fail_batch(batch, outcome::stopped); break;
  }
}

void Proposals::retry() {
  retry_timer_.reset();
  if (!refused_.empty()) wake_();
}

void Proposals::resend() {
  retry_timer_.reset();
  refused_.clear();
  closed_.clear();
  for (const auto& [number, sent] : sent_) refused_.push_back(number);
  if (!refused_.empty()) wake_();
}

void Proposals::stop() {
  stopped_ = true;
  deadlines_.clear();
  retry_timer_.reset();
  while (!pending_.empty()) finish(pending_.begin()->first, reject(outcome::stopped));
  CHECK(pending_bytes_ == 0 && sent_.empty(), "every byte and batch belongs to one who waits");
}

}  // namespace tripod::etcd
