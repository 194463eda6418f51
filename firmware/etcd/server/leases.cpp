#include "firmware/etcd/server/leases.h"

#include "platform/async/sync.h"

namespace tripod::etcd {
namespace {

constexpr Duration retry_pause = Milliseconds(50);
constexpr Duration look_interval = Milliseconds(500);
/// While no lease ends sooner. One that is granted meanwhile has a second at least.
constexpr Duration rest_interval = std::chrono::seconds(1) + look_interval;

grpc::Reply<Bytes> unreadable() {
  return grpc::reject(grpc::StatusCode::unimplemented, "unknown request between members");
}

}  // namespace

Leases::Leases(Ground& ground, Consensus& consensus) : ground_(ground), consensus_(consensus) {
  using enum Consensus::AnsweredBy;
  consensus.answer(Question::keep_alive, leader,
                   [this](Bytes request) { return renew(std::move(request)); });
  consensus.answer(Question::time_to_live, leader,
                   [this](Bytes request) { return tell_time(std::move(request)); });
}

/// Once the leader has applied an entry of its own term it knows every lease there is.
void Leases::follow_leadership() {
  LeaseBook& book = ground_.store->leases();
  const raft::Leadership& now = consensus_.leadership();
  if (now.role != raft::Role::leader) {
    if (book.primary()) book.demote();
  } else if (!book.primary() && ground_.store->applied_term() == now.term.value) {
    book.promote(ground_.world.clock.now(), ground_.options.election_timeout);
  }
}

// --- asking ---

Task<grpc::Reply<LeaseKeepAliveResponse>> Leases::keep_alive(LeaseKeepAliveRequest request) {
  // Taken before the question: whoever sees a later revision knows that the lease may be gone.
  const Revision revision = ground_.store->space().revision();
  auto response = CO_TRY(decode_answer<LeaseKeepAliveResponse>(
      co_await consensus_.ask_leader(Question::keep_alive, encode(request))));
  response.header = {.revision = revision};
  co_return response;
}

Task<grpc::Reply<LeaseTimeToLiveResponse>> Leases::time_to_live(LeaseTimeToLiveRequest request) {
  co_return decode_answer<LeaseTimeToLiveResponse>(
      co_await consensus_.ask_leader(Question::time_to_live, encode(request)));
}

// --- the leader's part ---

Task<grpc::Reply<Bytes>> Leases::renew(Bytes bytes) {
  const auto request = decode<LeaseKeepAliveRequest>(bytes);
  if (!request) co_return unreadable();
  LeaseBook& book = ground_.store->leases();
  LeaseKeepAliveResponse response{.id = request->id};
  response.header.revision = ground_.store->space().revision();
  for (;;) {
    if (ground_.stopping || !book.primary()) co_return reject(outcome::not_leader);
    const Lease* lease = book.find(request->id);
    if (lease == nullptr) break;
    if (book.renew(request->id, ground_.world.clock.now())) {
      response.ttl = lease->ttl_seconds;
      break;
    }
    // It ran out and is being revoked: the answer is certain only once that is done.
    if (auto slept = co_await async::sleep_for(ground_.world.clock, retry_pause); !slept) {
      co_return std::unexpected(grpc::Status::from_error(slept.error()));
    }
  }
  co_return encode(response);
}

Task<grpc::Reply<Bytes>> Leases::tell_time(Bytes bytes) {
  const auto request = decode<LeaseTimeToLiveRequest>(bytes);
  if (!request) co_return unreadable();
  const LeaseBook& book = ground_.store->leases();
  LeaseTimeToLiveResponse response{.id = request->id, .ttl = -1};
  response.header.revision = ground_.store->space().revision();
  if (!book.primary()) co_return reject(outcome::not_leader);
  if (const Lease* lease = book.find(request->id)) {
    const Duration left = book.remaining(request->id, ground_.world.clock.now());
    response.ttl = std::chrono::duration_cast<std::chrono::seconds>(left).count();
    response.granted_ttl = lease->ttl_seconds;
    if (request->keys) response.keys.assign(lease->keys.begin(), lease->keys.end());
  }
  co_return encode(response);
}

void Leases::look() {
  const MonotonicTime now = ground_.world.clock.now();
  const bool late = due_ && now - *due_ > held_for_long;
  LeaseBook& book = ground_.store->leases();
  const bool rests = book.next_expiry().value_or(MonotonicTime::max()) > now + rest_interval;
  due_ = now + (rests ? rest_interval : look_interval);
  timer_ = ground_.world.clock.call_at(*due_, [this] { look(); });
  ground_.store->auth().tokens().expire(now);
  if (!book.primary()) return;
  // Renewals that came while this process stood still are not read yet; a round later they are.
  spared_ = late && !spared_;
  if (spared_) book.spare(now, now + look_interval);
  std::vector<LeaseId> expired;
  book.expire(ground_.world.clock.now(), expired);
  for (const LeaseId id : expired) ground_.scope.spawn(revoke(id));
}

Task<void> Leases::revoke(LeaseId id) {
  const std::uint64_t term = consensus_.leadership().term.value;
  if (!co_await consensus_.propose(LeaseExpiry{.id = id, .term = term})) co_return;
  ground_.metrics
      .counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases.")
      .add();
}

}  // namespace tripod::etcd
