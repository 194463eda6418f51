#include "firmware/admin/boards/jobs.h"

#include "platform/json/fields.h"

namespace tripod::operations {
namespace {

/// A board ends a snapshot or an import that is unused for two minutes.
constexpr Duration keepalive_interval = std::chrono::seconds(30);
/// A board ends the job of a claim soon after its client has been silent for this long.
constexpr Duration job_contact_timeout = std::chrono::seconds(90);

constexpr Duration job_stop_timeout = std::chrono::seconds(20);
constexpr std::string_view job_key_prefix = "job on ";

Task<void> post_job(Context* context, Board board, json::Value request,
                    Result<json::Value>* answer) {
  *answer = co_await call(context, board, "POST /v1/job", request, status_timeout);
}

Task<Result<json::Value>> start_board_job(Context* context, Board board, BoardJob job) {
  for (Wait wait(*context);;) {
    if ((co_await async::current_scope()).cancelled())
      co_return fail(ErrorCode::cancelled, "interrupted");
    // Only the answer has the id by which the job can be stopped.
    Result<json::Value> started;
    co_await uncancelled(post_job(context, board, job.request, &started));
    if (started || started.error() != ErrorCode::conflict || !job.waits) co_return started;
    wait.report(started.error().message + "; waiting");
    CO_TRY(co_await wait.or_fail(std::unexpected(started.error())));
  }
}

Task<Result<>> follow_board_job(Context* context, Board board, management::JobReport* report) {
  for (Wait silence(*context, job_contact_timeout); report->is_running;) {
    const auto answer =
        co_await call(context, board, "GET /v1/job?id=" + report->id, nullptr, status_timeout);
    if (!answer) {
      if (answer.error() == ErrorCode::not_found) co_return std::unexpected(answer.error());
      CO_TRY(co_await silence.or_fail(std::unexpected(answer.error())));
      continue;
    }
    silence.restart();
    const std::string shown = report->last_line;
    json::read_fields(*answer, *report);
    // The result of a claim's job is JSON, and may be there just before the job has ended.
    if (report->is_running && report->last_line != shown && !report->last_line.starts_with('{'))
      context->progress(report->last_line);
  }
  co_return Result<>{};
}

/// The report says afterwards whether the job was seen to end.
Task<void> stop_board_job(Context* context, Board board, management::JobReport* report) {
  for (Wait wait(*context, job_stop_timeout);;) {
    const auto answer =
        co_await call(context, board, "DELETE /v1/job?id=" + report->id, nullptr, status_timeout);
    if (answer) json::read_fields(*answer, *report);
    if (!report->is_running || !(co_await wait.next()).value_or(false)) co_return;
  }
}

PendingWork describe_pending_job(const Board& board, const BoardJob& job) {
  const std::string text = std::format("{} goes on with {}", board.label(), job.work);
  if (!job.is_stoppable) return {text};
  const bool can_stop = board.status.has(protocol::Capability::job_stop);
  return {std::format("{}, because {}; it ends that job after about {} seconds, unless the job has "
                      "finished by then",
                      text,
                      can_stop ? "it has not confirmed the stop" : "its release cannot stop a job",
                      job_contact_timeout / std::chrono::seconds(1)),
          {},
          {can_stop ? remedy::show_status() : remedy::update()}};
}

}  // namespace

Task<Result<management::JobReport>> run_board_job(Context* context, Board board, BoardJob job) {
  if (!board.status.has(protocol::Capability::jobs))
    co_return refuse({.remedies = {remedy::update()}}, "{} has an older release; update it first",
                     board.label());
  const std::string key = std::format("{}{}", job_key_prefix, board.label());
  context->begin_work(key, describe_pending_job(board, job));
  const Result<json::Value> started = co_await start_board_job(context, board, job);
  // Without an answer, it may have begun.
  if (!started && started.error() != ErrorCode::timeout && started.error() != ErrorCode::closed)
    context->end_work(key);
  management::JobReport report;
  json::read_fields(CO_TRY(started), report);
  const Result<> followed = co_await follow_board_job(context, board, &report);
  const bool is_gone = !followed && followed.error() == ErrorCode::not_found;
  if (!followed && !is_gone && job.is_stoppable &&
      board.status.has(protocol::Capability::job_stop)) {
    co_await uncancelled(stop_board_job(context, board, &report));
    if (!report.is_running && report.exit_code == 0)
      context->warn(std::format("{} had ended before it could be stopped", job.work));
  }
  if (is_gone || !report.is_running) context->end_work(key);
  CO_TRY(followed);
  co_return report;
}

bool has_pending_job(const Context& context) {
  return std::ranges::any_of(context.pending_work, [](const auto& work) {
    return work.first.starts_with(job_key_prefix);
  });
}

Task<void> repeat_keepalive(Context* context, Keepalive keepalive) {
  while (co_await async::sleep_for(context->world.clock, keepalive_interval))
    std::ignore = co_await keepalive();
}

}  // namespace tripod::operations
