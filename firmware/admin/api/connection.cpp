#include "firmware/admin/api/connection.h"

#include <format>

#include "firmware/management/protocol.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/tls/stream.h"

namespace tripod::operations {
namespace {

/// Longer than the pause of a poll. A board that loses its power closes no connection.
constexpr std::chrono::seconds api_idle_timeout{2};

http::NetworkOptions options_for(const Session& session, std::chrono::seconds connect_timeout) {
  const node::Caller& caller = session.caller;
  const std::string name = caller.server_name.empty() ? session.server.host : caller.server_name;
  return {.host = session.server.host,
          .port = session.server.port,
          .tls =
              [caller, name](std::unique_ptr<os::Stream> lower) {
                return tls::connect(caller.world, caller.context, std::move(lower), name);
              },
          .connect_timeout = connect_timeout,
          .idle_timeout = api_idle_timeout};
}

}  // namespace

Connection::Connection(os::World world, http::NetworkOptions options, std::string bearer_token)
    : clock_(world.clock),
      transport_(world.executor, world.clock, world.network, std::move(options)),
      bearer_token_(std::move(bearer_token)) {}

Connection::Connection(const Session& session, std::chrono::seconds connect_timeout)
    : Connection(session.caller.world, options_for(session, connect_timeout),
                 session.caller.token) {}

Task<Result<std::unique_ptr<http::Call>>> Connection::open(http::RequestHead head,
                                                           std::optional<Bytes> body) {
  // The API server names the field manager of a write by the part before the slash.
  head.headers.set("user-agent", "tripod/command");
  if (!bearer_token_.empty()) head.headers.set("authorization", "Bearer " + bearer_token_);
  return transport_.open(std::move(head), std::move(body));
}

Task<Result<http::Response>> Connection::send(http::RequestHead head, Bytes body,
                                              Duration timeout) {
  if (!body.empty() && !head.headers.has("content-type"))
    head.headers.add("content-type", "application/json");
  return async::with_timeout(
      clock_, timeout, http::fetch(*this, std::move(head), std::move(body), response_bytes_max));
}

Task<Result<http::Response>> Connection::upload(http::RequestHead head, Source source,
                                                Duration timeout) {
  head.headers.set("content-type", "application/octet-stream");
  return async::with_timeout(clock_, timeout, stream(std::move(head), std::move(source)));
}

Task<Result<http::Response>> Connection::stream(http::RequestHead head, Source source) {
  const auto call = CO_TRY(co_await open(std::move(head), std::nullopt));
  while (true) {
    Bytes piece = CO_TRY(source());
    // A server that refuses answers early, and its answer says more than the broken pipe.
    if (piece.empty() || !co_await call->write(std::move(piece))) break;
  }
  call->finish();
  http::ResponseHead answer = CO_TRY(co_await call->head());
  co_return co_await read_response(call.get(), std::move(answer));
}

http::RequestHead request_head(std::string_view request) {
  const std::string_view target = request.substr(request.find(' ') + 1);
  const std::size_t mark = target.find('?');
  return {.method = std::string(request.substr(0, request.find(' '))),
          .path = std::string(target.substr(0, mark)),
          .query = std::string(mark == std::string_view::npos ? "" : target.substr(mark + 1))};
}

Task<Result<http::Response>> read_response(http::Call* call, http::ResponseHead head) {
  http::Response response{.head = std::move(head)};
  while (response.body.size() < response_bytes_max) {
    const auto piece = co_await call->read();
    // A refusal may be followed by a reset of the request.
    if (!piece && response.head.status / 100 == 2) co_return std::unexpected(piece.error());
    const Bytes more = piece.value_or(std::nullopt).value_or(Bytes());
    if (more.empty()) break;
    response.body += more;
  }
  co_return response;
}

Result<> check_status(const http::Response& response) {
  const int status = response.head.status;
  if (status / 100 == 2) return {};
  // The API server and the management API refuse with JSON, a kubelet with a plain sentence.
  const auto document = json::parse(response.body);
  Error error{status == 429 || status == 504 ? ErrorCode::unavailable : ErrorCode::io,
              std::string(document ? json::get_string(*document, "message") : trim(response.body))};
  if (error.message.empty()) error.message = std::format("HTTP status {}", status);
  for (const auto& [code, known] : management::http_statuses) {
    if (known == status) error.code = code;
  }
  return std::unexpected(std::move(error));
}

Result<json::Value> document_of(const http::Response& response) {
  TRY(check_status(response));
  return json::parse(response.body, {.bytes_max = response_bytes_max});
}

}  // namespace tripod::operations
