#include "firmware/claims/volumes/volume_api.h"

#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr Duration volume_list_timeout = std::chrono::seconds(15);
/// A volume that has just moved may have no replica assigned yet.
constexpr Duration replica_assignment_timeout = std::chrono::seconds(10);

}  // namespace

Result<std::unique_ptr<VolumeApi>> VolumeApi::open(const Context& context, const Board& board) {
  const Session session = TRY(api_of(context, board));
  return std::make_unique<VolumeApi>(context, board.label(), session);
}

Task<Result<Bytes>> VolumeApi::send(Request request) {
  http::RequestHead head{.method = request.method,
                         .path = std::string(volumes_path) + request.path};
  if (head.method == "PUT") head.headers.add("content-type", "application/octet-stream");
  auto response =
      co_await connection_.send(std::move(head), std::move(request.body), request.timeout);
  if (!response) co_return fail(ErrorCode::closed, board_ + ": " + response.error().message);
  if (const Result<> taken = check_status(*response); !taken) co_return wrap(board_, taken.error());
  co_return std::move(response->body);
}

Task<Result<Bytes>> VolumeApi::send_with_retries(Request request) {
  const bool idempotent = request.method == "GET" || request.method == "PUT";
  for (Wait wait(context_);;) {
    auto reply = co_await send(request);
    const bool transient = !reply && (reply.error() == ErrorCode::unavailable ||
                                      (idempotent && reply.error() == ErrorCode::closed));
    if (!transient) co_return reply;
    wait.report(reply.error().message + "; retrying");
    CO_TRY(co_await wait.or_fail(std::unexpected(reply.error())));
  }
}

Task<Result<Bytes>> call_volume(Context* context, Board board, std::string method,
                                std::string volume, std::string action) {
  const auto api = CO_TRY(VolumeApi::open(*context, board));
  auto reply = co_await api->send_with_retries(
      {std::move(method), std::format("/{}/{}", http::percent_encode(volume), action)});
  co_await api->close();
  co_return reply;
}

Task<Result<VolumeListing>> list_volumes(Context* context, const Cluster* cluster) {
  VolumeListing listing;
  bool listed = false;
  std::optional<Error> failure;
  for (const Board& board : cluster->boards) {
    if (board.role == BoardRole::etcd || (!board.is_ready() && board.member().volumes.is_null()))
      continue;
    const auto api = CO_TRY(VolumeApi::open(*context, board));
    const auto reply = co_await api->send({"GET", "", {}, volume_list_timeout});
    co_await api->close();
    const auto list = reply.and_then([](const Bytes& text) { return json::parse(text); });
    if (!list && list.error() != ErrorCode::not_found) failure = list.error();
    if (!list) continue;
    // A board that is not ready may have an old list.
    if (!listed || board.is_ready()) listing.volumes = parse_volumes(*list);
    listed = true;
    if (board.is_ready() && json::get_bool(*list, "supported")) listing.supported.push_back(board);
  }
  if (!listed && failure) co_return wrap("listing the volumes", *failure);
  co_return listing;
}

Task<Result<Board>> find_promotable_board(Context* context, const Cluster* cluster, Volume volume) {
  for (const Volume::Copy& copy : stale_copies(volume, *cluster)) {
    const Board board = CO_TRY(cluster->find(copy.board));
    const auto checked = co_await call_volume(context, board, "GET", volume.name, "promote");
    // A board that cannot check promotes only a replica.
    if (checked || (!board.status.has(protocol::Capability::promotion_checks) && !copy.primary &&
                    checked.error() == ErrorCode::not_found))
      co_return board;
    if (checked.error() != ErrorCode::conflict && checked.error() != ErrorCode::not_found)
      co_return std::unexpected(checked.error());
  }
  co_return refuse({.remedies = {remedy::restore_volume(volume.claim)}},
                   "no board that answers has a complete stale copy of {}", volume.claim);
}

Task<Result<>> check_spare_copies(Context* context, Cluster cluster, std::string board,
                                  Overrides overrides) {
  if (overrides.may_stop_sole_copy()) co_return Result<>{};
  const Wait assignment(*context, replica_assignment_timeout);
  SoleCopies sole;
  for (Wait wait(*context);;) {
    // If the boards stop answering, what they last reported still holds.
    if (const json::Value list = reported_volumes(cluster); !list.is_null())
      sole = sole_copies(parse_volumes(list), cluster, board);
    if (sole.claims.empty() || !cluster.find(board) ||
        (!(sole.resyncing && cluster.has_quorum()) && assignment.is_over()))
      co_return sole.check(board);
    wait.report(
        std::format("{}: waiting for a second current copy of {}", board, join(sole.claims, ", ")));
    CO_TRY(co_await wait.or_fail(std::unexpected(sole.check(board).error())));
    cluster = co_await survey(context, Browse::if_missing);
  }
}

Task<Result<>> check_spare_copies(Session session, std::string board) {
  const std::string path(volumes_path);
  auto list = co_await session.client().get_raw(path);
  if (!list && list.error().no_answer()) CO_TRY(list);
  const auto is_unavailable = [&] { return !list && list.error().code >= 429; };
  if (is_unavailable() || (!list && list.error().is_not_found())) {
    const auto servers = co_await async::with_timeout(
        session.caller.world.clock, std::chrono::seconds(5), published_servers(session));
    for (const os::Address& server : servers.value_or(std::vector<os::Address>())) {
      session.server = {true, server.ip, server.port};
      auto other = co_await session.client().get_raw(path);
      if (other || (!other.error().no_answer() && !other.error().is_not_found()))
        list = std::move(other);
      if (list) break;
    }
  }
  if (is_unavailable())
    co_return refuse({.override_flag = "force"},
                     "the volumes cannot be listed, so {} may have the only copy of one: {}", board,
                     list.error().message);
  co_return sole_copies(parse_volumes(list.value_or(json::Value())), {}, board).check(board);
}

}  // namespace tripod::operations
