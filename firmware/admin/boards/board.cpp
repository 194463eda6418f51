#include "firmware/admin/boards/board.h"

#include <algorithm>

#include "firmware/admin/boards/connection_pool.h"
#include "firmware/management/identity.h"
#include "firmware/management/protocol.h"
#include "firmware/node/provisioning/certificates.h"
#include "platform/http/gzip.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::operations {
namespace {

using Stream = std::unique_ptr<os::Stream>;

constexpr const char* status_request = "GET /v1/status";
constexpr std::size_t status_bytes_max = 1 << 20;

bool is_of_node(const pki::CertificateFacts& facts) {
  return std::ranges::contains(facts.organizations, node::nodes_group);
}

Board::Owner owner_by(const Bytes& certificate, const pki::CertificateFacts& facts,
                      const std::string& authority) {
  // Other nodes can get server certificates, too, but none that also serves a client.
  const bool is_of_worker = facts.client && facts.common_name.starts_with(node::node_user_prefix);
  if (facts.server && (!is_of_node(facts) || is_of_worker) &&
      pki::is_signed_by(certificate, authority)) {
    return Board::Owner::this_cluster;
  }
  return facts.common_name == "unclaimed board" ? Board::Owner::nobody
                                                : Board::Owner::other_cluster;
}

/// Learns the owner of a board that has none yet; else the peer must be the one that was seen.
Task<Result<Stream>> handshake(os::World world, std::shared_ptr<const tls::Context> credentials,
                               std::string authority, Board* board, Stream lower) {
  Stream session =
      CO_TRY(co_await tls::connect(world, std::move(credentials), std::move(lower), "tripod"));
  const Bytes certificate = tls::peer_certificate(*session);
  const auto facts = pki::describe(certificate).value_or(pki::CertificateFacts());
  const Board::Owner owner = owner_by(certificate, facts, authority);
  const bool is_node = owner == Board::Owner::this_cluster && is_of_node(facts);
  const std::string fingerprint = management::fingerprint_of(certificate);
  if (board->owner == Board::Owner::unknown) {
    board->owner = owner;
    board->fingerprint = fingerprint;
    board->has_node_certificate = is_node;
    if (is_node) board->name = facts.common_name.substr(node::node_user_prefix.size());
    if (is_node && !facts.names.empty()) board->address = facts.names.front();
  }
  if (owner == Board::Owner::other_cluster)
    co_return fail(ErrorCode::denied, "the board belongs to another cluster");
  if (!is_expected_peer(
          *board, {.owner = owner, .fingerprint = fingerprint, .has_node_certificate = is_node}))
    co_return fail(ErrorCode::denied, "another board answers there now");
  co_return session;
}

Task<Result<json::Value>> round_trip(Context* context, Board* board, std::string request,
                                     Bytes body, Duration timeout) {
  if (context->pool != nullptr && request.starts_with("GET ")) {
    const auto response = co_await context->pool->get(context, board, management::port,
                                                      request_head(request), timeout);
    if (response && request == status_request && response->body.size() > status_bytes_max)
      co_return fail(ErrorCode::too_large, "its status is too large");
    co_return response.and_then(document_of);
  }
  const auto connection = connect_to_board(context, board);
  const auto response = co_await connection->send(request_head(request), std::move(body), timeout);
  co_await connection->close();
  co_return response.and_then(document_of);
}

/// The supervisors of the other boards check every item in each round.
void limit_lists(protocol::Status& status) {
  const auto limit = [](auto& list) { list.resize(std::min<std::size_t>(list.size(), 200)); };
  limit(status.certificates);
  limit(status.damage.incidents);
  limit(status.disk.orphaned_copies);
  limit(status.disk.replaced);
  limit(status.faults);
  limit(status.network.addresses);
  if (status.shared_settings) limit(*status.shared_settings);
  if (status.server) limit(status.server->faults);
}

void forget_control_plane(protocol::Status& status) {
  status.role = BoardRole::worker;
  status.etcd.reset();
  status.external_etcd.reset();
  status.console.reset();
  status.local_ca.reset();
  status.initial_cluster.clear();
  status.forced = status.recovering = status.joins = false;
  status.last_backup.reset();
  status.last_scheduled_backup.reset();
  status.backup_interval_s.reset();
  status.backup_running_s = 0;
  status.backup_failure.clear();
  status.is_locked = status.is_update_on_trial = false;
  status.load_balancer_pool.clear();
  if (status.alerts) status.alerts.emplace();
  if (!status.server) return;
  status.server->nodes.reset();
  status.server->claims.reset();
  status.server->apps.reset();
  status.server->holds_virtual_ip = false;
}

}  // namespace

std::string Board::prefix_of(std::string_view ip) const {
  for (const std::string& prefix : status.network.addresses) {
    if (prefix.substr(0, prefix.find('/')) == ip) return prefix;
  }
  return "";
}

bool is_expected_peer(const Board& expected, const Board& peer) {
  return peer.owner == expected.owner &&
         (!peer.has_node_certificate || expected.has_node_certificate) &&
         (peer.owner != Board::Owner::nobody || peer.fingerprint == expected.fingerprint);
}

std::unique_ptr<Connection> connect_to_board(Context* context, Board* board, std::uint16_t port) {
  const auto tls = [world = context->world, credentials = context->tls,
                    authority = context->admin.certificate_authority_data, board](Stream lower) {
    return handshake(world, credentials, authority, board, std::move(lower));
  };
  return std::make_unique<Connection>(
      context->world, http::NetworkOptions{.host = board->host,
                                           .port = port,
                                           .tls = tls,
                                           .connect_timeout = context->connect_timeout});
}

Task<Board> inspect(Context* context, std::string host) {
  Board board{.host = std::move(host)};
  const auto status = co_await round_trip(context, &board, status_request, {}, status_timeout);
  if (!status) {
    board.error = status.error().message;
    board.refuses_caller =
        board.owner == Board::Owner::this_cluster && status.error() == ErrorCode::denied;
    board.name = board.address = "";
    co_return board;
  }
  board.status = protocol::parse_status(*status);
  limit_lists(board.status);
  if (board.owner != Board::Owner::this_cluster) co_return board;
  const bool is_blank = board.status.name.empty() && board.status.settings_problem.empty();
  if (board.has_node_certificate && !is_blank) {
    forget_control_plane(board.status);
  } else {
    board.name = board.status.name;
    board.address = board.status.address;
  }
  board.role = board.status.role.value_or(BoardRole::member);
  const WallTime now = context->world.clock.wall_now();
  const auto offset = parse_rfc3339(board.status.time).value_or(now) - now;
  board.clock_offset_s = std::chrono::round<std::chrono::seconds>(offset).count();
  co_return board;
}

Task<Result<json::Value>> call(Context* context, Board board, std::string request, json::Value body,
                               Duration timeout) {
  if (request != "POST /v1/claim") board.owner = Board::Owner::this_cluster;
  auto reply = co_await round_trip(context, &board, std::move(request),
                                   body.is_null() ? Bytes() : json::serialize(body), timeout);
  if (!reply) co_return wrap(board.label(), reply.error());
  co_return reply;
}

Task<Result<Profile>> fetch_profile(Context* context, Board board) {
  const json::Value reply = CO_TRY(co_await call(context, std::move(board), "GET /v1/profile"));
  co_return Profile::from_json(reply);
}

Task<Result<>> upload_snapshot(Context* context, Board board, Bytes gzipped) {
  board.owner = Board::Owner::this_cluster;
  http::GzipReader reader;
  reader.add(std::move(gzipped));
  const auto connection = connect_to_board(context, &board);
  const auto response = co_await connection->upload(
      request_head("PUT /v1/snapshot"), [&reader] { return reader.next(); }, std::chrono::hours(1));
  co_await connection->close();
  if (const Result<> stored = response.and_then(check_status); !stored)
    co_return wrap(board.label(), stored.error());
  co_return Result<>{};
}

Result<Session> api_of(const Context& context, const Board& board) {
  Session session = TRY(context.session(board.host.contains('%') ? board.address : board.host,
                                        board.status.api_port));
  if (board.is_worker()) session.caller.token.clear();
  return session;
}

Task<Result<Board>> wait_until(Context* context, Board board, std::string what,
                               std::function<bool(const Board&)> done) {
  context->progress(std::format("{}: waiting until it {}", board.label(), what));
  for (Wait wait(*context);;) {
    Board now = co_await inspect(context, board.host);
    // A cancelled call looks like a board that is off.
    if ((co_await async::current_scope()).cancelled())
      co_return fail(ErrorCode::cancelled, "the wait was interrupted");
    if (done(now)) co_return now;
    CO_TRY(co_await wait.or_fail(
        refuse({.remedies = {remedy::show_status(), remedy::show_log(board.label())}},
               "{}: timed out waiting until it {}", board.label(), what)));
  }
}

Task<Result<Board>> wait_ready(Context* context, Board board) {
  return wait_until(context, std::move(board), "is ready", [](const Board& now) {
    return now.owner == Board::Owner::this_cluster && now.is_ready();
  });
}

}  // namespace tripod::operations
