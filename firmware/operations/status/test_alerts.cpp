// `tripod alerts test`. Any board that votes may have to send an alert, so each one is tried.

#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

Task<Result<protocol::AlertsReport>> test_from_board(Context* context, Board board) {
  if (!board.answers()) co_return refuse("it does not answer: {}", board.error);
  if (!board.status.has(protocol::Capability::alert_tests))
    co_return refuse("it runs tripod {}, which cannot send a test", board.status.version);
  const json::Value answer =
      CO_TRY(co_await call(context, board, "POST /v1/alerts/test", json::Object()));
  protocol::AlertsReport outcome;
  json::read_fields(answer, outcome);
  if (!outcome.has_webhook && !outcome.has_heartbeat)
    co_return refuse(
        {.remedies = {remedy::with_placeholder(
             protocol::SetConfig{.settings = {"alerts.webhook=URL", "alerts.format=FORMAT"}},
             "set up alerts")}},
        "it has no webhook");
  co_return outcome;
}

}  // namespace

Command test_alerts(Context* context, protocol::TestAlerts request) {
  const Cluster cluster = CO_TRY(co_await observe_cluster(context));
  std::vector<Board> boards = cluster.boards;
  if (request.board) boards = {CO_TRY(cluster.find(*request.board))};
  std::erase_if(boards, [](const Board& board) { return board.is_worker() || board.is_removed; });
  if (boards.empty())
    co_return refuse({.field = "board"},
                     "expected a board that votes, because only those send alerts");
  Output output{.json = json::Object()};
  context->console.expect_steps(boards.size());
  for (const Board& board : boards) {
    context->begin_step("Sending a test from " + board.label());
    const auto add = [&](std::string_view what, const std::string& failure) {
      output.text +=
          failure.empty()
              ? std::format("{}: the server has accepted the {}\n", board.label(), what)
              : std::format("{}: no {} was delivered: {}\n", board.label(), what, failure);
      json::ensure_array(output.json, {"results"})
          .push_back(json::Object{{"board", board.label()},
                                  {"kind", what},
                                  {"delivered", failure.empty()},
                                  {"error", failure}});
      if (!failure.empty()) output.exit_code = 1;
    };
    const auto outcome = co_await test_from_board(context, board);
    if (!outcome) add("alert", outcome.error().message);
    if (!outcome && output.remedies.empty()) output.remedies = details_of(outcome.error()).remedies;
    if (outcome && outcome->has_webhook) add("alert", outcome->failure);
    if (outcome && outcome->has_heartbeat) add("heartbeat", outcome->heartbeat_failure);
  }
  co_return output;
}

}  // namespace tripod::operations
