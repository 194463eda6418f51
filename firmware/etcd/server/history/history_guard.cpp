#include "firmware/etcd/server/history/history_guard.h"

#include <algorithm>
#include <format>
#include <ranges>

#include "firmware/etcd/api/wire.h"
#include "firmware/etcd/raft/packing.h"
#include "firmware/protocol/faults.h"

namespace tripod::etcd {
namespace {

// In election timeouts after the start:
constexpr int first_contact_wait = 2;  // for the first connections
constexpr int peers_wait = 5;          // for founders that are missing, and for a longer log

/// Longer than a peer waits between two dials.
constexpr Duration lone_founder_wait = 2 * peer::Transport::backoff_max;
constexpr std::size_t strangers_logged_max = 64;

constexpr std::uint32_t has_history_field = 5;  // of a cluster's description

constexpr std::string_view conflict_prefix = "different histories: ";
constexpr std::string_view way_out =
    "Decide whose data to keep. If a majority has them, remove the other members, empty their data "
    "directories and add them anew. Otherwise stop the other boards, start the one with the data "
    "with force-new-cluster = true in [etcd], and add the others anew with empty data directories";

std::string marker_path(const Options& options) {
  return options.data_dir + "/cluster-exists";
}

bool is_behind(raft::LogPosition one, raft::LogPosition other) {
  return std::pair(one.term, one.index) < std::pair(other.term, other.index);
}

bool started_in(const ClusterDescription& description, MemberId member) {
  const auto found = std::ranges::find(description.members, member, &MemberInfo::id);
  return found != description.members.end() && !found->client_urls.empty();
}

/// A founder has its name from the beginning, and its client URLs from its first start.
bool is_unstarted_founder(const MemberInfo& member) {
  return !member.name.empty() && member.client_urls.empty() && !member.is_learner;
}

/// An earlier release does not say it; then its list of members tells.
bool has_history(BytesView bytes, const ClusterDescription& description) {
  wire::Reader reader(bytes);
  wire::Field field;
  while (reader.next(field)) {
    if (field.number == has_history_field) return field.value != 0;
  }
  return std::ranges::any_of(description.members,
                             [](const MemberInfo& each) { return !each.client_urls.empty(); });
}

}  // namespace

HistoryGuard::HistoryGuard(Ground& ground, Consensus& consensus)
    : ground_(ground),
      consensus_(consensus),
      conflicts_(ground.metrics.gauge("tripod_etcd_history_conflicts",
                                      "Members that have another history than this one.")) {
  own_.life = ground.world.entropy.next();
}

Result<> HistoryGuard::open(raft::LogStore& log, std::optional<std::uint64_t> forced_at) {
  forced_at_ = forced_at;
  Store& store = *ground_.store;
  applied_ = load_epochs(store);
  applied_term_ = store.applied_term();
  own_.base = initial_state_id(store);
  auto logged = read_epochs(log, store.applied_index());
  if (!logged) return wrap("etcd log", logged.error());
  logged_ = std::move(*logged);
  const std::string marker = marker_path(ground_.options);
  saw_history_ = ground_.world.storage.exists(marker);
  if (saw_history_ && log.recovered().last.value > 0) {
    saw_history_ = false;
    TRY(ground_.world.storage.remove_file(marker));
  }
  return {};
}

void HistoryGuard::start() {
  started_at_ = ground_.world.clock.now();
  after_apply();
}

raft::Hooks HistoryGuard::hooks() {
  return {.first_entry = [this](raft::LogPosition position,
                                std::uint64_t random) { return first_entry(position, random); },
          .may_elect = [this](raft::NodeId candidate,
                              raft::LogPosition last) { return may_elect(candidate, last); }};
}

// --- this member's history ---

SharedBytes HistoryGuard::first_entry(raft::LogPosition position, std::uint64_t random) {
  update_own();
  std::uint64_t start = 0;
  for (const Epoch& each : own_.epochs | std::views::values) {
    if (each.starts_history()) start = each.index;
  }
  Epoch epoch{.term = position.term.value, .index = position.index.value, .nonce = random | 1U};
  if (start == 0) epoch.kind = Epoch::Kind::first;
  if (forced_at_ && start <= *forced_at_) epoch.kind = Epoch::Kind::forced;
  Bytes data = encode_epoch_entry(epoch, own_.base.value_or(0));
  if (data.empty()) return nullptr;
  logged_[epoch.term] = epoch;
  return share(std::move(data));
}

void HistoryGuard::update_own() {
  const raft::Raft& raft = core();
  Store& store = *ground_.store;
  // The first entry, or a snapshot, may have been applied a moment ago.
  if (store.applied_term() != applied_term_) {
    applied_term_ = store.applied_term();
    applied_ = load_epochs(store);
    own_.base = initial_state_id(store);
  }
  std::erase_if(logged_, [&](const auto& each) {
    const Epoch& epoch = each.second;
    return applied_.contains(epoch.term) || raft.term_at({epoch.index}) != raft::Term{epoch.term};
  });
  own_.epochs = applied_;
  own_.epochs.insert(logged_.begin(), logged_.end());
  own_.term = raft.term().value;
  own_.leads = raft.role() == raft::Role::leader;
  own_.committed = {raft.committed(), raft.term_at(raft.committed()).value_or(raft::Term{})};
  own_.last = raft.last();
  ++own_.serial;
}

/// Checks the peers' reports against this member's, if that has changed.
void HistoryGuard::refresh(bool check_again) {
  const raft::Raft& raft = core();
  const Signature now{.term = raft.term(),
                      .last_term = raft.last().term,
                      .committed_term = raft.term_at(raft.committed()).value_or(raft::Term{}),
                      .leads = raft.role() == raft::Role::leader,
                      .started = started_};
  const bool changed = std::exchange(signature_, now) != now;
  if (!changed && !check_again) return;
  update_own();
  std::erase_if(peers_, [this](const auto& each) {
    return ground_.store->members().find(each.first) == nullptr;
  });
  count_conflicts();
  for (const auto& [id, peer] : peers_) {
    if (!peer.report || !peer.conflict.empty()) continue;
    if (const auto reason = find_conflict(own_, *peer.report)) {
      transport_->disconnect(id, conflict_with(id, *reason));
    }
  }
  if (changed) transport_->send_reports();
  if (id() != 0 && std::exchange(logged_id_, id()) != id()) {
    ground_.log.info("history of the cluster", LogField("history", std::format("{:016x}", id())));
  }
}

void HistoryGuard::after_apply() {
  const auto& members = ground_.store->members().all();
  started_ = static_cast<std::size_t>(std::ranges::count_if(
      members, [](const auto& each) { return !each.second.client_urls.empty(); }));
  refresh(ground_.store->applied_term() != applied_term_ || peers_.size() >= members.size());
}

// --- elections ---

bool HistoryGuard::may_elect(raft::NodeId candidate, raft::LogPosition last) const {
  if (!data_loss_.empty()) return false;
  const Duration running = ground_.world.clock.now() - started_at_;
  const Duration timeout = ground_.options.election_timeout;
  for (const MemberId id : ground_.store->members().all() | std::views::keys) {
    if (id == ground_.self()) continue;
    const auto found = peers_.find(id);
    if (found == peers_.end() || !found->second.dialed) {
      if (running < first_contact_wait * timeout) return false;
      if (found == peers_.end()) continue;
    }
    const Peer& peer = found->second;
    if (!peer.report || !peer.conflict.empty()) continue;
    // Such a candidate can win only by votes of members that have lost entries.
    if (last.index < peer.report->committed.index) return false;
    // After a power cut a peer does not know that its newest entries are committed.
    const bool defers = running < peers_wait * timeout && transport_->connected(id);
    if (defers && is_behind(last, peer.report->last)) return false;
  }
  return last.index.value > 0 || may_found(candidate);
}

/// Whether a candidate with an empty log may begin the history.
bool HistoryGuard::may_found(raft::NodeId candidate) const {
  const Duration running = ground_.world.clock.now() - started_at_;
  const Duration timeout = ground_.options.election_timeout;
  const auto& members = ground_.store->members().all();
  // The cluster of a lone founder may have grown; then its members dial this one.
  if (members.size() == 1) {
    return own_.base != 0 || (!saw_history_ && running >= lone_founder_wait);
  }
  bool all_there = true;
  for (const MemberId id : members | std::views::keys) {
    if (id == ground_.self()) continue;
    const auto found = peers_.find(id);
    if (found == peers_.end() || !found->second.dialed) return false;
    const Peer& peer = found->second;
    const bool connected = transport_->connected(id);
    all_there = all_there && connected;
    if (peer.described_history && (own_.base == 0 || connected)) return false;
    if (!peer.report || !peer.conflict.empty()) continue;
    if (connected && peer.report->last.index.value > 0) return false;
    const bool restored_elsewhere = own_.base == 0 && peer.report->base != 0;
    if (restored_elsewhere || (id == candidate.value && peer.report->base != own_.base)) {
      return false;
    }
  }
  return all_there || (!saw_history_ && running >= peers_wait * timeout);
}

// --- messages ---

bool HistoryGuard::admits(const raft::Message& message) {
  const MemberId from = message.from.value;
  const raft::Raft& raft = core();
  // Until a new term begins here, the old leader may commit what the new one lacks.
  refresh(message.term > raft.term());
  const Peer& peer = peers_[from];
  if (!data_loss_.empty() || !peer.conflict.empty()) return false;
  // Such a peer is checked when it is dialed.
  if (!reports_decide(peer) && !transport_->connected(from)) return false;
  if (message.term < raft.term()) return true;
  if (const auto* beat = std::get_if<raft::Heartbeat>(&message.body);
      beat != nullptr && beat->commit > raft.last().index) {
    const std::string text = std::format(
        "the leader knows entries up to {} of this member's log to be durable, but it ends at {}: "
        "the data of this member were lost",
        beat->commit.value, raft.last().index.value);
    ground_.mark(RepairMark::rejoin, text);
    lose_data(text + (ground_.options.healing.enabled ? "; it joins anew at its next start"
                                                      : "; remove the member and add it anew"));
    return false;
  }
  const auto* append = std::get_if<raft::Append>(&message.body);
  if (append == nullptr) return true;
  // All that a leader without reports reveals of its log.
  const auto contradicts = [&](raft::LogIndex index, raft::Term term) {
    return index <= raft.committed() && term > signature_.committed_term;
  };
  if (!contradicts(append->previous.index, append->previous.term) &&
      std::ranges::none_of(append->entries, [&](const raft::Entry& entry) {
        return contradicts(entry.index, entry.term);
      })) {
    return true;
  }
  transport_->disconnect(from, conflict_with(from, "the leader lacks committed entries"));
  return false;
}

void HistoryGuard::receive(raft::Message message) {
  if (!admits(message)) return;
  std::vector<Epoch> epochs;
  if (const auto* append = std::get_if<raft::Append>(&message.body)) {
    raft::Term before = append->previous.term;
    for (const raft::Entry& entry : append->entries) {
      if (std::exchange(before, entry.term) == entry.term) continue;
      const auto epoch = decode_epoch_entry(entry.term.value, raft::unpacked(entry).view());
      if (epoch) epochs.push_back(*epoch);
    }
  }
  consensus_.replica().step(raft::Receive{std::move(message)});
  for (const Epoch& epoch : epochs) logged_.emplace(epoch.term, epoch);
  refresh(!epochs.empty());
}

HistoryGuard::Delivery HistoryGuard::before_sending(const raft::Message& message) {
  refresh();
  const auto found = peers_.find(message.to.value);
  const Peer* peer = found == peers_.end() ? nullptr : &found->second;
  if (!data_loss_.empty() || (peer != nullptr && !peer->conflict.empty())) return Delivery::drop;
  const auto* append = std::get_if<raft::Append>(&message.body);
  if (append == nullptr || append->previous.index.value > 0) return Delivery::send;
  // The log alone is enough only for a member that began with the same state.
  const bool applied = ground_.store->applied_index() > 0;
  const bool enough = peer != nullptr && peer->report
                          ? peer->report->committed.index.value > 0 ||
                                (own_.base && peer->report->base == own_.base)
                          : own_.base == 0 || !applied;
  if (enough) return Delivery::send;
  return applied && transport_->connected(message.to.value) ? Delivery::send_snapshot
                                                            : Delivery::drop;
}

// --- what the transport asks ---

Bytes HistoryGuard::report_for(MemberId peer) {
  update_own();
  own_.receiver_has_started = has_started(peer);
  return encode(own_);
}

Result<> HistoryGuard::check_report(MemberId id, BytesView bytes) {
  Peer& peer = peers_[id];
  if (bytes.empty()) {
    peer.report.reset();
    return {};
  }
  HistoryReport report = TRY(decode_report(bytes));
  // Reports come over two connections, so an older one may be the later to arrive.
  if (!peer.report || peer.report->life != report.life || peer.report->serial < report.serial) {
    peer.report = std::move(report);
  }
  peer.described_history = false;
  update_own();
  if (own_.last.index.value == 0 && peer.report->receiver_has_started) found_blank(id);
  const auto reason = find_conflict(own_, *peer.report);
  if (reason) return std::unexpected(conflict_with(id, *reason));
  return {};
}

bool HistoryGuard::check_non_member(MemberId sender, MemberId receiver, BytesView bytes) {
  const auto report = decode_report(bytes);
  if (bytes.empty() || !report) return true;
  update_own();
  // A founder's first image does not know the members that were added later.
  const bool knows_this = receiver == ground_.self() && report->receiver_has_started;
  if (own_.last.index.value == 0 && knows_this) found_blank(sender);
  const auto reason = find_conflict(own_, *report);
  const MemberBook& members = ground_.store->members();
  const bool was_forced = reason && was_forced_from(own_, *report);
  if (!reason || (members.removed(sender) && was_forced)) return true;
  const std::string text = describe_conflict(sender, &*report, *reason);
  if (knows_this && members.all().size() == 1 && !members.removed(sender) && !was_forced) {
    // It went on alone before the cluster that it belongs to could reach it.
    if (data_loss_.empty()) lose_data(text);
  } else if (strangers_.size() < strangers_logged_max && strangers_.insert(sender).second) {
    ground_.log.error(text);
  }
  return false;
}

/// Reports tell nothing about two histories that earlier releases began, until both have an id.
bool HistoryGuard::reports_decide(const Peer& peer) const {
  if (!peer.report) return false;
  return own_.base || peer.report->base || (own_.id() != 0 && peer.report->id() != 0);
}

bool HistoryGuard::wants_description(MemberId id, bool refused) {
  const Peer& peer = peers_[id];
  if (core().last().index.value == 0) return refused || !peer.report;
  return !refused && has_started(ground_.self()) && !reports_decide(peer);
}

Result<> HistoryGuard::check_description(MemberId id, BytesView bytes, bool refused) {
  const auto description = TRY(decode_description(bytes));
  if (core().last().index.value == 0) {
    const bool history = has_history(bytes, description);
    if (std::exchange(peers_[id].described_history, history) != history && history && refused) {
      ground_.log.warn("founds no cluster while a peer has data", LogField("peer", name_of(id)),
                       LogField("way-out", way_out));
    }
    const bool same_cluster = description.cluster == ground_.origin.cluster;
    if (same_cluster && started_in(description, ground_.self())) found_blank(id);
    return {};
  }
  if (refused || !has_started(ground_.self()) || !started_in(description, id)) return {};
  // Each has started in its own history. Founders start together, so each has in the other's, too.
  const MemberInfo* peer_here = ground_.store->members().find(id);
  const auto self_there = std::ranges::find(description.members, ground_.self(), &MemberInfo::id);
  if ((peer_here != nullptr && is_unstarted_founder(*peer_here)) ||
      (self_there != description.members.end() && is_unstarted_founder(*self_there))) {
    return std::unexpected(conflict_with(id, "one has never started in the history of the other"));
  }
  return {};
}

void HistoryGuard::on_dialed(MemberId id, const Result<>& result) {
  if (ground_.store->members().find(id) == nullptr) return;
  Peer& peer = peers_[id];
  peer.dialed = true;
  if (result) {
    set_conflict(id, "");
  } else if (result.error() == ErrorCode::conflict && peer.conflict.empty()) {
    std::string_view reason = result.error().message;
    if (reason.starts_with(conflict_prefix)) reason.remove_prefix(conflict_prefix.size());
    conflict_with(id, reason);
  }
}

Bytes HistoryGuard::describe(Bytes description) {
  update_own();
  wire::append_number(description, has_history_field, own_.blank() ? 0 : 1);
  return description;
}

// --- telling the operator ---

std::string HistoryGuard::describe_conflict(MemberId id, const HistoryReport* report,
                                            std::string_view reason) const {
  const auto summary = [](const HistoryReport& one) {
    return std::format("history {:016x}, {} entries", one.id(), one.last.index.value);
  };
  return std::format(
      "{} ({}) and this member ({}) have different histories: {}. They refuse each other, and both "
      "keep their data. {}",
      name_of(id), report != nullptr ? summary(*report) : "history not reported", summary(own_),
      reason, way_out);
}

Error HistoryGuard::conflict_with(MemberId id, std::string_view reason) {
  const Peer& peer = peers_[id];
  if (peer.conflict.empty()) {
    set_conflict(id, describe_conflict(id, peer.report ? &*peer.report : nullptr, reason));
  }
  return {ErrorCode::conflict, std::format("{}{}", conflict_prefix, reason)};
}

void HistoryGuard::set_conflict(MemberId id, std::string text) {
  if (!text.empty()) ground_.log.error(text);
  peers_[id].conflict = std::move(text);
  count_conflicts();
}

void HistoryGuard::count_conflicts() {
  const auto first =
      std::ranges::find_if(peers_, [](const auto& each) { return !each.second.conflict.empty(); });
  ground_.log.set_fault(protocol::faults::history_conflict,
                        first == peers_.end() ? "" : first->second.conflict);
  conflicts_.set(static_cast<double>(std::ranges::count_if(
      peers_, [](const auto& each) { return !each.second.conflict.empty(); })));
}

std::string HistoryGuard::problem() const {
  if (!data_loss_.empty()) return data_loss_;
  const bool empty = core().last().index.value == 0;
  for (const auto& [id, peer] : peers_) {
    if (!peer.conflict.empty()) return peer.conflict;
    if (!empty || own_.base != 0) continue;
    if (peer.report && peer.report->last.index.value == 0 && peer.report->base != 0) {
      return std::format(
          "{} was restored from a snapshot and this member is empty: restore the same file on a "
          "majority of the members",
          name_of(id));
    }
    if (peer.described_history) {
      return std::format("this member is empty and founds no cluster while {} has data. {}",
                         name_of(id), way_out);
    }
  }
  for (const auto& [id, peer] : peers_) {
    if (!peer.report || peer.report->committed.index <= core().last().index) continue;
    if (transport_->connected(id) || consensus_.leader() != 0) continue;
    return std::format(
        "{} has committed entries that this member lacks, and is not connected: start it. If it is "
        "lost, restart the other members to go on without those entries",
        name_of(id));
  }
  if (!empty || !saw_history_) return {};
  return std::format(
      "this member has lost its data and founds no cluster until all other members are empty, too, "
      "or {} is deleted",
      marker_path(ground_.options));
}

void HistoryGuard::found_blank(MemberId told_by) {
  if (!data_loss_.empty()) return;
  // The peer may be off at the next start, for example while its card is being edited.
  const auto noted = ground_.world.storage.replace_file(
      marker_path(ground_.options),
      "A peer had a history when this member started with an empty log.\n", 0600);
  if (!noted) ground_.log.warn("cannot write a file", LogField("reason", noted.error().message));
  lose_data(std::format(
      "{} has a history in which this member has started before, but the log in {} is empty: the "
      "data of this member were lost; remove the member and add it anew. If no majority is left to "
      "do that, start one board that has its data with force-new-cluster = true in [etcd] first. "
      "To restore a snapshot, restore it on all boards",
      name_of(told_by), ground_.options.data_dir));
}

void HistoryGuard::lose_data(std::string text) {
  data_loss_ = std::move(text);
  ground_.log.error("this member takes no part in the cluster", LogField("reason", data_loss_));
  consensus_.stop();
  data_loss_observers_.notify();
}

bool HistoryGuard::has_started(MemberId member) const {
  const MemberInfo* known = ground_.store->members().find(member);
  return known != nullptr && !known->client_urls.empty();
}

std::string HistoryGuard::name_of(MemberId member) const {
  const MemberInfo* known = ground_.store->members().find(member);
  if (known == nullptr || known->name.empty()) return std::format("member {:x}", member);
  return known->name;
}

}  // namespace tripod::etcd
