// `tripod alerts test`. Any board that votes may have to send an alert, so each one is tried.

#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

Task<Result<protocol::AlertsReport>> test_from_board(Context* context, Board board) {
  if (!board.answers())
    co_return refuse("it does not answer{}", context->words(": " + board.error, ""));
  if (!board.status.alerts)
    co_return refuse("it runs tripod {}, which cannot send a test", board.status.version);
  const json::Value answer =
      CO_TRY(co_await call(context, board, "POST /v1/alerts/test", json::Object()));
  protocol::AlertsReport outcome;
  json::read_fields(answer, outcome);
  if (!outcome.has_webhook && !outcome.has_heartbeat)
    co_return refuse(
        "{}",
        context->words(
            "it has no webhook; run: tripod config set alerts.webhook=URL alerts.format=FORMAT",
            "alerts are not set up on this board"));
  co_return outcome;
}

std::string describe_delivery(const Context& context, std::string_view board, std::string_view what,
                              std::string_view failure) {
  if (failure.empty())
    return context.words(
        std::format("{}: the server has accepted the {}\n", board, what),
        std::format("The server has accepted the test {} from {}.\n", what, board));
  return context.words(
      std::format("{}: no {} was delivered: {}\n", board, what, failure),
      std::format("The test {} from {} was not delivered: {}.\n", what, board, failure));
}

}  // namespace

Command test_alerts(Context* context, protocol::TestAlerts request) {
  const Cluster cluster = CO_TRY(co_await observe_cluster(context));
  std::vector<Board> boards = cluster.boards;
  if (request.board) boards = {CO_TRY(cluster.find(*request.board))};
  std::erase_if(boards, [](const Board& board) { return board.is_worker() || board.is_removed; });
  if (boards.empty())
    co_return refuse({"board", "Workers send no alerts. Choose another board."},
                     "expected a board that votes, because only those send alerts");
  Output output{.json = json::Object()};
  context->console.expect_steps(boards.size());
  for (const Board& board : boards) {
    context->begin_step("Sending a test from " + board.label());
    const auto add = [&](std::string_view what, const std::string& failure) {
      output.text += describe_delivery(*context, board.label(), what, failure);
      json::ensure_array(output.json, {"results"})
          .push_back(json::Object{{"board", board.label()},
                                  {"kind", what},
                                  {"delivered", failure.empty()},
                                  {"error", failure}});
      if (!failure.empty()) output.exit_code = 1;
    };
    const auto outcome = co_await test_from_board(context, board);
    if (!outcome) add("alert", outcome.error().message);
    if (outcome && outcome->has_webhook) add("alert", outcome->failure);
    if (outcome && outcome->has_heartbeat) add("heartbeat", outcome->heartbeat_failure);
  }
  co_return output;
}

}  // namespace tripod::operations
