// `tripod dashboard`: serves a read-only page on loopback. The token is in the URL's fragment,
// which browsers do not send; the page passes it in a header, which other sites cannot make them
// send.

#include "firmware/operations/operations.h"
#include "firmware/operations/status/dashboard/assets.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"
#include "platform/http/server.h"

namespace tripod::operations {
namespace {

constexpr Duration key_check_interval = std::chrono::minutes(1);
constexpr const char* content_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for "
    "'script'";

class Dashboard final : public http::Handler {
 public:
  Dashboard(Context& context, Cluster cluster, std::string token)
      : context_(context), cluster_(std::move(cluster)), token_(std::move(token)) {}

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    http::Response response = co_await answer(exchange->request());
    response.head.headers.add("content-security-policy", content_policy);
    response.head.headers.add("x-content-type-options", "nosniff");
    response.head.headers.add("cache-control", "no-store");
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
    if (request.path == "/") co_return reply(200, "text/html", page_html);
    if (request.path == "/page.css") co_return reply(200, "text/css", page_css);
    if (request.path == "/page.js") co_return reply(200, "text/javascript", page_js);
    if (!equal_in_constant_time(request.headers.get("authorization"), "Bearer " + token_))
      co_return reply(401, "text/plain", "Open the whole URL that `tripod dashboard` printed.");
    const auto data = co_await async::with_timeout(context_.world.clock, std::chrono::seconds(40),
                                                   load(request.path));
    if (data) co_return reply(200, "application/json", json::serialize(*data));
    co_return reply(data.error() == ErrorCode::not_found ? 404 : 503, "text/plain",
                    data.error().message);
  }

  Task<Result<json::Value>> load(std::string path) {
    constexpr std::string_view logs_prefix = "/api/logs/";
    if (path == "/api/status") co_return co_await refresh();
    if (path.starts_with(logs_prefix)) {
      const std::string name = CO_TRY(http::percent_decode(path.substr(logs_prefix.size()), false));
      const Board board = CO_TRY(cluster_.find(name));
      co_return co_await call(&context_, board,
                              "GET /v1/logs?source=server&after=1&run=" + board.status.run);
    }
    if (path != "/api/pods" && path != "/api/events")
      co_return fail(ErrorCode::not_found, "not found");
    const Session session = CO_TRY(cluster_.api(context_));
    co_return co_await summarize(session, path.substr(path.rfind('/') + 1));
  }

  Task<Result<json::Value>> refresh() {
    std::vector<std::string> hosts;
    std::ranges::transform(cluster_.boards, std::back_inserter(hosts), &Board::host);
    Cluster now = co_await survey(&context_, Browse::never, hosts);
    if ((co_await async::current_scope()).cancelled())
      co_return fail(ErrorCode::cancelled, "cancelled");
    if (now.boards.empty()) {
      for (const Board& old : cluster_.boards)
        now.boards.push_back({.host = old.host,
                              .name = old.name,
                              .address = old.address,
                              .error = "nor does any other",
                              .role = old.role});
    }
    if (context_.world.clock.now() >= next_key_check_) {
      next_key_check_ = context_.world.clock.now() + key_check_interval;
      key_problems_ = co_await unreadable_objects(&context_, &now);
    }
    cluster_ = std::move(now);
    json::Value report = status_report(context_, cluster_);
    std::ranges::copy(key_problems_, std::back_inserter(json::ensure_array(report, {"problems"})));
    co_return report;
  }

  Context& context_;
  Cluster cluster_;
  std::string token_;
  json::Array key_problems_;
  MonotonicTime next_key_check_ = {};
};

}  // namespace

Command dashboard(Context* context) {
  const os::World& world = context->world;
  const auto port = to_number<std::uint16_t>(context->flags.get("port", "0"));
  if (!port) co_return refuse("--port: expected 0 to 65535");
  Cluster cluster = CO_TRY(co_await observe_cluster(context));
  const std::string token =
      std::format("{:016x}{:016x}", world.entropy.next(), world.entropy.next());
  Dashboard handler(*context, std::move(cluster), token);
  http::Server server(world.executor, world.clock, handler, {}, Logger(world.log, "dashboard"), {},
                      {.without_certificate = quota::Caller::user});
  const auto bound = server.listen(world.network, {"127.0.0.1", *port});
  if (bound) {
    const std::string url = std::format("http://{}/#{}", bound->to_string(), token);
    context->console.write(
        (context->flags.has("output") ? json::serialize(json::Object{{"url", url}}) : url) + "\n");
    context->progress("Ctrl-C ends it.");
    if (!context->flags.on("no-browser"))
      boards::run_shell(R"(xdg-open "$1" </dev/null >/dev/null 2>&1 &)", url);
    async::Signal never;
    std::ignore = co_await never.wait();
  }
  co_await server.drain(world.clock.now());
  CO_TRY(bound);
  co_return Output{};
}

}  // namespace tripod::operations
