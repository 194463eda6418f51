#include "firmware/console/handler.h"

#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/error_report.h"
#include "firmware/console/access/request_origin.h"
#include "firmware/console/cluster_login.h"
#include "firmware/console/pages.h"
#include "firmware/management/console/shared_facts.h"
#include "firmware/management/identity.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/pki/authority.h"

namespace tripod::console {
namespace {

constexpr std::size_t request_bytes_max = 64 << 10;
constexpr Duration console_idle_timeout = std::chrono::minutes(1);
constexpr Duration redirect_idle_timeout = std::chrono::seconds(5);
constexpr Duration forward_timeout = std::chrono::seconds(20);
constexpr Duration cluster_login_lifetime = std::chrono::minutes(5);

/// `job`: it needs a session, and ?board=NAME passes it on to the board that has the job.
enum class Access : std::uint8_t { anybody, session, job };

/// The board's IPv4 addresses come first.
std::vector<std::string> own_hosts(const LocalBoard& board) {
  std::vector<std::string> hosts;
  for (const auto& own : boards::own_addresses().value_or(std::vector<boards::OwnAddress>())) {
    const bool is_preferred = !own.link.loopback && !own.address.ip.v6;
    hosts.insert(is_preferred ? hosts.begin() : hosts.end(), own.address.ip.to_string());
  }
  hosts.push_back(board.world.board.hostname() + ".local");
  std::ranges::move(management::local_names(), std::back_inserter(hosts));
  const json::Value identity =
      management::read_record(board.world.storage, board.layout.state("identity.json"));
  if (const auto facts = pki::describe(text_at(identity, "certificate")))
    hosts.insert(hosts.end(), facts->names.begin(), facts->names.end());
  return hosts;
}

/// A blank card explains the browser's warning at port 80. All else leads to HTTPS at once.
http::Response answer_plain(const http::RequestHead& head, ConsoleMode mode,
                            const std::string& own_ip) {
  const std::string host = host_of_authority(head.authority);
  const bool is_blank = mode != ConsoleMode::cluster;
  // By its address, because tripod.local may pass to another blank card.
  const std::string url =
      operations::console_url(is_blank && !boards::parse_ip(host) ? own_ip : host);
  if (is_blank && !head.authority.ends_with(std::format(":{}", management::console_port)))
    return plain_page(head.path, url);
  const bool keeps_path =
      head.path.starts_with('/') &&
      std::ranges::all_of(head.path, [](unsigned char byte) { return byte > ' ' && byte <= '~'; });
  // Not permanent, because an application may take port 80 later.
  return {{307, {{"location", url + (keeps_path ? head.path : "/")}}}, {}};
}

http::Response json_response(int status, const json::Value& body) {
  return make_response(status, "application/json", json::serialize(body));
}

http::Response error_response(const Error& error) {
  int status = error == ErrorCode::exhausted ? 429 : 500;
  for (const auto& [code, number] : management::http_statuses) {
    if (error == code) status = number;
  }
  return json_response(status, json::write_fields(operations::report_of(error)));
}

/// The page would take another board's 401 for the end of its session on this board.
Result<> check_session_accepted(const http::ResponseHead& answer) {
  if (answer.status != 401) return {};
  return fail(ErrorCode::denied, "it has another password, or another time");
}

/// Fails only before it has begun to answer.
Task<Result<>> relay(operations::Connection* connection, http::RequestHead head, Bytes body,
                     http::Exchange* exchange) {
  const auto call = CO_TRY(co_await connection->open(std::move(head), std::move(body)));
  http::ResponseHead answer = CO_TRY(co_await call->head());
  CO_TRY(check_session_accepted(answer));
  exchange->respond(std::move(answer));
  while (auto piece = co_await call->read()) {
    if (!*piece) exchange->finish();
    if (!*piece || !co_await exchange->write(share(std::move(**piece)))) break;
  }
  co_return Result<>{};
}

}  // namespace

struct Handler::Route {
  std::string_view name;
  Access access;
  Answer (Handler::*answer)(Request*);
};

const Handler::Route* Handler::find_route(const http::RequestHead& head) {
  static constexpr Route routes[] = {
      {"GET /api/info", Access::anybody, &Handler::get_info},
      {"POST /api/claim", Access::anybody, &Handler::post_claim},
      {"POST /api/login", Access::anybody, &Handler::post_login},
      {"POST /api/reset", Access::anybody, &Handler::post_reset},
      {"POST /api/kit/saved", Access::session, &Handler::post_kit_saved},
      {"POST /api/logout", Access::session, &Handler::post_logout},
      {"POST /api/password", Access::session, &Handler::post_password},
      {"GET /api/status", Access::session, &Handler::get_dashboard},
      {"GET /api/apps", Access::session, &Handler::get_dashboard},
      {"GET /api/pauses/", Access::session, &Handler::get_dashboard},
      {"GET /api/pods", Access::session, &Handler::get_dashboard},
      {"GET /api/events", Access::session, &Handler::get_dashboard},
      {"GET /api/class-changes", Access::session, &Handler::get_dashboard},
      {"GET /api/trends/", Access::session, &Handler::get_dashboard},
      {"GET /api/logs/", Access::session, &Handler::get_dashboard},
      {"GET /api/pods/", Access::session, &Handler::get_dashboard},
      {"GET /api/blank", Access::session, &Handler::get_blank},
      {"GET /api/settings", Access::session, &Handler::get_settings},
      {"POST /api/settings/preview", Access::session, &Handler::post_settings_preview},
      {"POST /api/query", Access::session, &Handler::post_query},
      {"POST /api/plan", Access::session, &Handler::post_plan},
      {"POST /api/kubeconfig", Access::session, &Handler::post_kubeconfig},
      {"POST /api/kit", Access::session, &Handler::post_kit},
      {"POST /api/uploads", Access::session, &Handler::post_upload_plan},
      {"PUT /api/upload", Access::session, &Handler::put_upload},
      {"POST /api/job", Access::job, &Handler::post_job},
      {"GET /api/job", Access::job, &Handler::get_job},
      {"POST /api/job/answer", Access::job, &Handler::post_answer},
      {"POST /api/job/retry", Access::job, &Handler::post_retry},
      {"POST /api/job/cancel", Access::job, &Handler::post_cancel},
      {"POST /api/job/download", Access::job, &Handler::post_download},
      {"POST /api/job/received", Access::job, &Handler::post_received},
      {"POST /api/job/discard", Access::job, &Handler::post_discard},
      {"GET /api/history", Access::session, &Handler::get_dashboard},
      {"GET /api/history/", Access::session, &Handler::get_dashboard},
  };
  const std::string asked = head.method + " " + head.path;
  for (const Route& each : routes) {
    if (each.name.ends_with('/') ? asked.starts_with(each.name) : asked == each.name) return &each;
  }
  return nullptr;
}

Handler::Handler(const LocalBoard& board, JobRunner& jobs, bool is_plain)
    : board_(board),
      jobs_(jobs),
      is_plain_(is_plain),
      authenticator_(board),
      last_request_(board.world.clock.now()) {}

bool Handler::is_idle() {
  return open_requests_ == 0 &&
         board_.world.clock.now() - last_request_ >
             (is_plain_ ? redirect_idle_timeout : console_idle_timeout) &&
         authenticator_.is_idle() && jobs_.kept_uploads().ids().empty();
}

Task<void> Handler::handle(std::unique_ptr<http::Exchange> exchange) {
  ++open_requests_;
  const auto answer = co_await route(exchange.get());
  if (!answer || !answer->is_null())
    std::ignore = co_await send(
        exchange.get(), answer ? json_response(200, *answer) : error_response(answer.error()));
  CHECK(open_requests_ > 0);
  --open_requests_;
  last_request_ = board_.world.clock.now();
}

Handler::Answer Handler::route(http::Exchange* exchange) {
  const http::RequestHead& head = exchange->request();
  const std::vector<std::string> hosts = own_hosts(board_);
  const Result<> is_own = check_origin(head, is_plain_ ? "http" : "https", hosts);
  if (!is_own && !head.path.starts_with("/api/"))
    co_return co_await send(exchange,
                            make_response(403, "text/plain", is_own.error().message + "\n"));
  CO_TRY(is_own);
  const ConsoleMode mode = board_.state().mode;
  if (mode == ConsoleMode::off) co_return fail(ErrorCode::denied, "the console is off");
  if (head.method == "GET" || (is_plain_ && head.method == "HEAD")) {
    auto page = is_plain_ ? answer_plain(head, mode, hosts.front()) : find_page(head.path);
    if (page) co_return co_await send(exchange, std::move(*page));
  }
  const Route* found = is_plain_ ? nullptr : find_route(head);
  if (found == nullptr) co_return fail(ErrorCode::not_found, "no such route");
  Request request{.exchange = exchange, .client = pki::comparable(exchange->peer().address.ip)};
  if (found->access != Access::anybody) request.session = co_await authenticate(&head);
  if (found->access != Access::anybody && request.session.empty())
    co_return co_await send(exchange,
                            json_response(401, json::Object{{"message", "log in first"}}));
  if (head.method == "POST") {
    const Bytes body = CO_TRY(co_await http::read_all(*exchange, request_bytes_max));
    request.body = CO_TRY(json::parse(body));
  }
  const auto query = CO_TRY(http::parse_query(head.query));
  if (query.empty()) co_return co_await (this->*found->answer)(&request);
  if (found->access != Access::job || query.size() > 1 || query[0].first != "board")
    co_return refuse("unexpected query");
  const node::Config own = CO_TRY(own_profile(board_).config());
  if (query[0].second == own.name) co_return co_await (this->*found->answer)(&request);
  co_return co_await forward(&request, query[0].second);
}

http::RequestHead Handler::head_for(const Request& request, const operations::Board& board) {
  // A worker must not learn a session's token.
  CHECK(!board.has_node_certificate && board.owner == operations::Board::Owner::this_cluster);
  const http::RequestHead& head = request.exchange->request();
  const std::string authority = os::Address{board.host, management::console_port}.to_string();
  return {.method = head.method,
          .path = head.path,
          .authority = authority,
          .headers = {{"origin", "https://" + authority},
                      {"authorization", std::string(head.headers.get("authorization"))}}};
}

Handler::Answer Handler::forward(Request* request, std::string name) {
  const auto view = CO_TRY(co_await cluster_view());
  operations::Board board = CO_TRY(view->data->cluster().find(name));
  if (board.has_node_certificate) co_return refuse("{} is a worker, and has no console", name);
  http::RequestHead head = head_for(*request, board);
  if (head.method == "GET") {
    const auto response = co_await pool_.get(&view->context, &board, management::console_port,
                                             std::move(head), forward_timeout);
    auto document = response.and_then([](const http::Response& answer) -> Result<json::Value> {
      TRY(check_session_accepted(answer.head));
      return operations::document_of(answer);
    });
    if (!document) co_return wrap(name, document.error());
    co_return document;
  }
  audit(*request, std::format("passed {} on to {}", head.path, name));
  const auto connection =
      operations::connect_to_board(&view->context, &board, management::console_port);
  const Result<> relayed = co_await relay(connection.get(), std::move(head),
                                          json::serialize(request->body), request->exchange);
  co_await connection->close();
  if (!relayed) co_return wrap(name, relayed.error());
  co_return nullptr;
}

Task<Result<std::shared_ptr<Handler::ClusterView>>> Handler::cluster_view() {
  const management::ConsoleState state = board_.state();
  if (state.mode != ConsoleMode::cluster)
    co_return fail(ErrorCode::conflict, "this board has no cluster yet");
  const MonotonicTime now = board_.world.clock.now();
  const std::string login_id = login_id_of(board_);
  if (view_ && view_->login_id == login_id && now < view_->expires) co_return view_;
  auto view = std::make_shared<ClusterView>(board_.process, state.credentials.id(), login_id,
                                            now + cluster_login_lifetime);
  view->context.pool = &pool_;
  view->context.api_transports = transports_.emplace_back(operations::make_api_transports());
  co_await close_unused_transports();
  operations::Cluster cluster = CO_TRY(co_await log_in_on_board(&view->context, &board_, &poller_));
  view->data.emplace(view->context, poller_, std::move(cluster));
  view_ = view;
  co_return view;
}

Task<void> Handler::close_unused_transports() {
  // Other requests change the list while this one waits.
  const auto unused =
      std::ranges::partition(transports_, [](const auto& each) { return each.use_count() > 1; });
  const std::vector closing(unused.begin(), unused.end());
  transports_.erase(unused.begin(), unused.end());
  for (const auto& each : closing) co_await operations::close_api_transports(each);
}

Task<void> Handler::close() {
  co_await poller_.close();
  for (const auto& each : transports_) co_await operations::close_api_transports(each);
  co_await pool_.close();
}

Handler::Answer Handler::send(http::Exchange* exchange, http::Response response) {
  operations::add_page_headers(response.head.headers);
  std::ignore =
      co_await http::send(*exchange, std::move(response.head), share(std::move(response.body)));
  co_return nullptr;
}

void Handler::audit(const Request& request, const std::string& text) const {
  board_.audit(std::format("console at {}: {}", request.client, text));
}

}  // namespace tripod::console
