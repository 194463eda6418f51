// `tripod reboot`, `shutdown` and `board reset`, and the drain before them.

#include <algorithm>

#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/controllers/nodes/failover.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/cluster/tokens.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/steps.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

using protocol::drained_annotation;

Task<Result<json::Value>> set_cordon(Session session, std::string name, bool cordoned) {
  const std::string path = "/api/v1/nodes/" + name;
  json::Value node = CO_TRY(co_await ask(session, "GET", path, {}));
  const bool ours = json::find(node, "metadata", "annotations", drained_annotation) != nullptr;
  if (cordoned ? json::get_bool(node, "spec", "unschedulable") : !ours) co_return node;
  json::set(node, {"spec", "unschedulable"}, cordoned);
  json::erase(node, {"metadata", "annotations", drained_annotation});
  if (cordoned) json::set(node, {"metadata", "annotations", drained_annotation}, "true");
  co_return co_await ask(session, "PUT", path, std::move(node));
}

/// Fails while pods are left. `total`: the most that any attempt has found.
Task<Result<json::Value>> evict_pods(Context* context, Session session, std::string node,
                                     std::uint64_t* total) {
  const json::Value pods = CO_TRY(
      co_await ask(session, "GET", "/api/v1/pods?fieldSelector=spec.nodeName%3D" + node, {}));
  std::string left;
  std::vector<std::string> names;
  for (const json::Value& pod : json::items_of(pods, "items")) {
    if (!controllers::is_drained(pod)) continue;
    const std::string space = text_at(pod, "metadata", "namespace");
    const std::string name = text_at(pod, "metadata", "name");
    names.push_back(std::format("{}/{}", space, name));
    left += std::format("\n  {}/{}", space, name);
    if (json::find(pod, "metadata", "deletionTimestamp") != nullptr) continue;
    json::Value eviction = json::Object{{"apiVersion", "policy/v1"}, {"kind", "Eviction"}};
    json::set(eviction, {"metadata", "name"}, json::Value(name));
    const auto evicted = co_await ask(
        session, "POST", std::format("/api/v1/namespaces/{}/pods/{}/eviction", space, name),
        std::move(eviction));
    if (evicted) context->progress(std::format("{}: evicting {}/{}", node, space, name));
    if (!evicted) left += ": " + evicted.error().message;
  }
  *total = std::max<std::uint64_t>(*total, names.size());
  if (*total > 0) context->console.advance_step(*total - names.size(), *total, ProgressUnit::items);
  if (left.empty()) co_return nullptr;
  co_return refuse(
      {.reason = std::format("These pods could not be moved off {}: {}.", node, join(names, ", ")),
       .override_flag = "no-drain"},
      "{} could not be drained; --no-drain goes on without. These pods are left:{}", node, left);
}

Task<Result<json::Value>> request_power(Context* context, Board board, std::string action) {
  CO_TRY(context->checkpoint.save(
      "power " + board.label(),
      json::Object{{"run", board.status.run}, {"ready", board.is_ready()}}));
  CO_TRY(context->checkpoint.note_restart_of(board.status.run));
  auto reply = co_await call(context, board, "POST /v1/power", json::Object{{"action", action}});
  if (reply || reply.error() != ErrorCode::conflict) co_return reply;
  co_return explain(
      {.reason = board.label() + " is busy with a change or an update. Try again afterwards."},
      reply.error());
}

/// Whether this operation has restarted the board before it was resumed.
bool was_restarted(const Context& context, const Board& board) {
  const json::Value saved = context.checkpoint.recall("power " + board.label());
  return !saved.is_null() && text_at(saved, "run") != board.status.run;
}

Result<std::vector<Board>> chosen_boards(const Context& context, const Cluster& cluster,
                                         const TextList& names, bool all) {
  if (all != names.empty())
    return refuse({.field = "BOARD", .reason = "Choose either one board or all of them."},
                  "expected either a BOARD or --all");
  std::vector<Board> boards;
  for (const std::string& name : names)
    boards.push_back(TRY(explain({.field = "BOARD"}, cluster.find(name))));
  for (const Board& board : cluster.boards) {
    if (!all) break;
    if (board.answers()) boards.insert(board.leads() ? boards.end() : boards.begin(), board);
    if (!board.answers())
      context.note(board.label() + ": does not answer; left out",
                   board.label() + " does not answer, and is left out.");
  }
  for (const Board& board : boards) {
    if (!board.status.shared_machine) continue;
    return refuse(
        {.reason = std::format("{} shares its computer with other programs, so it cannot be "
                               "restarted or switched off here.",
                               board.label())},
        "{} shares its machine (`tripod supervise --shared-machine`), so it does not reboot or "
        "power off; stop and start its process instead, for example with tools/cluster",
        board.label());
  }
  return boards;
}

/// Whether the cluster keeps its quorum and its volumes while that board is off.
Task<Result<>> check_dispensable(Context* context, std::string name, Overrides overrides) {
  Cluster cluster = CO_TRY(co_await find_cluster(context));
  CO_TRY(cluster.check_spare_vote(name, overrides));
  // A single board never has a second copy.
  if (std::ranges::count(cluster.boards, BoardRole::member, &Board::role) == 1 ||
      parse_volumes(reported_volumes(cluster)).empty())
    co_return Result<>{};
  CO_TRY(co_await check_spare_copies(context, std::move(cluster), name, overrides));
  // That may have taken minutes.
  co_return (co_await survey(context, Browse::if_missing)).check_spare_vote(name, overrides);
}

Task<Result<Cluster>> cluster_to_stop(Context* context, bool dry_run) {
  if (!dry_run) co_return co_await lock_cluster(context);
  Result<Cluster> cluster = co_await find_cluster(context);
  context->confirmed_id.clear();  // the owner's folder stays as it is, too
  co_return cluster;
}

std::string drain_title(const Board& board, Drain mode) {
  return (mode == Drain::skip ? "Preparing " : "Moving applications off ") + board.label();
}

Task<Result<>> drain_and_request(Context* context, Board board, std::string action, Drain mode,
                                 Overrides overrides) {
  context->begin_step(drain_title(board, mode));
  CO_TRY(co_await renew_lock(context));
  CO_TRY(co_await check_dispensable(context, board.name, overrides));
  const Cluster before = CO_TRY(co_await find_cluster(context));
  CO_TRY(co_await drain(context, &before, board, mode));
  // The drain moves volumes, and another board may have failed during it.
  Result<> done = co_await check_dispensable(context, board.name, overrides);
  if (done) {
    context->begin_step((action == "shutdown" ? "Switching off " : "Restarting ") + board.label());
    done = (co_await request_power(context, board, action)).transform([](auto&&) {});
  }
  if (!done && board.is_ready()) std::ignore = co_await uncordon(context, board, mode);
  co_return done;
}

}  // namespace

Task<Result<>> drain(Context* context, const Cluster* cluster, Board board, Drain mode) {
  const auto session = cluster->api(*context, board.name);
  if (mode == Drain::skip || !board.is_ready() || !session) co_return Result<>{};
  auto done = co_await retry(context, context->timeout,
                             [&] { return set_cordon(*session, board.name, true); });
  if (!done && done.error() == ErrorCode::not_found) co_return Result<>{};
  context->progress(board.name + ": draining");
  std::uint64_t total = 0;
  if (done)
    done = co_await retry(context, context->timeout,
                          [&] { return evict_pods(context, *session, board.name, &total); });
  if (done) co_return Result<>{};
  std::ignore = co_await uncordon(context, board, mode);
  co_return std::unexpected(done.error());
}

Task<Result<>> uncordon(Context* context, Board board, Drain mode) {
  if (mode == Drain::skip) co_return Result<>{};
  Cluster cluster{.boards = {board}};
  if (board.is_worker()) cluster = co_await survey(context, Browse::if_missing);
  const Session session = CO_TRY(cluster.api(*context));
  const auto done = co_await retry(context, context->timeout,
                                   [&] { return set_cordon(session, board.name, false); });
  if (done || done.error() == ErrorCode::not_found) co_return Result<>{};
  co_return wrap(board.name + " stays cordoned", done.error());
}

Task<Result<>> check_copies_after_drain(Context* context, Board board, Drain mode,
                                        Overrides overrides) {
  Cluster cluster = co_await survey(context, Browse::if_missing);
  Result<> checked =
      co_await check_spare_copies(context, std::move(cluster), board.name, overrides);
  if (!checked && board.is_ready()) std::ignore = co_await uncordon(context, board, mode);
  co_return checked;
}

Task<Result<Board>> restart_board(Context* context, Board board, management::PowerAction action,
                                  Drain mode, Overrides overrides) {
  CO_TRY(co_await drain_and_request(
      context, board, std::string(json::as_string(json::write_fields(action))), mode, overrides));
  const Board back = CO_TRY(co_await wait_until(context, board, "is back", [&](const Board& now) {
    return now.answers() && now.status.run != board.status.run &&
           (now.is_ready() || !board.is_ready());
  }));
  if (back.is_ready()) CO_TRY(co_await uncordon(context, back, mode));
  co_return back;
}

Command reboot(Context* context, protocol::Reboot request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await cluster_to_stop(context, request.dry_run));
  const auto boards = CO_TRY(chosen_boards(*context, cluster, request.boards, request.all));
  std::vector<std::string> remaining;
  for (const Board& board : boards) {
    if (request.dry_run) CO_TRY(cluster.check_spare_vote(board.name, request.overrides));
    if (!was_restarted(*context, board)) remaining.push_back(board.name);
  }
  if (request.dry_run || remaining.size() == boards.size()) {
    const PauseNotice notice = co_await foresee_pauses(context, &cluster, remaining, request.drain);
    if (request.dry_run) co_return notice.as_dry_run();
    context->announce(notice.plan);
  }
  context->console.expect_steps(2 * boards.size());
  std::vector<std::string> names;
  for (const Board& board : boards) {
    if (!was_restarted(*context, board)) {
      CO_TRY(co_await restart_board(context, board, management::PowerAction::reboot, request.drain,
                                    request.overrides));
    } else if (json::get_bool(context->checkpoint.recall("power " + board.label()), "ready")) {
      const Board back = CO_TRY(co_await wait_ready(context, board));
      CO_TRY(co_await uncordon(context, back, request.drain));
    }
    names.push_back(board.label());
  }
  co_return Output{context->words("rebooted " + join(names, ", ") + "\n",
                                  std::format("Restarted {}.", join(names, ", ")))};
}

Command shutdown(Context* context, protocol::Shutdown request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await cluster_to_stop(context, request.dry_run));
  auto boards = CO_TRY(chosen_boards(
      *context, cluster, request.board ? TextList{*request.board} : TextList(), request.all));
  const auto own = std::ranges::find_if(
      boards, [&](const Board& board) { return context->checkpoint.is_own_run(board.status.run); });

  if (own != boards.end()) std::rotate(own, own + 1, boards.end());
  const bool all = request.all;
  if (!all) CO_TRY(cluster.check_spare_vote(boards[0].name, request.overrides));
  const std::string subject = all ? "all boards" : boards[0].label();
  PauseNotice notice{{.notes = {"All applications stop."}}, nullptr};
  if (!all)
    notice = co_await foresee_pauses(context, &cluster, TextList(1, boards[0].name), request.drain);
  if (request.dry_run) co_return notice.as_dry_run();
  CO_TRY(co_await context->confirm_text(
      "This powers off " + subject +
      context->words(". No command switches a board on again.",
                     ". To start a board again, unplug its power and plug it in.") +
      "\n" + notice.plan.text()));
  if (all) context->begin_step("Switching off all boards");
  for (const Board& board : boards) {
    if (all) CO_TRY(co_await request_power(context, board, "shutdown"));
    if (!all)
      CO_TRY(
          co_await drain_and_request(context, board, "shutdown", request.drain, request.overrides));
  }
  for (const Board& board : boards)
    CO_TRY(co_await wait_until(context, board, "stops answering", std::not_fn(&Board::answers)));
  co_return Output{
      context->words("shut down " + subject +
                         (all ? "\n" : "; its node stays cordoned until `kubectl uncordon`\n"),
                     std::format("Switched off {}.", subject))};
}

Command board_reset(Context* context, protocol::ResetBoard request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  const Board board = CO_TRY(explain({.field = "BOARD"}, cluster.find(request.board)));
  if (context->checkpoint.is_own_run(board.status.run))
    co_return refuse("{} cannot erase itself; use the console of another board", board.label());
  const auto others = cluster.api(*context, board.name);
  if (!others && board.is_worker() && !request.overrides.may_skip_removal())
    co_return refuse(
        {.reason = std::format("No member is ready to remove {} from the cluster.", board.name),
         .override_flag = "force"},
        "no member is ready to remove {}; --force erases it anyway", board.name);
  if (!others && !board.name.empty() && !request.overrides.may_lose_last_member()) {
    co_return refuse(
        {.reason = std::format(
             "No other board is ready, so {} may have the last copy of the cluster's data.",
             board.name),
         .override_flag = "force"},
        "no other board is ready, so {} may have the last copy of the cluster's data; "
        "--force erases it anyway",
        board.name);
  }
  CO_TRY(cluster.check_member_remains(board.name, request.overrides));
  // Of two members, the one that stays is a quorum once the other is removed.
  if (cluster.members.size() != 2) CO_TRY(cluster.check_spare_vote(board.name, request.overrides));
  // A card that was replaced has the name of its successor.
  const bool is_member = !board.name.empty() && cluster.find(board.name)->host == board.host;
  if (is_member)
    CO_TRY(co_await check_spare_copies(context, cluster, board.name, request.overrides));
  std::string claims;
  if (is_member) claims = co_await name_claims_on(context, cluster, board.name);
  CO_TRY(co_await context->confirm_text(
      std::format("This removes {} from the cluster, and erases its settings, keys and data{}.{}",
                  describe(board), board.is_card() ? ", volumes included" : "", claims)));
  if (cluster.members.size() != 2)
    CO_TRY(co_await recheck_spare_vote(context, board, request.overrides));
  context->console.expect_steps(others && is_member ? 3 : 2);
  context->begin_step(drain_title(board, request.drain));
  CO_TRY(co_await drain(context, &cluster, board, request.drain));
  if (others && is_member) {
    CO_TRY(co_await check_copies_after_drain(context, board, request.drain, request.overrides));
    context->begin_step(std::format("Removing {} from the cluster", board.name));
    const auto removed = co_await retry(context, std::chrono::seconds(20),
                                        [&] { return remove_member(*others, board.name); });
    if (!removed && removed.error() != ErrorCode::not_found &&
        !request.overrides.may_skip_removal())
      co_return std::unexpected(removed.error());
    if (removed) CO_TRY(co_await wait_until_worker_stops(context, board));
    if (const auto gone = co_await remove_node(*others, board.name); !gone)
      context->note(gone.error().message, board.name + " is still listed as a node. Remove it.");
  }
  context->begin_step("Erasing " + board.label());
  CO_TRY(co_await request_power(context, board, "reset"));
  CO_TRY(co_await wait_until(context, board, "has left",
                             [](const Board& now) { return now.name.empty(); }));
  co_return Output{board.label() +
                   context->words(" is reset; `tripod discover` will list it without a name\n",
                                  " is erased, and can be added again as a blank board.")};
}

}  // namespace tripod::operations
