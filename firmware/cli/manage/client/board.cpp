#include "firmware/cli/manage/client/board.h"

#include <algorithm>

#include "firmware/management/identity.h"
#include "firmware/management/protocol.h"
#include "platform/base/hash/sha256.h"
#include "platform/http/gzip.h"
#include "platform/http/network_transport.h"
#include "platform/json/items.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::cli::manage {
namespace {

constexpr Duration status_timeout = std::chrono::seconds(15);
constexpr Duration call_timeout = std::chrono::minutes(5);
constexpr Duration reboot_allowance = std::chrono::minutes(5);
constexpr std::size_t reply_bytes_max = 16 << 20;

using Stream = std::unique_ptr<os::Stream>;

Board::Owner owner_by(const Bytes& certificate, const std::string& authority) {
  const auto facts = pki::describe(certificate).value_or(pki::CertificateFacts());
  // Nodes can get server certificates, too.
  if (facts.server && !std::ranges::contains(facts.organizations, std::string("system:nodes")) &&
      pki::is_signed_by(certificate, authority)) {
    return Board::Owner::this_cluster;
  }
  return facts.common_name == "unclaimed board" ? Board::Owner::nobody
                                                : Board::Owner::other_cluster;
}

/// Learns the owner of a board that has none yet; else the peer must be the one that was seen.
Task<Result<Stream>> handshake(Context* context, Board* board, Stream lower) {
  Stream session =
      CO_TRY(co_await tls::connect(context->world, context->tls, std::move(lower), "tripod"));
  const Bytes certificate = tls::peer_certificate(*session);
  const Board::Owner owner = owner_by(certificate, context->admin.certificate_authority_data);
  const std::string fingerprint = management::fingerprint_of(certificate);
  if (board->owner == Board::Owner::unknown) {
    board->owner = owner;
    board->fingerprint = fingerprint;
  }
  if (owner == Board::Owner::other_cluster)
    co_return fail(ErrorCode::denied, "the board belongs to another cluster");
  if (owner != board->owner || (owner == Board::Owner::nobody && fingerprint != board->fingerprint))
    co_return fail(ErrorCode::denied, "another board answers there now");
  co_return session;
}

Task<Result<http::Response>> send_unpacked(http::Transport* transport, http::RequestHead head,
                                           Bytes gzipped) {
  const auto request = CO_TRY(co_await transport->open(std::move(head), std::nullopt));
  http::GzipReader reader;
  reader.add(std::move(gzipped));
  while (true) {
    Bytes piece = CO_TRY(reader.next());
    if (piece.empty() || !co_await request->write(std::move(piece))) break;  // the answer says why
  }
  request->finish();
  http::Response response;
  response.head = CO_TRY(co_await request->head());
  while (response.body.size() < reply_bytes_max) {
    const auto piece = co_await request->read();
    if (!piece || !*piece) break;
    response.body += **piece;
  }
  co_return response;
}

Task<Result<json::Value>> round_trip(Context* context, Board* board, std::string request,
                                     Bytes body, Duration timeout) {
  const os::World& world = context->world;
  const std::string target = request.substr(request.find(' ') + 1);
  const http::RequestHead head{
      .method = request.substr(0, request.find(' ')),
      .path = target.substr(0, target.find('?')),
      .query = target.contains('?') ? target.substr(target.find('?') + 1) : "",
      .authority = "tripod"};
  http::NetworkTransport transport(
      world.executor, world.clock, world.network,
      {.host = board->host, .port = management::port, .tls = [context, board](Stream lower) {
         return handshake(context, board, std::move(lower));
       }});
  auto exchange = head.method == "PUT"
                      ? send_unpacked(&transport, head, std::move(body))
                      : http::fetch(transport, head, std::move(body), reply_bytes_max);
  const auto response = co_await async::with_timeout(world.clock, timeout, std::move(exchange));
  co_await transport.drain();
  if (!response) co_return std::unexpected(response.error());
  json::Value reply = CO_TRY(json::parse(response->body, {.bytes_max = reply_bytes_max}));
  if (response->head.status == 200) co_return reply;
  Error error{ErrorCode::io, text_at(reply, "message")};
  for (const auto& [code, status] : management::http_statuses) {
    if (status == response->head.status) error.code = code;
  }
  co_return std::unexpected(error);
}

json::Value change_request(const Context& context, const Change& change, bool dry_run) {
  // The board may have renewed a file since.
  Profile next = change.next;
  std::erase_if(next.files, [&](const auto& file) {
    const auto old = change.base.files.find(file.first);
    return old != change.base.files.end() && old->second == file.second;
  });
  return json::Object{{"profile", next.to_json()},
                      {"base", to_hex(sha256(change.base.settings))},
                      {"data", change.data},
                      {"trialSeconds", change.on_trial ? context.timeout.count() : 0},
                      {"dryRun", dry_run}};
}

/// A trial is confirmed only at the board's new address: that is what proves it reachable.
Task<Result<Board>> await_change(Context* context, Change change, std::string id) {
  const Board& before = change.board;
  const auto config = change.next.config();
  const std::string address = config ? config->apiserver.options.advertise_address : before.address;
  const std::string host = address == before.address ? before.host : address;
  const MonotonicTime deadline = context->world.clock.now() + context->timeout +
                                 (change.on_trial ? reboot_allowance : Duration());
  while (context->world.clock.now() < deadline) {
    CO_TRY(co_await context->pause());
    Board now = co_await inspect(context, host);
    if (now.owner == Board::Owner::this_cluster && text_at(now.status, "change") == "trial" &&
        co_await call(context, now, "POST /v1/confirm", json::Object{{"id", id}})) {
      co_return now;
    }
    if (!now.answers() && host != before.host) now = co_await inspect(context, before.host);
    if (now.owner != Board::Owner::this_cluster || text_at(now.status, "lastChange", "id") != id ||
        !text_at(now.status, "change").empty()) {
      continue;
    }
    const std::string failure = text_at(now.status, "lastChange", "failure");
    if (failure.empty()) co_return now;
    co_return refuse("{}: {}", now.label(), failure);
  }
  co_return refuse("{} has not come back at {}; when it has, run this command again",
                   before.label(), host);
}

}  // namespace

std::string Board::prefix_of(std::string_view ip) const {
  for (const json::Value& each : json::items_of(status, "network", "addresses")) {
    const std::string_view prefix = json::as_string(each);
    if (prefix.substr(0, prefix.find('/')) == ip) return std::string(prefix);
  }
  return "";
}

Task<Board> inspect(Context* context, std::string host) {
  Board board{.host = std::move(host)};
  auto status = co_await round_trip(context, &board, "GET /v1/status", {}, status_timeout);
  if (!status) {
    board.error = status.error().message;
    co_return board;
  }
  board.status = std::move(*status);
  if (board.owner != Board::Owner::this_cluster) co_return board;
  board.name = text_at(board.status, "name");
  board.address = text_at(board.status, "address");
  const WallTime now = context->world.clock.wall_now();
  const auto offset = parse_rfc3339(text_at(board.status, "time")).value_or(now) - now;
  board.clock_offset_s = std::chrono::round<std::chrono::seconds>(offset).count();
  co_return board;
}

Task<Result<json::Value>> call(Context* context, Board board, std::string request,
                               json::Value body) {
  if (request != "POST /v1/claim") board.owner = Board::Owner::this_cluster;
  const Duration timeout = request == "POST /v1/confirm" ? status_timeout : call_timeout;
  auto reply = co_await round_trip(context, &board, std::move(request),
                                   body.is_null() ? Bytes() : json::serialize(body), timeout);
  if (!reply) co_return wrap(board.label(), reply.error());
  co_return reply;
}

Task<Result<Profile>> fetch_profile(Context* context, Board board) {
  const json::Value reply = CO_TRY(co_await call(context, std::move(board), "GET /v1/profile"));
  co_return Profile::from_json(reply);
}

Task<Result<json::Value>> upload_snapshot(Context* context, Board board, Bytes gzipped) {
  board.owner = Board::Owner::this_cluster;
  auto reply = co_await round_trip(context, &board, "PUT /v1/snapshot", std::move(gzipped),
                                   std::chrono::hours(1));
  if (!reply) co_return wrap(board.label(), reply.error());
  co_return reply;
}

Task<Result<Board>> wait_until(Context* context, Board board, std::string what,
                               std::function<bool(const Board&)> done) {
  const MonotonicTime deadline = context->world.clock.now() + context->timeout;
  progress(std::format("{}: waiting until it {}", board.label(), what));
  while (true) {
    Board now = co_await inspect(context, board.host);
    if (done(now)) co_return now;
    if (context->world.clock.now() > deadline) {
      co_return refuse(
          "{}: timed out waiting until it {}; see `tripod status` and `tripod logs {}`",
          board.label(), what, board.label());
    }
    CO_TRY(co_await context->pause());
  }
}

Task<Result<Board>> wait_ready(Context* context, Board board) {
  return wait_until(context, std::move(board), "is ready", [](const Board& now) {
    return now.owner == Board::Owner::this_cluster && now.is_ready();
  });
}

Task<Result<Change>> draft_change(Context* context, Board board) {
  const Profile profile = CO_TRY(co_await fetch_profile(context, board));
  co_return Change{.board = std::move(board), .base = profile, .next = profile};
}

Task<Result<bool>> check_change(Context* context, Change change) {
  const json::Value reply = CO_TRY(co_await call(context, change.board, "POST /v1/change",
                                                 change_request(*context, change, true)));
  co_return change.base.settings != change.next.settings ||
      !json::items_of(reply, "changed").empty();
}

Task<Result<std::vector<Board>>> apply_changes(Context* context, std::vector<Change> changes) {
  std::vector<std::string> ids;
  for (const Change& change : changes) {
    const json::Value reply = CO_TRY(co_await call(context, change.board, "POST /v1/change",
                                                   change_request(*context, change, false)));
    progress(std::format("{}: {} with the new settings", change.board.label(),
                         json::get_bool(reply, "reboot") ? "rebooting" : "starting the server"));
    ids.push_back(text_at(reply, "id"));
  }
  std::vector<Board> boards;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    Board board = CO_TRY(co_await await_change(context, changes[i], ids[i]));
    boards.push_back(std::move(board));
  }
  co_return boards;
}

}  // namespace tripod::cli::manage
