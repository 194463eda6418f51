#include "firmware/alerts/delivery.h"

#include <format>

#include "platform/async/sync.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/https/connect.h"

namespace tripod::alerts {
namespace {

constexpr std::size_t answer_bytes_max = 256 << 10;
constexpr std::size_t reason_bytes_max = 200;
constexpr std::chrono::seconds delivery_timeout{20};
/// Healthchecks answers so, with 200, for a check that does not exist.
constexpr std::string_view unknown_check_answer = "OK (not found)";

std::string reason_of(const http::Response& answer, const std::vector<std::string>& secrets) {
  if (answer.head.headers.has("location")) return "it redirects; set the URL that it leads to";
  std::string reason = answer.body;
  for (const std::string& secret : secrets) {
    for (std::size_t at = reason.find(secret); at != std::string::npos;
         at = reason.find(secret, at + 3))
      reason.replace(at, secret.size(), "***");
  }
  std::ranges::replace_if(reason, [](unsigned char c) { return c < ' '; }, ' ');
  return to_utf8(trim(reason).substr(0, reason_bytes_max));
}

void trust_local_ca(os::Storage& storage, Options& options, const https::Url& url) {
  const bool is_local = url.host.ends_with(".local") || url.host.ends_with(".home.arpa");
  if (is_local && url.tls && storage.exists(options.local_ca_file))
    options.outgoing.trust_also(options.local_ca_file);
}

}  // namespace

Task<Result<Bytes>> deliver(os::World world, WebRequest request, https::Outgoing outgoing) {
  const https::Url& url = request.url;
  auto route = co_await https::prepare_route(world, std::move(outgoing), url);
  // Here it is a file with CAs that is missing, and not the server's name.
  if (!route && route.error() == ErrorCode::not_found) route.error().code = ErrorCode::denied;
  auto options = CO_TRY(std::move(route));
  options.connect_timeout = delivery_timeout / 2;
  request.headers.add("user-agent", "tripod");
  http::NetworkTransport server(world.executor, world.clock, world.network, std::move(options));
  const http::RequestHead head{request.method, url.path, url.query, {}, request.headers};
  auto answer = co_await async::with_timeout(
      world.clock, delivery_timeout, http::fetch(server, head, request.body, answer_bytes_max));
  co_await server.drain();
  if (!answer) co_return wrap(url.host, answer.error());
  if (answer->head.status / 100 == 2) co_return std::move(answer->body);
  const std::string reason = reason_of(*answer, request.secrets);
  co_return fail(ErrorCode::invalid,
                 std::format("{} answered with {}{}{}", url.host, answer->head.status,
                             reason.empty() ? "" : ": ", reason));
}

Task<Result<>> deliver_alerts(os::World world, Options options,
                              std::vector<protocol::AlertRecord> alerts) {
  const WebRequest request = CO_TRY(webhook_request(options, alerts));
  trust_local_ca(world.storage, options, request.url);
  options.outgoing.trust_only(options.webhook_ca_file);
  CO_TRY(co_await deliver(world, request, std::move(options.outgoing)));
  co_return Result<>{};
}

Task<Result<>> deliver_heartbeat(os::World world, Options options) {
  const WebRequest request = CO_TRY(request_for(options.heartbeat_url));
  trust_local_ca(world.storage, options, request.url);
  options.outgoing.trust_also(options.webhook_ca_file);
  const Bytes answer = CO_TRY(co_await deliver(world, request, std::move(options.outgoing)));
  if (answer != unknown_check_answer) co_return Result<>{};
  co_return fail(ErrorCode::invalid, request.url.host + " has no check at that URL");
}

protocol::AlertRecord make_test_alert(std::string board, WallTime now) {
  return {.alert = std::string(test_alert_name),
          .board = std::move(board),
          .detail = "somebody has asked for this test message",
          .began = to_rfc3339_micro(now)};
}

}  // namespace tripod::alerts
