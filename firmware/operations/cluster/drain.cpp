// The drain of a board, its end, and `tripod board uncordon`.

#include "firmware/operations/cluster/drain.h"

#include <algorithm>

#include "firmware/controllers/nodes/failover.h"
#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

using protocol::drained_annotation;

constexpr std::chrono::seconds cordon_undo_timeout{10};

std::string cordon_key(const std::string& board) {
  return "cordon " + board;
}

Result<> cordon_node(json::Value& node) {
  if (json::get_bool(node, "spec", "unschedulable")) return {};
  json::set(node, {"spec", "unschedulable"}, true);
  json::set(node, {"metadata", "annotations", drained_annotation}, "true");
  return {};
}

Result<> uncordon_node(json::Value& node) {
  json::erase(node, {"spec", "unschedulable"});
  json::erase(node, {"metadata", "annotations", drained_annotation});
  return {};
}

Result<> uncordon_drained_node(json::Value& node) {
  if (json::find(node, "metadata", "annotations", drained_annotation) == nullptr) return {};
  return uncordon_node(node);
}

/// Returns the Node as the server has stored it.
Task<Result<json::Value>> edit_node(Context* context, Session session, std::string name,
                                    ObjectEdit edit, Duration timeout) {
  co_return co_await retry(context, timeout, [&] {
    return modify_object(session.client(), resources::nodes, "", name, edit);
  });
}

Task<Result<>> undo_cordon(Context* context, Session session, std::string name, Duration timeout) {
  const auto stored = co_await edit_node(context, session, name, uncordon_drained_node, timeout);
  if (stored || stored.error() == ErrorCode::not_found) co_return Result<>{};
  co_return std::unexpected(stored.error());
}

/// Fails while pods are left. `total`: the most that any attempt has found.
Task<Result<>> evict_pods(Context* context, kube::Client client, std::string node,
                          std::uint64_t* total) {
  kube::ListOptions on_node;
  on_node.field_selector = "spec.nodeName=" + node;
  const json::Array pods = CO_TRY(co_await list_objects(client, resources::pods, "", on_node));
  std::string left;
  std::uint64_t count = 0;
  for (const json::Value& pod : pods) {
    if (!controllers::is_drained(pod)) continue;
    const std::string space = text_at(pod, "metadata", "namespace");
    const std::string name = text_at(pod, "metadata", "name");
    ++count;
    left += std::format("\n  {}/{}", space, name);
    if (json::find(pod, "metadata", "deletionTimestamp") != nullptr) continue;
    json::Value eviction = json::Object{{"apiVersion", "policy/v1"}, {"kind", "Eviction"}};
    json::set(eviction, {"metadata", "name"}, json::Value(name));
    const auto evicted = co_await client.create_subresource(resources::pods, space, name,
                                                            "eviction", std::move(eviction));
    if (evicted) context->progress(std::format("{}: evicting {}/{}", node, space, name));
    if (!evicted) left += ": " + evicted.error().message;
  }
  *total = std::max(*total, count);
  if (*total > 0) context->console.advance_step(*total - count, *total, ProgressUnit::items);
  if (count == 0) co_return Result<>{};
  co_return refuse({.override_flag = "no-drain"}, "{} could not be drained. These pods are left:{}",
                   node, left);
}

}  // namespace

void keep_cordon(Context& context, const std::string& board) {
  for (auto& [key, work] : context.pending_work) {
    if (key == cordon_key(board)) work.stop = nullptr;
  }
}

void forget_cordon(Context& context, const std::string& board) {
  context.end_work(cordon_key(board));
}

Task<Result<>> drain(Context* context, const Cluster* cluster, Board board, Drain mode) {
  const auto session = cluster->api(*context, board.name);
  if (mode == Drain::skip || !board.is_ready() || !session || board.role == BoardRole::etcd)
    co_return Result<>{};
  const std::string& name = board.name;
  const auto undo = [context, session, name] {
    return undo_cordon(context, *session, name, cordon_undo_timeout);
  };
  context->begin_work(cordon_key(name), {name + " stays cordoned", undo, {remedy::uncordon(name)}});
  const auto node = co_await edit_node(context, *session, name, cordon_node, context->timeout);
  if (!node && node.error() == ErrorCode::not_found) {
    forget_cordon(*context, name);
    co_return Result<>{};
  }
  CO_TRY(node);
  context->progress(name + ": draining");
  std::uint64_t total = 0;
  co_return co_await retry(context, context->timeout,
                           [&] { return evict_pods(context, session->client(), name, &total); });
}

Task<Result<>> uncordon(Context* context, Board board, Drain mode) {
  if (mode == Drain::skip || board.role == BoardRole::etcd) co_return Result<>{};
  Cluster cluster{.boards = {board}};
  if (board.is_worker()) cluster = co_await survey(context, Browse::if_missing);
  const Session session = CO_TRY(cluster.api(*context));
  const Result<> done = co_await undo_cordon(context, session, board.name, context->timeout);
  if (!done) co_return wrap("uncordoning " + board.name, done.error());
  forget_cordon(*context, board.name);
  co_return done;
}

/// Unlike the end of a reboot, it does not ask who has cordoned the Node.
Command board_uncordon(Context* context, protocol::UncordonBoard request) {
  if (request.board.empty()) co_return refuse({.field = "BOARD"}, "expected the name of a board");
  // A reboot that is under way needs its cordon.
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  // A Node that has joined by kubeadm is no board.
  const auto board = std::ranges::find(cluster.boards, request.board, &Board::address);
  const std::string name = board == cluster.boards.end() ? request.board : board->name;
  const Session session = CO_TRY(cluster.api(*context));
  context->begin_step(std::format("Letting {} take pods", name));
  const auto stored =
      co_await edit_node(context, session, name, uncordon_node, cordon_undo_timeout);
  if (!stored && stored.error() == ErrorCode::not_found)
    co_return refuse({.field = "BOARD"}, "no board that runs pods has the name {}", name);
  const json::Value node = CO_TRY(stored);
  if (json::get_bool(node, "spec", "unschedulable"))
    co_return refuse("{} stays cordoned, because an admission webhook has undone the change", name);
  co_return Output{name + " is no longer cordoned, and may take pods.\n"};
}

}  // namespace tripod::operations
