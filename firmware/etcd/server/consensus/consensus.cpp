#include "firmware/etcd/server/consensus/consensus.h"

#include <format>

#include "platform/async/sync.h"

namespace tripod::etcd {
namespace {

constexpr Duration retry_pause = Milliseconds(50);

Bytes pack(const grpc::Reply<Bytes>& reply) {
  if (reply) return Bytes(1, '\0') + *reply;
  return Bytes(1, static_cast<char>(reply.error().code)) + reply.error().message;
}

grpc::Reply<Bytes> unpack(BytesView bytes) {
  if (bytes.empty()) return reject(outcome::leader_changed);
  const auto code = static_cast<std::uint8_t>(bytes[0]);
  if (code == 0) return Bytes(bytes.substr(1));
  return grpc::reject(code <= 16 ? static_cast<grpc::StatusCode>(code) : grpc::StatusCode::unknown,
                      std::string(bytes.substr(1)));
}

Proposals::Limits limits_of(const Options& options) {
  Proposals::Limits limits;
  limits.request_bytes_max = options.max_request_bytes;
  return limits;
}

}  // namespace

Consensus::Consensus(Ground& ground)
    : ground_(ground),
      requests_{.proposals = {ground.world.clock, ground.self(), ground.world.entropy.next(),
                              limits_of(ground.options), ground.request_patience(),
                              [this] { replica_->want_turn(); },
                              [this](MonotonicTime started) { return why_timeout(started); },
                              ground.metrics},
                .reads = {ground.world.clock, ground.request_patience(),
                          [this] { replica_->want_turn(); }},
                .changes = {ground.self(), ground.world.entropy.next(),
                            [this] { replica_->want_turn(); }}},
      leader_lost_at_(ground.world.clock.now()),
      leader_elected_at_(ground.world.clock.now()) {}

void Consensus::begin(raft::Raft core, raft::LogStore log, ReplicaHost& host) {
  replica_ = std::make_unique<Replica>(ground_.world, std::move(core), std::move(log), requests_,
                                       host, ground_.metrics);
  requests_.reads.applied({ground_.store->applied_index()});
  ground_.store->awaits = [this](CommandId id) { return requests_.proposals.awaits(id); };
}

void Consensus::connect(peer::Transport& transport) {
  transport_ = &transport;
  replica_->set_transport(transport);
}

// --- what goes through the log ---

Task<CommandReply> Consensus::propose(CommandRequest request, OnBehalfOf caller,
                                      Envelope envelope) {
  return requests_.proposals.propose(std::move(request), std::move(caller), std::move(envelope));
}

Task<grpc::Reply<void>> Consensus::change_members(
    MemberChange change, std::function<std::optional<Outcome>(const MemberChange&)> refuses) {
  os::Clock& clock = ground_.world.clock;
  const MonotonicTime started = clock.now();
  const MonotonicTime deadline = started + ground_.request_patience();
  for (;;) {
    if (stopped_) co_return reject(outcome::stopped);
    if (auto refused = refuses(change)) co_return reject(*refused);
    const raft::LogIndex base{ground_.store->members().index()};
    auto ended = co_await async::with_timeout(clock, deadline - clock.now(),
                                              requests_.changes.propose(change, base));
    if (!ended) {
      if (ended.error() == ErrorCode::timeout) co_return reject(why_timeout(started));
      co_return std::unexpected(grpc::Status::from_error(ended.error()));
    }
    if (!*ended) co_return grpc::Reply<void>{};
    if (**ended == raft::Refused::not_a_member) co_return reject(outcome::stopped);
    if (**ended == raft::Refused::change_invalid) co_return reject(outcome::not_enough_started);
    if (clock.now() + retry_pause >= deadline) co_return reject(why_timeout(started));
    if (auto slept = co_await async::sleep_for(clock, retry_pause); !slept) {
      co_return std::unexpected(grpc::Status::from_error(slept.error()));
    }
  }
}

std::optional<double> Consensus::share_of_log(MemberId member) const {
  const auto& progress = replica_->raft().progress();
  const auto found = progress.find({member});
  if (found == progress.end()) return std::nullopt;
  const auto own = static_cast<double>(progress.at({ground_.self()}).match.value);
  return own > 0 ? static_cast<double>(found->second.match.value) / own : 1;
}

Outcome Consensus::why_timeout(MonotonicTime started) const {
  // As etcd words it: a leader was lost about when the request came, or is lost now.
  if (!leadership_.leader) return outcome::timeout_connection_lost;
  const Duration election = ground_.options.election_timeout;
  if (started < leader_elected_at_ && started > leader_elected_at_ - 2 * election) {
    return outcome::timeout_leader_failed;
  }
  return outcome::timeout;
}

void Consensus::fill(ResponseHeader& header) const {
  fill_identity(header);
  if (header.revision == 0) header.revision = ground_.store->space().revision();
}

void Consensus::fill_identity(ResponseHeader& header) const {
  header.cluster_id = ground_.origin.cluster;
  header.member_id = ground_.self();
  header.raft_term = replica_->raft().term().value;
}

// --- questions ---

void Consensus::answer(Question question, AnsweredBy who, Answer answer) {
  answers_[question] = {who, std::move(answer)};
}

Task<grpc::Reply<Bytes>> Consensus::ask_leader(Question question, Bytes request) {
  os::Clock& clock = ground_.world.clock;
  const MonotonicTime deadline = clock.now() + ground_.request_patience();
  while (!stopped_) {
    if (leader() == ground_.self()) {
      auto answer = co_await answer_here(question, request);
      if (answer || !outcome::not_leader.is(answer.error())) co_return answer;
    } else if (leader() != 0) {
      auto answer = co_await ask(leader(), question, request, deadline - clock.now());
      if (answer && (*answer || !outcome::not_leader.is(answer->error()))) co_return *answer;
    }
    if (clock.now() + retry_pause >= deadline) co_return reject(outcome::timeout);
    if (auto slept = co_await async::sleep_for(clock, retry_pause); !slept) {
      co_return std::unexpected(grpc::Status::from_error(slept.error()));
    }
  }
  co_return reject(outcome::stopped);
}

Task<Result<grpc::Reply<Bytes>>> Consensus::ask(MemberId member, Question question, Bytes request,
                                                Duration patience) {
  request.insert(request.begin(), static_cast<char>(question));
  const Bytes answer = CO_TRY(co_await async::with_timeout(
      ground_.world.clock, patience, transport_->call(member, std::move(request))));
  co_return unpack(answer);
}

Task<Bytes> Consensus::on_question(Bytes request) {
  if (request.empty()) co_return pack(reject(outcome::not_leader));
  const auto question = static_cast<Question>(request[0]);
  co_return pack(co_await answer_here(question, request.substr(1)));
}

Task<grpc::Reply<Bytes>> Consensus::answer_here(Question question, Bytes request) {
  const auto known = answers_.find(question);
  const bool for_leaders = known == answers_.end() || known->second.who == AnsweredBy::leader;
  if (for_leaders) {
    // What was granted and acknowledged anywhere is committed, and counts.
    if (ground_.stopping || !ground_.store->leases().primary()) {
      co_return reject(outcome::not_leader);
    }
    CO_TRY(co_await wait_applied(replica_->raft().committed().value));
  }
  if (known == answers_.end()) {
    co_return grpc::reject(grpc::StatusCode::unimplemented, "unknown request between members");
  }
  co_return co_await known->second.answer(std::move(request));
}

// --- who leads ---

bool Consensus::enter(const raft::Leadership& now) {
  const bool leader_changed = now.leader != leadership_.leader;
  const bool new_reign = now.leader && (leader_changed || now.term != leadership_.term);
  if (now.role != leadership_.role || leader_changed) {
    ground_.log.info(now.role == raft::Role::leader ? "this member leads" : "leadership",
                     LogField("role", raft::name_of(now.role)),
                     LogField("leader", std::format("{:x}", now.leader.value)),
                     LogField("term", now.term.value));
  }
  if (leadership_.leader && !now.leader) leader_lost_at_ = ground_.world.clock.now();
  if (now.leader && leader_changed) {
    leader_elected_at_ = ground_.world.clock.now();
    leader_lost_at_.reset();
    ground_.metrics
        .counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.")
        .add();
  }
  leadership_ = now;
  changed_.notify();
  if (new_reign) {
    requests_.proposals.resend();
    requests_.reads.retry();
  }
  return leader_changed;
}

std::optional<Duration> Consensus::without_leader() const {
  if (leader() != 0 || !leader_lost_at_) return std::nullopt;
  return ground_.world.clock.now() - *leader_lost_at_;
}

Task<grpc::Reply<void>> Consensus::move_leadership(MemberId to) {
  os::Clock& clock = ground_.world.clock;
  const MonotonicTime deadline = clock.now() + ground_.request_patience();
  replica_->step(raft::TransferLeadership{{to}});
  while (leader() != to) {
    if (stopped_) co_return reject(outcome::stopped);
    auto changed = co_await async::with_timeout(clock, deadline - clock.now(), changed_.wait());
    if (changed) continue;
    if (changed.error() == ErrorCode::timeout) co_return reject(outcome::transfer_timeout);
    co_return std::unexpected(grpc::Status::from_error(changed.error()));
  }
  co_return grpc::Reply<void>{};
}

Task<void> Consensus::give_leadership_away() {
  if (!leads()) co_return;
  raft::NodeId best;
  raft::LogIndex match;
  for (const auto& [node, progress] : replica_->raft().progress()) {
    const bool able =
        node.value != ground_.self() && !progress.learner && transport_->connected(node.value);
    if (able && (!best || progress.match > match)) {
      best = node;
      match = progress.match;
    }
  }
  if (!best) co_return;
  replica_->step(raft::TransferLeadership{best});
  os::Clock& clock = ground_.world.clock;
  const MonotonicTime limit = clock.now() + ground_.options.election_timeout;
  while (leads()) {
    if (!co_await async::with_timeout(clock, limit - clock.now(), changed_.wait())) break;
  }
}

void Consensus::stop() {
  stopped_ = true;
  requests_.proposals.stop();
  requests_.reads.stop();
  changed_.notify();
}

}  // namespace tripod::etcd
