#include "firmware/admin/boards/jobs.h"

#include "platform/json/fields.h"

namespace tripod::operations {
namespace {

/// A board ends a snapshot or an import that is unused for two minutes.
constexpr Duration keepalive_interval = std::chrono::seconds(30);
/// A board ends the job of a claim soon after its client has been silent for this long.
constexpr Duration job_contact_timeout = std::chrono::seconds(90);

Task<Result<json::Value>> start_board_job(Context* context, Board board, json::Value request) {
  const MonotonicTime deadline = context->world.clock.now() + context->timeout;
  for (bool is_first = true;; is_first = false) {
    auto started = co_await call(context, board, "POST /v1/job", request, status_timeout);
    if (!started && started.error() == ErrorCode::not_found)
      co_return refuse("{} has an older release; update it first", board.label());
    if (started || started.error() != ErrorCode::conflict || context->world.clock.now() > deadline)
      co_return started;
    if (is_first) context->progress(started.error().message + "; waiting");
    CO_TRY(co_await context->pause());
  }
}

}  // namespace

Task<Result<management::JobReport>> run_board_job(Context* context, Board board,
                                                  json::Value request) {
  management::JobReport report;
  json::read_fields(CO_TRY(co_await start_board_job(context, board, std::move(request))), report);
  os::Clock& clock = context->world.clock;
  MonotonicTime answered = clock.now();
  while (report.is_running) {
    const auto answer =
        co_await call(context, board, "GET /v1/job?id=" + report.id, nullptr, status_timeout);
    if (!answer) {
      if (answer.error() == ErrorCode::not_found || clock.now() - answered > job_contact_timeout)
        co_return std::unexpected(answer.error());
      CO_TRY(co_await context->pause());
      continue;
    }
    answered = clock.now();
    const std::string shown = report.last_line;
    json::read_fields(*answer, report);
    // The result of a claim's job is JSON, and may be there just before the job has ended.
    if (report.is_running && report.last_line != shown && !report.last_line.starts_with('{'))
      context->progress(report.last_line);
  }
  co_return report;
}

Task<void> repeat_keepalive(Context* context, Keepalive keepalive) {
  while (co_await async::sleep_for(context->world.clock, keepalive_interval))
    std::ignore = co_await keepalive();
}

}  // namespace tripod::operations
