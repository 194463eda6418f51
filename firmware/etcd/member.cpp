#include "firmware/etcd/member.h"

#include <algorithm>
#include <format>

#include "firmware/etcd/member_parts.h"
#include "firmware/etcd/mvcc/authorize.h"
#include "firmware/etcd/mvcc/commands/checks.h"
#include "firmware/etcd/version.h"
#include "platform/async/sync.h"

namespace tripod::etcd {

Member::Member(std::unique_ptr<Implementation> implementation)
    : implementation_(std::move(implementation)) {}

Member::~Member() = default;

Task<void> Member::stop() {
  Implementation& member = *implementation_;
  CHECK(!member.ground.stopping, "stop() is called once");
  co_await member.consensus.give_leadership_away();
  member.ground.stopping = true;
  member.parts->leases.stop();
  member.consensus.stop();
  member.parts->authentication.stop();
  member.ground.scope.cancel();
  co_await member.ground.scope.join();
  co_await member.parts->exchange.stop();
  co_await member.transport->stop();
  co_await member.housekeeper->stop();
  co_await member.consensus.replica().halt();
  member.parts->scrubber.after_stop();
  member.ground.log.info("stopped", LogField("applied", member.ground.store->applied_index()));
  member.stopped = true;
}

// --- KV ---

Task<grpc::Reply<RangeResponse>> Member::range(RangeRequest request, Credentials who,
                                               Bytes* encoded_kvs) {
  if (auto refused = check(request)) co_return reject(*refused);
  if (!request.serializable && !who.is_board() && is_learner()) {
    co_return reject(outcome::not_for_learners);
  }
  if (!request.serializable) {
    CO_TRY(co_await implementation_->consensus.confirm_read());
  }
  Store& store = *implementation_->ground.store;
  if (!who.is_board() && store.auth().enabled()) {
    CO_TRY(co_await admit_to_keys(request.key, request.range_end, std::move(who)));
  }
  auto reply = store.space().range(request, encoded_kvs);
  if (reply) fill(reply->header);
  co_return reply;
}

Task<grpc::Reply<PutResponse>> Member::put(PutRequest request, Credentials who) {
  if (auto refused = check(request)) co_return reject(*refused);
  co_return co_await implementation_->write<PutResponse>(std::move(request), std::move(who));
}

Task<grpc::Reply<DeleteRangeResponse>> Member::delete_range(DeleteRangeRequest request,
                                                            Credentials who) {
  if (auto refused = check(request)) co_return reject(*refused);
  co_return co_await implementation_->write<DeleteRangeResponse>(std::move(request),
                                                                 std::move(who));
}

Task<grpc::Reply<TxnResponse>> Member::txn(TxnRequest request, Credentials who) {
  if (auto refused = check(request, options().max_txn_ops)) co_return reject(*refused);
  if (!is_read_only(request)) {
    co_return co_await implementation_->write<TxnResponse>(std::move(request), std::move(who));
  }
  if (!is_serializable(request)) {
    CO_TRY(co_await implementation_->consensus.confirm_read());
  }
  auto caller = CO_TRY(co_await implementation_->parts->authentication.identify(std::move(who)));
  Store& store = *implementation_->ground.store;
  if (auto refused = authorize(store.auth(), store.leases(), caller, request)) {
    co_return reject(*refused);
  }
  Events events;
  auto reply = store.space().txn(std::move(request), &events).finish();
  CHECK(events.empty());
  if (reply) fill(reply->header);
  co_return reply;
}

Task<grpc::Reply<CompactionResponse>> Member::compact(CompactionRequest request, Credentials who) {
  const bool physical = request.physical;
  auto response = CO_TRY(
      co_await implementation_->write<CompactionResponse>(std::move(request), std::move(who)));
  if (physical) {
    async::Oneshot<void> gone;
    implementation_->housekeeper->when_compacted([gone]() mutable { gone.set(); });
    auto waited = co_await gone;
    if (!waited) co_return std::unexpected(grpc::Status::from_error(waited.error()));
  }
  co_return response;
}

Task<grpc::Reply<Revision>> Member::read_revision() {
  CO_TRY(co_await implementation_->consensus.confirm_read());
  co_return revision();
}

// --- Lease ---

Task<grpc::Reply<LeaseGrantResponse>> Member::lease_grant(LeaseGrantRequest request,
                                                          Credentials who) {
  CO_TRY(co_await admit(Rpc::lease_grant, who));
  // Ids are positive; a collision is answered by lease_exists, as in etcd.
  while (request.id == 0) {
    request.id = static_cast<LeaseId>(world().entropy.next() & 0x7FFFFFFFFFFFFFFFULL);
  }
  co_return co_await implementation_->write<LeaseGrantResponse>(std::move(request), std::move(who));
}

Task<grpc::Reply<LeaseRevokeResponse>> Member::lease_revoke(LeaseRevokeRequest request,
                                                            Credentials who) {
  CO_TRY(co_await admit(Rpc::lease_revoke, who));
  co_return co_await implementation_->write<LeaseRevokeResponse>(std::move(request),
                                                                 std::move(who));
}

Task<grpc::Reply<LeaseKeepAliveResponse>> Member::lease_keep_alive(LeaseKeepAliveRequest request,
                                                                   Credentials who) {
  const Store& store = *implementation_->ground.store;
  auto caller = CO_TRY(co_await implementation_->parts->authentication.identify(std::move(who)));
  if (caller && store.auth().enabled()) {
    if (!caller->auth_revision) co_return reject(outcome::user_empty);
    auto refused = may_write_lease(store.auth(), store.leases(), *caller, request.id);
    if (refused) co_return reject(*refused);
  }
  auto reply = co_await implementation_->parts->leases.keep_alive(std::move(request));
  if (reply) fill(reply->header);
  co_return reply;
}

Task<grpc::Reply<LeaseTimeToLiveResponse>> Member::lease_time_to_live(
    LeaseTimeToLiveRequest request, Credentials who) {
  CO_TRY(co_await admit(Rpc::lease_time_to_live, who));
  const Store& store = *implementation_->ground.store;
  const std::uint64_t auth_revision = store.auth().revision();
  const bool keys = request.keys;
  if (keys) {
    auto caller = CO_TRY(co_await implementation_->parts->authentication.identify(std::move(who)));
    if (caller) {
      auto refused = may_read_lease(store.auth(), store.leases(), *caller, request.id);
      if (refused) co_return reject(*refused);
    }
  }
  auto reply = co_await implementation_->parts->leases.time_to_live(std::move(request));
  if (keys && store.auth().enabled() && auth_revision != store.auth().revision()) {
    co_return reject(outcome::auth_old_revision);
  }
  if (reply) fill(reply->header);
  co_return reply;
}

Task<grpc::Reply<LeaseLeasesResponse>> Member::lease_leases(Credentials who) {
  CO_TRY(co_await implementation_->consensus.confirm_read());
  CO_TRY(co_await admit(Rpc::lease_leases, who));
  auto caller = CO_TRY(co_await implementation_->parts->authentication.identify(std::move(who)));
  const Store& store = *implementation_->ground.store;
  LeaseLeasesResponse response;
  for (const auto& [id, lease] : store.leases().all()) {
    if (caller) {
      const auto refused = may_read_lease(store.auth(), store.leases(), *caller, id);
      if (refused) co_return reject(*refused);
    }
    response.leases.push_back({id});
  }
  if (store.leases().primary()) {  // who knows the times names the next to end first
    std::ranges::stable_sort(response.leases, {}, [&store](const LeaseStatus& lease) {
      return store.leases().find(lease.id)->expiry;
    });
  }
  fill(response.header);
  co_return response;
}

// --- Cluster ---

Task<grpc::Reply<MemberListResponse>> Member::member_list(MemberListRequest request,
                                                          Credentials who) {
  auto reply = co_await implementation_->parts->membership.list(std::move(request));
  if (reply) CO_TRY(co_await admit(Rpc::member_list, std::move(who)));
  co_return reply;
}

Task<grpc::Reply<MemberAddResponse>> Member::member_add(MemberAddRequest request, Credentials who) {
  if (!Membership::good_urls(request.peer_urls)) co_return reject(outcome::member_urls_invalid);
  CO_TRY(co_await admit(Rpc::member_add, std::move(who)));
  co_return co_await implementation_->parts->membership.add(std::move(request));
}

Task<grpc::Reply<MemberRemoveResponse>> Member::member_remove(MemberRemoveRequest request,
                                                              Credentials who) {
  CO_TRY(co_await admit(Rpc::member_remove, std::move(who)));
  co_return co_await implementation_->parts->membership.remove(std::move(request));
}

Task<grpc::Reply<MemberUpdateResponse>> Member::member_update(MemberUpdateRequest request,
                                                              Credentials who) {
  if (!Membership::good_urls(request.peer_urls)) co_return reject(outcome::member_urls_invalid);
  CO_TRY(co_await admit(Rpc::member_update, std::move(who)));
  co_return co_await implementation_->parts->membership.update(std::move(request));
}

Task<grpc::Reply<MemberPromoteResponse>> Member::member_promote(MemberPromoteRequest request,
                                                                Credentials who) {
  CO_TRY(co_await admit(Rpc::member_promote, std::move(who)));
  co_return co_await implementation_->parts->membership.promote(std::move(request));
}

// --- Maintenance ---

Task<grpc::Reply<MoveLeaderResponse>> Member::move_leader(MoveLeaderRequest request) {
  if (!is_leader()) co_return reject(outcome::not_leader);
  const MemberInfo* target = implementation_->ground.store->members().find(request.target_id);
  if (target == nullptr || target->is_learner) co_return reject(outcome::bad_leader_transferee);
  CO_TRY(co_await implementation_->consensus.move_leadership(request.target_id));
  MoveLeaderResponse response;
  fill_identity(response.header);
  co_return response;
}

Task<grpc::Reply<AlarmResponse>> Member::alarm(AlarmRequest request) {
  return implementation_->parts->alarms.serve(std::move(request));
}

Task<grpc::Reply<HashKVResponse>> Member::hash_kv(HashKVRequest request) {
  return implementation_->parts->upkeep.hash_kv(std::move(request));
}

Task<grpc::Reply<HashResponse>> Member::hash_state(HashRequest) {
  return implementation_->parts->upkeep.hash_state();
}

Task<grpc::Reply<DefragmentResponse>> Member::defragment(DefragmentRequest) {
  return implementation_->parts->upkeep.defragment();
}

Task<grpc::Reply<DowngradeResponse>> Member::downgrade(DowngradeRequest request) {
  return implementation_->parts->upkeep.downgrade(std::move(request));
}

Task<Result<>> Member::check_against_others() {
  return implementation_->parts->comparison.with_others();
}

Task<grpc::Reply<std::shared_ptr<SnapshotStream>>> Member::snapshot() {
  if (implementation_->ground.stopping) co_return reject(outcome::stopped);
  auto stream = co_await implementation_->parts->snapshots.open();
  if (!stream) co_return std::unexpected(grpc::Status::from_error(stream.error()));
  co_return std::move(*stream);
}

grpc::Reply<StatusResponse> Member::status() const {
  if (implementation_->stopped) return reject(outcome::stopped);
  Store& store = *implementation_->ground.store;
  const raft::Status raft = implementation_->consensus.replica().raft().status();
  StatusResponse response;
  response.version = server_version;
  response.storage_version = storage_version;
  response.db_size = store.db().size_bytes();
  response.db_size_in_use = response.db_size - store.db().free_bytes();
  response.db_size_quota = implementation_->parts->alarms.quota_bytes();
  response.leader = raft.leader.value;
  response.is_learner = is_learner();
  response.raft_index = raft.committed.value;
  response.raft_term = raft.term.value;
  response.raft_applied_index = raft.applied.value;
  response.downgrade_info = store.downgrade();
  if (!raft.leader) response.errors.emplace_back(outcome::no_leader.text);
  for (const AlarmMember& alarm : alarms()) {
    // As protobuf's text form has it.
    std::string text;
    if (alarm.member_id != 0) text += std::format("memberID:{} ", alarm.member_id);
    response.errors.push_back(text + std::format("alarm:{} ", name_of(alarm.alarm)));
  }
  fill(response.header);
  return response;
}

// --- Auth ---

Task<grpc::Reply<AuthChangeResponse>> Member::auth_change(AuthCommand command, Credentials who) {
  return implementation_->parts->authentication.change(std::move(command), std::move(who));
}
Task<grpc::Reply<AuthChangeResponse>> Member::auth_user_add(AuthUserAddRequest request,
                                                            Credentials who) {
  return implementation_->parts->authentication.user_add(std::move(request), std::move(who));
}
Task<grpc::Reply<AuthChangeResponse>> Member::auth_user_change_password(
    AuthUserChangePasswordRequest request, Credentials who) {
  return implementation_->parts->authentication.user_change_password(std::move(request),
                                                                     std::move(who));
}
Task<grpc::Reply<AuthenticateResponse>> Member::authenticate(AuthenticateRequest request) {
  return implementation_->parts->authentication.authenticate(std::move(request));
}
Task<grpc::Reply<AuthStatusResponse>> Member::auth_status(Credentials who) {
  return implementation_->parts->authentication.status(std::move(who));
}
Task<grpc::Reply<AuthUserGetResponse>> Member::auth_user_get(AuthUserGetRequest request,
                                                             Credentials who) {
  return implementation_->parts->authentication.user_get(std::move(request), std::move(who));
}
Task<grpc::Reply<AuthUserListResponse>> Member::auth_user_list(Credentials who) {
  return implementation_->parts->authentication.user_list(std::move(who));
}
Task<grpc::Reply<AuthRoleGetResponse>> Member::auth_role_get(AuthRoleGetRequest request,
                                                             Credentials who) {
  return implementation_->parts->authentication.role_get(std::move(request), std::move(who));
}
Task<grpc::Reply<AuthRoleListResponse>> Member::auth_role_list(Credentials who) {
  return implementation_->parts->authentication.role_list(std::move(who));
}
Task<grpc::Reply<void>> Member::admit(Rpc rpc, Credentials who) {
  return implementation_->parts->authentication.admit(rpc, std::move(who));
}
Task<grpc::Reply<void>> Member::admit_to_keys(Bytes key, Bytes range_end, Credentials who) {
  return implementation_->parts->authentication.admit_to_keys(std::move(key), std::move(range_end),
                                                              std::move(who));
}

// --- facts ---

WatchHub& Member::watches() {
  return implementation_->ground.store->watches();
}
void Member::fill(ResponseHeader& header) const {
  implementation_->consensus.fill(header);
}
void Member::fill_identity(ResponseHeader& header) const {
  implementation_->consensus.fill_identity(header);
}
MemberId Member::id() const {
  return implementation_->ground.self();
}
ClusterId Member::cluster_id() const {
  return implementation_->ground.origin.cluster;
}
const Options& Member::options() const {
  return implementation_->ground.options;
}
MemberId Member::leader() const {
  return implementation_->consensus.leader();
}
bool Member::is_leader() const {
  return implementation_->consensus.leads();
}
bool Member::hears_leader() const {
  const raft::Raft& raft = implementation_->consensus.replica().raft();
  const MonotonicTime due = world().clock.now() - raft.quiet_interval() * 3 / 2;
  if (raft.role() == raft::Role::leader) return raft.heard_quorum_after(due);
  return leader() != 0 && raft.leader_contact() > due;
}
bool Member::defers_writes() const {
  return hears_leader() && implementation_->consensus.replica().is_stable();
}
bool Member::has_quorum() const {
  return implementation_->consensus.replica().raft().has_quorum(world().clock.now());
}
bool Member::keeps_up(MemberId voter) const {
  return implementation_->consensus.replica().raft().keeps_up({voter}, world().clock.now());
}
bool Member::is_learner() const {
  return implementation_->parts->membership.is_learner();
}
bool Member::awaits_vote() const {
  return implementation_->awaits_vote && is_learner();
}

std::string Member::restart_reason() const {
  return implementation_->parts->scrubber.restart_reason();
}

bool Member::removed() const {
  return implementation_->parts->membership.removed();
}
std::uint64_t Member::history_id() const {
  return implementation_->history.id();
}
std::string Member::history_problem() const {
  return implementation_->history.problem();
}
bool Member::lost_data() const {
  return !implementation_->history.data_loss().empty();
}
std::uint64_t Member::installed_snapshots() const {
  return implementation_->parts->exchange.installed_count();
}
std::uint64_t Member::term() const {
  return implementation_->consensus.replica().raft().term().value;
}
std::uint64_t Member::last_term() const {
  return implementation_->consensus.replica().raft().last().term.value;
}
std::uint64_t Member::last_index() const {
  return implementation_->consensus.replica().raft().last().index.value;
}
std::uint64_t Member::applied_index() const {
  return implementation_->ground.store->applied_index();
}
Revision Member::revision() const {
  return implementation_->ground.store->space().revision();
}
bool Member::no_space() const {
  return implementation_->housekeeper->no_space();
}
std::optional<std::uint64_t> Member::disk_free_bytes() const {
  return implementation_->housekeeper->disk_free_bytes();
}
std::vector<Member::Neighbour> Member::neighbours() const {
  std::vector<Neighbour> others;
  for (const auto& [id, member] : implementation_->ground.store->members().all()) {
    if (id != this->id())
      others.push_back(
          {id, member.name, implementation_->transport->connected(id), member.is_learner});
  }
  return others;
}
bool Member::has_quota_alarm() const {
  return implementation_->ground.store->alarms().active(AlarmType::no_space);
}
std::vector<AlarmMember> Member::alarms(AlarmType type) const {
  return implementation_->parts->alarms.list(type);
}
std::optional<Duration> Member::without_leader() const {
  return implementation_->consensus.without_leader();
}
grpc::Reply<KeySpaceHash> Member::hash(Revision revision) {
  return implementation_->ground.store->space().hash(revision);
}
void Member::run_in_background(Task<void> task) {
  if (!implementation_->ground.stopping) implementation_->ground.scope.spawn(std::move(task));
}
const os::World& Member::world() const {
  return implementation_->ground.world;
}
metrics::Registry& Member::metrics() {
  return implementation_->ground.metrics;
}
std::unique_ptr<os::Operation> Member::observe_leadership(std::function<void()> changed) {
  return implementation_->consensus.leadership_observers().add(std::move(changed));
}
std::unique_ptr<os::Operation> Member::observe_removal(std::function<void()> removed) {
  return implementation_->parts->membership.removal_observers().add(std::move(removed));
}

std::unique_ptr<os::Operation> Member::observe_data_loss(std::function<void()> lost) {
  return implementation_->history.data_loss_observers().add(std::move(lost));
}

std::unique_ptr<os::Operation> Member::observe_restart(std::function<void()> wanted) {
  return implementation_->parts->scrubber.restart_observers().add(std::move(wanted));
}

}  // namespace tripod::etcd
