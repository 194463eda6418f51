// Elections (thesis sections 3.4, 6.2, 9.6), the vote lease, check-quorum and the two changes of
// role.

#include "firmware/etcd/raft/quorum.h"
#include "firmware/etcd/raft/raft.h"
#include "platform/base/check.h"

namespace tripod::etcd::raft {
namespace {

Tally tally_of(const std::vector<NodeId>& voters, const std::map<NodeId, bool>& votes) {
  std::size_t granted = 0;
  std::size_t rejected = 0;
  for (NodeId node : voters) {
    auto vote = votes.find(node);
    if (vote == votes.end()) continue;
    (vote->second ? granted : rejected) += 1;
  }
  return tally(voters.size(), granted, rejected);
}

}  // namespace

void Raft::become_follower(Term term, NodeId leader) {
  CHECK(term >= term_);
  CHECK(leader != id_);
  if (leader != leader_ || role_ != Role::follower) refuse_reads(Refused::leader_lost);
  if (term > term_) vote_ = nobody;
  acknowledged_ = {};
  term_ = term;
  role_ = Role::follower;
  leader_ = leader;
  votes_.clear();
  progress_.clear();
  abort_transfer();
  reset_election_deadline();
}

void Raft::become_leader() {
  CHECK(role_ == Role::candidate && vote_ == id_);
  CHECK(hard_handed_out_.term == term_ && hard_handed_out_.vote == id_,
        "a leader's vote is durable");
  refuse_reads(Refused::leader_lost);
  role_ = Role::leader;
  leader_ = id_;
  votes_.clear();
  abort_transfer();
  CHECK(progress_.empty());
  sync_progress();
  heartbeat_deadline_ = moment_.now + timing_.heartbeat_interval;
  // Thesis section 3.6.2: older entries are committed only through one of the new term.
  const LogPosition position{log_.last().index.next(), term_};
  append(EntryType::normal,
         hooks_.first_entry ? hooks_.first_entry(position, moment_.random) : nullptr);
}

/// The lease ran out with nobody to take over: proposals are refused rather than sent into the
/// dark.
void Raft::leader_gone() {
  CHECK(role_ != Role::leader);
  if (leader_ == nobody) return;
  refuse_reads(Refused::leader_lost);
  leader_ = nobody;
}

bool Raft::promotable() const {
  // A configuration that is committed but not yet applied may have made this member's majorities
  // wrong.
  return voter(id_) && !log_.conf_change_within(conf_.index, log_.committed());
}

bool Raft::may_elect(NodeId candidate, LogPosition last) const {
  return !hooks_.may_elect || hooks_.may_elect(candidate, last);
}

bool Raft::has_quorum(MonotonicTime now) const {
  if (role_ == Role::leader) return true;  // until quorum_deadline()
  return leader_ != nobody && now < leader_contact_ + timing_.election_timeout;
}

bool Raft::writes_vote() const {
  return vote_ != nobody && (term_ != hard_durable_.term || vote_ != hard_durable_.vote);
}

void Raft::reset_election_deadline() {
  // Several draws from one random number: mix it with a count (splitmix64's finalizer).
  std::uint64_t draw = moment_.random + ++draws_ * 0x9e3779b97f4a7c15ULL;
  draw = (draw ^ (draw >> 30U)) * 0xbf58476d1ce4e5b9ULL;
  draw = (draw ^ (draw >> 27U)) * 0x94d049bb133111ebULL;
  draw ^= draw >> 31U;
  auto spread = static_cast<std::uint64_t>(timing_.election_spread.count());
  Duration extra(static_cast<Duration::rep>(spread == 0 ? 0 : draw % spread));
  election_deadline_ = moment_.now + timing_.election_timeout + extra;
  deadline_moved_ = false;
}

/// What arrived meanwhile is read first: a leader that stood still for as long is still one.
void Raft::on(StoodStill event) {
  for (auto& [node, progress] : progress_) {
    progress.last_active = std::min(moment_.now, progress.last_active + event.time);
  }
  if (role_ == Role::leader || std::exchange(deadline_moved_, true)) return;
  const MonotonicTime moved =
      std::min(election_deadline_ + event.time, moment_.now + timing_.election_timeout);
  election_deadline_ = std::max(election_deadline_, moved);
}

void Raft::on(Campaign) {
  if (role_ != Role::leader && promotable()) campaign(false);
}

void Raft::campaign(bool transfer) {
  CHECK(role_ != Role::leader && promotable());
  leader_gone();
  if (transfer) {
    start_votes(true);
    return;
  }
  role_ = Role::pre_candidate;
  pre_votes_ = {{id_, true}};
  reset_election_deadline();
  for (NodeId node : conf_.voters) {
    if (node != id_) send(node, term_.next(), PreVote{log_.last()});
  }
  count_pre_votes();
}

void Raft::start_votes(bool transfer) {
  role_ = Role::candidate;
  term_ = term_.next();
  vote_ = id_;
  votes_.clear();  // the own vote counts when it is durable
  reset_election_deadline();
  for (NodeId node : conf_.voters) {
    if (node != id_) send_after_persist(node, Vote{log_.last(), transfer});
  }
}

void Raft::count_own_vote() {
  if (role_ != Role::candidate) return;
  CHECK(vote_ == id_);
  votes_[id_] = true;
  count_votes();
}

void Raft::count_pre_votes() {
  CHECK(role_ == Role::pre_candidate);
  const Tally result = tally_of(conf_.voters, pre_votes_);
  if (result == Tally::lost) become_follower(term_, nobody);
  if (result == Tally::won) start_votes(false);
}

void Raft::count_votes() {
  CHECK(role_ != Role::follower && vote_ == id_);
  const Tally result = tally_of(conf_.voters, votes_);
  if (result == Tally::lost && role_ == Role::candidate) become_follower(term_, nobody);
  if (result != Tally::won) return;
  role_ = Role::candidate;
  become_leader();
}

void Raft::handle(NodeId from, Term term, const PreVote& body) {
  // An election is under way, and this disk delays it. Another one would be no faster.
  if (writes_vote() && leader_ == nobody) return;
  bool free_to_vote = term > term_ || vote_ == from || (vote_ == nobody && leader_ == nobody);
  if (free_to_vote && !lease_holds() && log_.up_to_date(body.last) && may_elect(from, body.last)) {
    send(from, term, PreVoteResponse{.granted = true});
  } else {
    send(from, PreVoteResponse{});
  }
}

void Raft::handle(NodeId from, Term term, const PreVoteResponse& body) {
  if (role_ != Role::pre_candidate) return;
  if (body.granted && term != term_.next()) return;  // of an earlier attempt
  pre_votes_.try_emplace(from, body.granted);
  count_pre_votes();
}

void Raft::handle(NodeId from, Term term, const Vote& body) {
  CHECK(term == term_);
  bool free_to_vote = vote_ == from || (vote_ == nobody && leader_ == nobody);
  if (!free_to_vote || !log_.up_to_date(body.last) ||
      (!body.transfer && !may_elect(from, body.last))) {
    send(from, VoteResponse{});
    return;
  }
  if (role_ != Role::follower) become_follower(term_, nobody);  // a pre-candidate gives way
  CHECK(vote_ == nobody || vote_ == from);
  vote_ = from;
  reset_election_deadline();
  send_after_persist(from, VoteResponse{.granted = true});
}

void Raft::handle(NodeId from, Term term, const VoteResponse& body) {
  CHECK(term == term_);
  // A slow disk may delay a vote until the candidate has begun its next pre-vote.
  const bool is_late = role_ == Role::pre_candidate && votes_.contains(id_);
  if (role_ != Role::candidate && !is_late) return;
  votes_.try_emplace(from, body.granted);
  count_votes();
}

void Raft::handle(NodeId from, Term, const TimeoutNow&) {
  if (role_ == Role::leader || from != leader_ || !promotable()) return;
  campaign(true);
}

bool Raft::heard_quorum_after(MonotonicTime time) const {
  CHECK(role_ == Role::leader);
  std::size_t heard = 0;
  for (NodeId node : conf_.voters) {
    auto progress = progress_.find(node);
    if (progress == progress_.end()) continue;
    if (node == id_ || time < progress->second.last_active) ++heard;
  }
  return heard >= majority(conf_.voters.size());
}

MonotonicTime Raft::quorum_deadline() const {
  CHECK(role_ == Role::leader);
  if (conf_.voters.size() == 1) return MonotonicTime::max();
  // The newest time since which a majority has answered.
  MonotonicTime heard = MonotonicTime::min();
  for (const auto& [node, progress] : progress_) {
    if (progress.last_active > heard && heard_quorum_after(progress.last_active - Duration(1)))
      heard = progress.last_active;
  }
  return heard + timing_.election_timeout;
}

bool Raft::keeps_up(NodeId node, MonotonicTime now) const {
  if (role_ != Role::leader || !voter(node)) return false;
  const Progress& progress = progress_.at(node);
  const Duration limit = timing_.election_timeout / 2;
  if (!progress.append_time || *progress.append_time > limit) return false;
  if (node == id_) return batch_in_flight_ == 0 || now - batch_began_ <= limit;
  return now - progress.last_active <= limit &&
         (!progress.timed || now - progress.timed->sent_at <= limit);
}

/// Such a leader applies nothing, so it can neither renew leases nor free its memory.
void Raft::hand_over_if_disk_hangs() {
  if (role_ != Role::leader || transfer_target_ != nobody || batch_in_flight_ == 0) return;
  // After a transfer that failed, writes go on for a while.
  if (moment_.now < std::max(batch_began_, transfer_deadline_) + timing_.disk_timeout()) return;
  if (log_.committed() <= log_.durable()) return;
  NodeId best;
  for (NodeId node : conf_.voters) {
    if (node != id_ && (!best || progress_.at(node).match > progress_.at(best).match)) best = node;
  }
  on(TransferLeadership{best});
}

void Raft::on(TransferLeadership event) {
  if (role_ != Role::leader || event.to == id_ || !voter(event.to)) return;
  // Writes wait meanwhile, so further requests do not prolong a transfer.
  if (transfer_target_ == nobody) transfer_deadline_ = moment_.now + timing_.election_timeout;
  transfer_target_ = event.to;
  if (progress_.at(event.to).match == log_.last().index) send(event.to, TimeoutNow{});
}

}  // namespace tripod::etcd::raft
