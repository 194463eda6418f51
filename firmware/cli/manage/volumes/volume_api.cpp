#include "firmware/cli/manage/volumes/volume_api.h"

#include "firmware/management/protocol.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/tls/stream.h"

namespace tripod::cli::manage {
namespace {

constexpr std::size_t volume_reply_bytes_max = 2 << 20;
constexpr Duration volume_list_timeout = std::chrono::seconds(15);
/// A volume that has just moved may have no replica assigned yet.
constexpr Duration replica_assignment_timeout = std::chrono::seconds(10);

Task<std::vector<node::EtcdServer>> api_servers_of(Session session) {
  const auto reply = co_await async::with_timeout(
      session.caller.world.clock, std::chrono::seconds(5),
      ask(session, "GET", "/api/v1/namespaces/default/endpoints/kubernetes", {}));
  std::vector<node::EtcdServer> servers;
  if (!reply) co_return servers;
  for (const json::Value& subset : json::items_of(*reply, "subsets")) {
    for (const json::Value& port : json::items_of(subset, "ports")) {
      const auto number = static_cast<std::uint16_t>(json::get_int(port, "port").value_or(0));
      for (const json::Value& address : json::items_of(subset, "addresses"))
        servers.push_back({true, text_at(address, "ip"), number});
    }
  }
  co_return servers;
}

}  // namespace

Result<std::unique_ptr<VolumeApi>> VolumeApi::open(const Context& context, const Board& board) {
  const Session session = TRY(api_of(context, board));
  http::NetworkOptions options{.host = session.server.host, .port = session.server.port};
  options.tls = [session](std::unique_ptr<os::Stream> lower) {
    return tls::connect(session.caller.world, session.caller.context, std::move(lower),
                        session.server.host);
  };
  return std::make_unique<VolumeApi>(context, board.label(), std::move(options));
}

VolumeApi::VolumeApi(const Context& context, std::string board, http::NetworkOptions options)
    : context_(context),
      board_(std::move(board)),
      transport_(context.world.executor, context.world.clock, context.world.network,
                 std::move(options)) {}

Task<Result<Bytes>> VolumeApi::send(Request request) {
  http::RequestHead head{.method = request.method,
                         .path = std::string(volumes_path) + request.path};
  if (!request.body.empty())
    head.headers.add("content-type",
                     head.method == "PUT" ? "application/octet-stream" : "application/json");
  auto response = co_await async::with_timeout(
      context_.world.clock, request.timeout,
      http::fetch(transport_, std::move(head), std::move(request.body), volume_reply_bytes_max));
  if (!response) co_return fail(ErrorCode::closed, board_ + ": " + response.error().message);
  const int status = response->head.status;
  if (status / 100 == 2) co_return std::move(response->body);
  Error error{status == 429 ? ErrorCode::unavailable : ErrorCode::io,
              text_at(json::parse(response->body).value_or(json::Value()), "message")};
  if (error.message.empty()) error.message = std::format("HTTP status {}", status);
  if (status == 504) error.code = ErrorCode::unavailable;  // a slow disk; it may be tried again
  for (const auto& [code, known] : management::http_statuses) {
    if (known == status) error.code = code;
  }
  co_return wrap(board_, error);
}

Task<Result<Bytes>> VolumeApi::send_with_retries(Request request) {
  const MonotonicTime deadline = context_.world.clock.now() + context_.timeout;
  const bool idempotent = request.method == "GET" || request.method == "PUT";
  for (bool first = true;; first = false) {
    auto reply = co_await send(request);
    const bool transient = !reply && (reply.error() == ErrorCode::unavailable ||
                                      (idempotent && reply.error() == ErrorCode::closed));
    if (!transient || context_.world.clock.now() > deadline) co_return reply;
    if (first) progress(reply.error().message + "; retrying");
    CO_TRY(co_await context_.pause());
  }
}

Task<Result<VolumeListing>> list_volumes(Context* context, const Cluster* cluster) {
  VolumeListing listing;
  bool listed = false;
  std::optional<Error> failure;
  for (const Board& board : cluster->boards) {
    if (!board.is_ready() && json::find(board.status, "etcd", "volumes") == nullptr) continue;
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

Task<Result<>> check_spare_copies(Context* context, Cluster cluster, std::string board) {
  if (context->flags.on("force")) co_return Result<>{};
  const MonotonicTime start = context->world.clock.now();
  SoleCopies sole;
  for (bool first = true;; first = false) {
    // If the boards stop answering, what they last reported still holds.
    if (const json::Value list = reported_volumes(cluster); !list.is_null())
      sole = sole_copies(parse_volumes(list), cluster, board);
    const Duration waited = context->world.clock.now() - start;
    if (sole.claims.empty() || !cluster.find(board) || waited > context->timeout ||
        (!(sole.resyncing && cluster.has_quorum()) && waited > replica_assignment_timeout)) {
      co_return sole.check(board);
    }
    if (first)
      progress(std::format("{}: waiting for a second current copy of {}", board,
                           join(sole.claims, ", ")));
    CO_TRY(co_await context->pause());
    cluster = co_await survey(context, Browse::if_missing);
  }
}

Task<Result<>> check_spare_copies(Session session, std::string board) {
  const std::string path(volumes_path);
  auto answer = CO_TRY(co_await node::call_api(session.caller, session.server, "GET", path, {}));
  if (answer.status == 404 || answer.status >= 429) {
    const auto servers = co_await api_servers_of(session);
    for (const node::EtcdServer& server : servers) {
      auto other = co_await node::call_api(session.caller, server, "GET", path, {});
      if (other && other->status != 404) answer = std::move(*other);
      if (answer.ok()) break;
    }
  }
  if (answer.status >= 429)
    co_return refuse("the volumes cannot be listed: {}; --force goes on without checking them",
                     text_at(answer.document, "message"));
  co_return sole_copies(parse_volumes(answer.document), {}, board).check(board);
}

}  // namespace tripod::cli::manage
