#include "firmware/operations/status/dashboard/dashboard_data.h"

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/settings/listing.h"
#include "firmware/operations/status/dashboard/history.h"
#include "firmware/operations/status/dashboard/pod_details.h"
#include "firmware/operations/status/summary.h"
#include "firmware/operations/volumes/class_change/commands.h"
#include "firmware/protocol/trends_report.h"
#include "platform/async/sync.h"

namespace tripod::operations {
namespace {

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
  if (path == "/api/apps" || path.starts_with(pauses_path)) {
    CO_TRY(co_await refresh());  // an old status would count on boards that are off
    if (path == "/api/apps") co_return co_await load_apps(&context_, cluster_);
    co_return co_await load_pauses(&context_, cluster_, path);
  }
  if (path.starts_with(logs_prefix)) {
    const std::string name = CO_TRY(http::percent_decode(path.substr(logs_prefix.size()), false));
    const Board board = CO_TRY(cluster_.find(name));
    co_return co_await call(&context_, board,
                            "GET /v1/logs?source=server&after=1&run=" + board.status.run);
  }
  if (path.starts_with(pod_details_path)) {
    const Session session = CO_TRY(cluster_.api(context_));
    co_return co_await load_pod_details(session, path);
  }
  if (path == "/api/class-changes") co_return co_await list_class_changes(&context_, cluster_);
  if (path.starts_with(history_path)) co_return co_await load_history(&context_, cluster_, path);
  if (path == "/api/settings") co_return co_await list_settings(&context_, cluster_.boards);
  if (const std::string_view prefix = "/api/trends/"; path.starts_with(prefix))
    co_return co_await trends(path.substr(prefix.size()));
  if (path != "/api/pods" && path != "/api/events")
    co_return fail(ErrorCode::not_found, "not found");
  const Session session = CO_TRY(cluster_.api(context_));
  co_return co_await summarize(session, path.substr(path.rfind('/') + 1));
}

Task<Result<json::Value>> DashboardData::trends(std::string name) {
  name = CO_TRY(http::percent_decode(name, false));
  const Board board = CO_TRY(cluster_.find(name));
  if (!board.status.has(protocol::Capability::trends))
    co_return fail(ErrorCode::unsupported, name + " has an older release, which keeps no trends");
  const auto answer = co_await call(&context_, board, "GET /v1/trends", nullptr, status_timeout);
  // Only numbers are passed on: a worker is not trusted.
  protocol::TrendsReport report;
  json::read_fields(CO_TRY(answer), report);
  co_return json::write_fields(report);
}

Task<Result<json::Value>> DashboardData::refresh() {
  std::vector<std::string> hosts;
  std::ranges::transform(cluster_.boards, std::back_inserter(hosts), &Board::host);
  Cluster now = CO_TRY(co_await poller_.survey(&context_, std::move(hosts)));
  std::vector<std::string> late;
  for (const Board& board : now.boards) {
    if (board.answers() && poller_.is_late(board.host)) late.push_back(board.label());
  }
  const std::string server_error = CO_TRY(co_await poller_.add_details(&context_, &now));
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
  cluster_ = std::move(now);
  json::Value report = status_report(context_, cluster_, server_error).json;
  for (json::Value& board : json::ensure_array(report, {"boards"}))
    json::set(board, {"late"}, std::ranges::contains(late, text_at(board, "name")));
  co_return report;
}

}  // namespace tripod::operations
