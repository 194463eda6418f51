// `tripod board uncordon`. Unlike the end of a reboot, it does not ask who has cordoned the Node.

#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/steps.h"

namespace tripod::operations {
namespace {

/// Returns the Node as the server has stored it.
Task<Result<json::Value>> clear_cordon(Session session, std::string name) {
  const std::string path = "/api/v1/nodes/" + http::percent_encode(name);
  json::Value node = CO_TRY(co_await ask(session, "GET", path, {}));
  json::erase(node, {"spec", "unschedulable"});
  json::erase(node, {"metadata", "annotations", protocol::drained_annotation});
  co_return co_await ask(session, "PUT", path, std::move(node));
}

}  // namespace

Command board_uncordon(Context* context, protocol::UncordonBoard request) {
  if (request.board.empty()) co_return refuse({.field = "BOARD"}, "expected the name of a board");
  // A reboot that is under way needs its cordon.
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  // A Node that has joined by kubeadm is no board.
  const auto board = std::ranges::find(cluster.boards, request.board, &Board::address);
  const std::string name = board == cluster.boards.end() ? request.board : board->name;
  const Session session = CO_TRY(explain({.reason = "No board is ready."}, cluster.api(*context)));
  context->begin_step(std::format("Letting {} take pods", name));
  const auto stored = co_await retry(context, std::chrono::seconds(10),
                                     [&] { return clear_cordon(session, name); });
  if (!stored && stored.error() == ErrorCode::not_found)
    co_return refuse({.field = "BOARD"}, "no board that runs pods has the name {}", name);
  const json::Value node = CO_TRY(stored);
  if (json::get_bool(node, "spec", "unschedulable"))
    co_return refuse("{} stays cordoned, because an admission webhook has undone the change", name);
  co_return Output{name + " is no longer cordoned, and may take pods.\n"};
}

}  // namespace tripod::operations
