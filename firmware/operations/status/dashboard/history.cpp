#include "firmware/operations/status/dashboard/history.h"

#include "platform/async/child_scope.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr Duration history_timeout = std::chrono::seconds(8);

struct ClusterHistory {
  std::vector<json::Value> jobs;
  std::vector<std::string> absent;
};

Task<void> add_history_of(Context* context, Board board, ClusterHistory* history) {
  const auto reply = co_await call(context, board, "GET /v1/history", nullptr, history_timeout);
  if (!reply) co_return history->absent.push_back(board.label());
  for (const json::Value& job : json::items_of(*reply, "jobs"))
    json::set(history->jobs.emplace_back(job), {"board"}, json::Value(board.label()));
}

Task<json::Value> list_history(Context* context, const Cluster* cluster) {
  ClusterHistory history;
  async::ChildScope scope(co_await async::current_scope());
  for (const Board& board : cluster->boards) {
    if (board.is_worker() || board.is_removed) continue;
    if (!board.answers()) {
      history.absent.push_back(board.label());
    } else if (board.status.has(protocol::Capability::job_history)) {
      scope.spawn(add_history_of(context, board, &history));
    }
  }
  co_await scope.join();
  std::ranges::sort(history.absent);
  std::ranges::sort(history.jobs, std::greater(),
                    [](const json::Value& job) { return json::get_string(job, "id"); });
  co_return json::Object{{"jobs", json::write_fields(history.jobs)},
                         {"absent", json::write_fields(history.absent)}};
}

}  // namespace

Task<Result<json::Value>> load_history(Context* context, Cluster cluster, std::string path) {
  CHECK(path.starts_with(history_path));
  if (path == history_path) co_return co_await list_history(context, &cluster);
  const std::string rest = CO_TRY(http::percent_decode(path.substr(history_path.size()), false));
  const auto parts = split(rest, '/');
  if (parts.size() != 3 || !parts[0].empty() || parts[2].empty())
    co_return fail(ErrorCode::not_found, "not found");
  const Board board = CO_TRY(cluster.find(parts[1]));
  if (board.is_worker()) co_return fail(ErrorCode::not_found, "a worker has no history");
  json::Value job =
      CO_TRY(co_await call(context, board, "GET /v1/history?id=" + http::percent_encode(parts[2]),
                           nullptr, history_timeout));
  json::set(job, {"board"}, json::Value(board.label()));
  co_return job;
}

}  // namespace tripod::operations
