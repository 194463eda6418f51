#include "firmware/etcd/server/repair/donor.h"

#include <format>

#include "firmware/etcd/peer/certificate.h"
#include "firmware/etcd/server/snapshots/snapshot_transfer.h"

namespace tripod::etcd::repair {
namespace {

/// Every member computes the same one, so an interrupted replacement can go on anywhere.
MemberId successor_of(MemberId id, const MemberBook& members) {
  do {
    id = member_id_of({}, std::format("successor of {:x}", id));
  } while (members.removed(id));
  return id;
}

std::unexpected<Error> not_now(std::string why) {
  return fail(ErrorCode::unavailable, std::move(why));
}

}  // namespace

MemberRecord record_of(const Ground& ground, const HistoryGuard& history, MemberId self) {
  const MemberBook& members = ground.store->members();
  return {.self = self,
          .history = history.id(),
          .cluster = {.cluster = ground.origin.cluster,
                      .index = members.index(),
                      .members = members.list(),
                      .removed = {members.all_removed().begin(), members.all_removed().end()}}};
}

Task<Bytes> Donor::answer(Bytes request) {
  const Result<Response> response = co_await dispatch(std::move(request));
  if (response) co_return to_bytes(*response);
  co_return to_bytes(Response{.refusal = response.error().message,
                              .is_removed = response.error() == ErrorCode::not_found});
}

Task<Result<Response>> Donor::dispatch(Bytes bytes) {
  const Request request = CO_TRY(parse_request(bytes));
  if (member_.ground.stopping) co_return not_now("it is stopping");
  if (request.kind == Request::Kind::rejoin) co_return co_await rejoin(request);
  if (request.kind == Request::Kind::open_state) co_return co_await open_state(request);
  if (request.kind == Request::Kind::check_state) CO_TRY(check_state(request));
  if (request.kind == Request::Kind::check_rejoin) CO_TRY(co_await check_rejoin(request));
  if (request.kind != Request::Kind::read_state) co_return co_await describe(request.hash_revision);
  if (!stream_) co_return fail(ErrorCode::invalid, "no snapshot is open");
  Bytes piece = CO_TRY(co_await stream_->read(SnapshotSender::piece_bytes));
  co_return Response{.data = std::move(piece)};
}

Result<MemberInfo> Donor::authorize(const Request& request) const {
  const Ground& ground = member_.ground;
  const MemberBook& members = ground.store->members();
  if (request.cluster != ground.origin.cluster) return not_now("it is of another cluster");
  MemberId id = request.member;
  const bool rejoins =
      request.kind == Request::Kind::rejoin || request.kind == Request::Kind::check_rejoin;
  if (rejoins && members.removed(id)) id = successor_of(id, members);
  const MemberInfo* member = members.find(id);
  if (member == nullptr && members.removed(request.member))
    return fail(ErrorCode::not_found, "this member has been permanently removed from the cluster");
  if (member == nullptr || id == ground.self()) return not_now("it does not know this member");
  if (request.history != 0 && request.history != member_.history.id())
    return not_now("it has another history");
  const peer::Peer peer{id, TRY(addresses_of(member->peer_urls))};
  if (certificate_) TRY(peer::check_names(*certificate_, peer, member->name));
  TRY(check_history(request));
  return *member;
}

/// If older images of cards have formed a majority, the damaged member has the last copy of the
/// writes that they lack.
Result<> Donor::check_history(const Request& request) const {
  if (request.report.empty()) return {};
  const HistoryReport damaged = TRY(decode_report(request.report));
  const Store& store = *member_.ground.store;
  const raft::LogPosition applied{{store.applied_index()}, {store.applied_term()}};
  const auto conflict =
      find_conflict(report_of_committed(applied, member_.history.report().epochs), damaged);
  return conflict ? not_now("it has another history: " + *conflict) : Result<>();
}

/// A state holds only committed entries, so this needs no leader.
Result<> Donor::check_state(const Request& request) const {
  TRY(authorize(request));
  if (member_.ground.store->applied_index() < std::max<std::uint64_t>(request.index_min, 1))
    return not_now("it is too far behind");
  if (member_.ground.marks().has(RepairMark::replace_state))
    return not_now("its own state is damaged");
  return {};
}

Task<Result<MemberInfo>> Donor::check_rejoin(Request request) {
  if (member_.consensus.leader() == 0 || !co_await member_.consensus.confirm_read())
    co_return not_now("it has no quorum");
  MemberInfo member = CO_TRY(authorize(request));
  if (member_.transport.connected(member.id)) co_return not_now("that member is still connected");
  const HistoryReport damaged = CO_TRY(decode_report(request.report));
  if (damaged.committed.index.value > member_.ground.store->applied_index())
    co_return not_now("its majority lacks writes that this member has");
  co_return member;
}

/// A revision that is compacted here is no reason to refuse.
Task<Result<Response>> Donor::describe(Revision hash_revision) {
  if (hash_revision != 0) {
    const auto own = co_await member_.comparison.own_hash(hash_revision);
    if (own) co_return Response{.hash = *own};
    if (own.error().code == grpc::StatusCode::data_loss)
      co_return not_now("its own state is damaged");
  }
  co_return Response{.hash = {.hash = {}, .revision = member_.ground.store->space().revision()}};
}

Task<Result<Response>> Donor::open_state(Request request) {
  CO_TRY(check_state(request));
  Store& store = *member_.ground.store;
  store.db().begin();  // entries without effect do not bring their index into the file
  auto stream = co_await member_.snapshots.open();
  if (!stream) co_return not_now(stream.error().message);
  stream_ = std::move(*stream);
  co_return Response{.facts = stream_->facts(), .size_bytes = stream_->size_bytes()};
}

Task<Result<Response>> Donor::rejoin(Request request) {
  const MemberInfo member = CO_TRY(co_await check_rejoin(request));
  // The answer to an earlier request was lost.
  const bool is_unused =
      member.id != request.member && member.is_learner && member.client_urls.empty();
  if (!is_unused) {
    if (const auto replaced = co_await replace(member); !replaced)
      co_return not_now(replaced.error().message);
  }
  const MemberBook& members = member_.ground.store->members();
  CHECK(members.removed(request.member));
  const MemberId id = successor_of(request.member, members);
  co_return Response{.data = to_bytes(record_of(member_.ground, member_.history, id))};
}

/// The learner comes first. So the board's name never leaves the list, which would cost it its
/// copies of volumes, and a removed member without a successor is one that the owner has removed.
Task<grpc::Reply<void>> Donor::replace(MemberInfo damaged) {
  const MemberBook& members = member_.ground.store->members();
  const MemberInfo learner{.id = successor_of(damaged.id, members),
                           .name = damaged.name,
                           .peer_urls = damaged.peer_urls,
                           .client_urls = {},
                           .is_learner = true};
  const auto refuses = [&](const MemberChange& change) -> std::optional<Outcome> {
    if (members.find(damaged.id) == nullptr || members.removed(learner.id))
      return outcome::member_not_found;
    if (change.kind == MemberChange::Kind::add && members.find(learner.id) != nullptr)
      return outcome::member_exists;
    return std::nullopt;
  };
  if (members.find(learner.id) == nullptr) {
    CO_TRY(co_await member_.consensus.change_members(
        {.id = {}, .kind = MemberChange::Kind::add, .member = learner}, refuses));
  }
  co_return co_await member_.consensus.change_members(
      {.id = {}, .kind = MemberChange::Kind::remove, .member = {.id = damaged.id}}, refuses);
}

}  // namespace tripod::etcd::repair
