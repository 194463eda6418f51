#include "firmware/etcd/member_parts.h"

#include <format>

#include "firmware/etcd/raft/codec.h"
#include "firmware/etcd/raft/packing.h"
#include "firmware/etcd/server/repair/donor.h"

namespace tripod::etcd {
namespace {

constexpr Duration apply_slice_time = Milliseconds(4);
constexpr std::size_t keys_per_step = 32;  // between two looks at the clock

Task<Result<std::shared_ptr<sqlite::ScratchWal>>> commit_state(Ground* ground,
                                                               Housekeeper* housekeeper) {
  async::Oneshot<void> committed = housekeeper->committed();
  CO_TRY(co_await committed);
  co_return ground->store->db().scratch();
}

/// A follower that lags needs a leader that can send its state.
void on_damaged_snapshot(Ground& ground, Consensus& consensus) {
  ground.on_damaged_read();
  if (!ground.stopping) ground.scope.spawn(consensus.give_leadership_away());
}

}  // namespace

MemberParts::MemberParts(Ground& ground, Consensus& consensus, Housekeeper& housekeeper,
                         peer::Transport& transport, HistoryGuard& history, PeerTls tls)
    : authentication(ground, consensus),
      leases(ground, consensus),
      membership(ground, consensus, transport),
      alarms(ground, consensus, housekeeper),
      pages(ground, housekeeper),
      upkeep(ground, consensus, housekeeper, pages),
      space_recovery(ground, consensus, housekeeper, upkeep, alarms),
      comparison(ground, consensus, transport, upkeep, alarms),
      scrubber({ground, consensus, history, transport, housekeeper, pages, comparison},
               std::move(tls)),
      snapshots(
          ground.world, ground.state_path(),
          [&ground, &housekeeper] { return commit_state(&ground, &housekeeper); },
          [&ground, &consensus] { on_damaged_snapshot(ground, consensus); }),
      exchange(ground, consensus, housekeeper, snapshots,
               [this, &history] {
                 membership.follow();
                 history.after_apply();
                 scrubber.after_apply();
               }),
      schedule(ground, snapshots) {}

// --- from the log ---

bool Member::Implementation::apply(const raft::Entry& entry) {
  Store& store = *ground.store;
  if (!store.applying()) {
    housekeeper->count_entry(entry.index.value, entry.size_bytes());
    if (entry.type == raft::EntryType::conf_change) {
      consensus.requests().changes.applied(parts->membership.apply(entry));
      return true;
    }
    store.begin(entry.index.value, entry.term.value, unpacked(entry).data, ground.world.clock.now(),
                [this](CommandId id, CommandReply reply) {
                  consensus.requests().proposals.applied(id, std::move(reply));
                });
  }
  if (apply_slice()) return true;
  store.watches().flush();  // what came before it in the entry
  return false;
}

/// An entry may delete hundreds of thousands of keys: heartbeats and others come between.
bool Member::Implementation::apply_slice() {
  const std::size_t keys_max = ground.options.compaction_slice_work_max;
  const std::size_t step = std::min(keys_max, keys_per_step);
  if (ground.store->go_on(step)) return true;  // nearly always
  const MonotonicTime end = ground.world.clock.now() + apply_slice_time;
  for (std::size_t keys = step; keys < keys_max; keys += step) {
    if (ground.world.clock.now() >= end) break;
    if (ground.store->go_on(step)) return true;
  }
  return false;
}

void Member::Implementation::after_apply() {
  ground.store->watches().flush();
  parts->membership.after_apply();
  history.after_apply();
  consensus.requests().reads.applied({ground.store->applied_index()});
  parts->leases.follow_leadership();
  parts->alarms.after_apply();
  parts->scrubber.after_apply();
  housekeeper->after_apply();
}

void Member::Implementation::on_leadership(const raft::Leadership& now) {
  const bool leader_changed = consensus.enter(now);
  parts->leases.follow_leadership();
  if (leader_changed) consensus.leadership_observers().notify();
}

void Member::Implementation::on_snapshot_wanted(raft::NodeId to) {
  parts->exchange.send_to(to);
}

void Member::Implementation::on_snapshot_message(const raft::Message& message) {
  parts->exchange.on_message(message);
}

bool Member::Implementation::may_send(const raft::Message& message) {
  const HistoryGuard::Delivery delivery = history.before_sending(message);
  if (delivery == HistoryGuard::Delivery::send_snapshot) parts->exchange.send_to(message.to);
  return delivery == HistoryGuard::Delivery::send;
}

// --- from other members ---

void Member::Implementation::on_message(MemberId from, BytesView bytes) {
  auto message = raft::decode(bytes, raft_limits);
  const raft::Raft& core = consensus.replica().raft();
  std::string trouble;
  if (!message) {
    trouble = message.error().to_string();
  } else if (message->from.value != from || message->to.value != ground.self()) {
    trouble = "wrong sender or receiver";
  } else if (!core.reachable(message->term)) {
    trouble = std::format("no sequence of elections leads from term {} to term {}",
                          core.term().value, message->term.value);
  }
  if (trouble.empty()) return history.receive(std::move(*message));
  ground.log.warn("dropped a message", LogField("peer", std::format("{:x}", from)),
                  LogField("reason", trouble));
}

void Member::Implementation::on_unreachable(MemberId peer) {
  consensus.replica().step(raft::PeerUnreachable{{peer}});
}

Task<Bytes> Member::Implementation::on_request(MemberId, Bytes request) {
  return consensus.on_question(std::move(request));
}

Bytes Member::Implementation::describe_cluster() {
  return history.describe(parts->membership.describe());
}

bool Member::Implementation::was_removed(MemberId member) {
  return ground.store->members().removed(member);
}

std::string Member::Implementation::name_of(MemberId member) {
  const MemberInfo* known = ground.store->members().find(member);
  return known == nullptr ? "" : known->name;
}

std::unique_ptr<peer::RepairHandler> Member::Implementation::accept_repair(
    std::optional<pki::CertificateFacts> certificate) {
  return std::make_unique<repair::Donor>(
      repair::Donor::Dependencies{ground, consensus, history, *transport, parts->snapshots,
                                  parts->comparison},
      std::move(certificate));
}

void Member::Implementation::on_removed(MemberId by) {
  parts->membership.say_removed(std::format("member {:x}", by));
}

}  // namespace tripod::etcd
