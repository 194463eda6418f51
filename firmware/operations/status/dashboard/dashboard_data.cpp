#include "firmware/operations/status/dashboard/dashboard_data.h"

#include "firmware/operations/backup/inventory.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/settings/listing.h"
#include "firmware/operations/status/cluster_facts.h"
#include "firmware/operations/status/dashboard/history.h"
#include "platform/async/sync.h"

namespace tripod::operations {
namespace {

constexpr Duration server_probe_interval = std::chrono::seconds(15);
constexpr const char* content_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for "
    "'script'";

}  // namespace

void add_page_headers(http::Headers& headers) {
  headers.add("content-security-policy", content_policy);
  headers.add("cross-origin-resource-policy", "same-origin");
  headers.add("x-content-type-options", "nosniff");
  headers.add("cache-control", "no-store");
}

Task<Result<json::Value>> DashboardData::load(std::string path) {
  return async::with_timeout(context_.world.clock, std::chrono::seconds(40),
                             fetch(std::move(path)));
}

Task<Result<json::Value>> DashboardData::fetch(std::string path) {
  constexpr std::string_view logs_prefix = "/api/logs/";
  if (path == "/api/status") co_return co_await refresh();
  if (path.starts_with(logs_prefix)) {
    const std::string name = CO_TRY(http::percent_decode(path.substr(logs_prefix.size()), false));
    const Board board = CO_TRY(cluster_.find(name));
    co_return co_await call(&context_, board,
                            "GET /v1/logs?source=server&after=1&run=" + board.status.run);
  }
  if (path.starts_with(history_path)) co_return co_await load_history(&context_, cluster_, path);
  if (path == "/api/settings") co_return co_await list_settings(&context_, cluster_.boards);
  if (path != "/api/pods" && path != "/api/events")
    co_return fail(ErrorCode::not_found, "not found");
  const Session session = CO_TRY(cluster_.api(context_));
  co_return co_await summarize(session, path.substr(path.rfind('/') + 1));
}

Task<Result<json::Value>> DashboardData::refresh() {
  std::vector<std::string> hosts;
  std::ranges::transform(cluster_.boards, std::back_inserter(hosts), &Board::host);
  Cluster now = co_await survey(&context_, Browse::never, hosts);
  co_await add_claim_folders(&context_, &now);
  if ((co_await async::current_scope()).cancelled())
    co_return fail(ErrorCode::cancelled, "cancelled");
  // Only boards that vote know the others, so without one the last list has to stay.
  if (std::ranges::all_of(now.boards, &Board::is_worker)) {
    const char* error = now.boards.empty() ? "nor does any other" : "nor does any member";
    for (const Board& old : cluster_.boards) {
      if (std::ranges::contains(now.boards, old.name, &Board::name)) continue;
      now.boards.push_back({.host = old.host,
                            .name = old.name,
                            .address = old.address,
                            .error = error,
                            .role = old.role});
    }
  }
  if (context_.world.clock.now() >= next_server_probe_ || !server_error_.empty()) {
    next_server_probe_ = context_.world.clock.now() + server_probe_interval;
    server_error_ = co_await probe_server(&context_, &now);
  }
  cluster_ = std::move(now);
  co_return status_report(context_, cluster_, server_error_).json;
}

}  // namespace tripod::operations
