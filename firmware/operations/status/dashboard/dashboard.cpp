// `tripod dashboard`: serves a read-only page on loopback. The token is in the URL's fragment,
// which browsers do not send; the page passes it in a header, which other sites cannot make them
// send.

#include "firmware/operations/operations.h"
#include "firmware/operations/status/dashboard/dashboard_data.h"
#include "firmware/web/assets.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/boards/system/host.h"
#include "platform/http/server.h"

namespace tripod::operations {
namespace {

class Dashboard final : public http::Handler {
 public:
  Dashboard(Context& context, ClusterPoller& poller, Cluster cluster, std::string token)
      : data_(context, poller, std::move(cluster)), token_(std::move(token)) {}

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    http::Response response = co_await answer(exchange->request());
    add_page_headers(response.head.headers);
    co_await http::send(*exchange, std::move(response.head), share(std::move(response.body)));
  }

 private:
  static http::Response reply(int status, const std::string& type, std::string_view body) {
    return {{status, {{"content-type", type + "; charset=utf-8"}}}, std::string(body)};
  }

  Task<http::Response> answer(http::RequestHead request) {
    const std::string host = request.authority.substr(0, request.authority.find(':'));
    if (host != "127.0.0.1" && host != "localhost")
      co_return reply(421, "text/plain", "unknown host");
    if (request.method != "GET") co_return reply(405, "text/plain", "read-only");
    if (auto asset = web::find_asset(request.path)) co_return std::move(*asset);
    if (request.path == "/api/info")
      co_return reply(200, "application/json", R"({"mode":"readOnly"})");
    if (!equal_in_constant_time(request.headers.get("authorization"), "Bearer " + token_))
      co_return reply(401, "text/plain", "Open the whole URL that `tripod dashboard` printed.");
    const auto data = co_await data_.load(request.path);
    if (data) co_return reply(200, "application/json", json::serialize(*data));
    co_return reply(data.error() == ErrorCode::not_found ? 404 : 503, "text/plain",
                    data.error().message);
  }

  DashboardData data_;
  std::string token_;
};

}  // namespace

Command dashboard(Context* context, protocol::ShowDashboard request) {
  const os::World& world = context->world;
  const std::int64_t port = request.port.value_or(0);
  if (!std::in_range<std::uint16_t>(port))
    co_return refuse({.field = "port"}, "expected 0 to 65535");
  Cluster cluster = CO_TRY(co_await observe_cluster(context));
  const std::string token =
      std::format("{:016x}{:016x}", world.entropy.next(), world.entropy.next());
  ClusterPoller poller(world);
  Dashboard handler(*context, poller, std::move(cluster), token);
  http::Server server(world.executor, world.clock, handler, {}, Logger(world.log, "dashboard"), {},
                      {.without_certificate = quota::Caller::user});
  const auto bound = server.listen(world.network, {"127.0.0.1", static_cast<std::uint16_t>(port)});
  if (bound) {
    const std::string url = std::format("http://{}/#{}", bound->to_string(), token);
    context->console.write((context->options.output == protocol::OutputFormat::json
                                ? json::serialize(json::Object{{"url", url}})
                                : url) +
                           "\n");
    context->progress("Ctrl-C ends it.");
    if (!request.no_browser)
      boards::run_shell(R"(xdg-open "$1" </dev/null >/dev/null 2>&1 &)", url);
    async::Signal never;
    std::ignore = co_await never.wait();
  }
  co_await server.drain(world.clock.now());
  co_await poller.close();
  CO_TRY(bound);
  co_return Output{};
}

}  // namespace tripod::operations
