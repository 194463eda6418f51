// `tripod reboot`, `shutdown` and `board reset`.

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/cluster/drain.h"
#include "firmware/operations/cluster/external_topology.h"
#include "firmware/operations/cluster/membership.h"
#include "firmware/operations/cluster/power_plan.h"
#include "firmware/operations/cluster/tokens.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

using management::PowerAction;

/// After an interruption, every board seems to be off, and every removal to have failed.
Task<Result<>> check_not_interrupted() {
  if ((co_await async::current_scope()).cancelled())
    co_return fail(ErrorCode::cancelled, "interrupted");
  co_return Result<>{};
}

Task<Result<>> request_power(Context* context, Board board, PowerAction action) {
  CO_TRY(co_await check_not_interrupted());
  CO_TRY(context->checkpoint.save(
      "power " + board.label(),
      json::Object{{"run", board.status.run}, {"ready", board.is_ready()}}));
  CO_TRY(context->checkpoint.note_restart_of(board.status.run));
  CO_TRY(co_await call(context, board, "POST /v1/power",
                       json::Object{{"action", json::write_fields(action)}}));
  co_return Result<>{};
}

/// Without an answer, the board may act all the same.
bool is_refused(const Result<>& requested) {
  using enum ErrorCode;
  return !requested &&
         !std::ranges::contains(std::array{cancelled, timeout, closed}, requested.error().code);
}

/// `work` is what the owner is told if the operation ends early, unless the board has refused.
Task<Result<>> request_lasting(Context* context, Board board, PowerAction action,
                               PendingWork work) {
  CO_TRY(co_await check_not_interrupted());
  const auto before = context->pending_work;
  context->begin_work("power " + board.label(), std::move(work));
  const Result<> requested = co_await request_power(context, board, action);
  if (is_refused(requested)) context->pending_work = before;
  co_return requested;
}

/// Whether this operation has restarted the board before it was resumed.
bool was_restarted(const Context& context, const Board& board) {
  const json::Value saved = context.checkpoint.recall("power " + board.label());
  return !saved.is_null() && text_at(saved, "run") != board.status.run;
}

/// A single board never has a second copy.
bool can_have_spare_copies(const Cluster& cluster) {
  return std::ranges::count(cluster.boards, BoardRole::member, &Board::role) != 1 &&
         !parse_volumes(reported_volumes(cluster)).empty();
}

/// Whether the cluster keeps its quorum and its volumes while that board is off.
Task<Result<>> check_dispensable(Context* context, std::string name, Overrides overrides) {
  Cluster cluster = CO_TRY(co_await find_cluster(context));
  CO_TRY(cluster.check_spare_vote(name, overrides));
  if (!can_have_spare_copies(cluster)) co_return Result<>{};
  CO_TRY(co_await check_spare_copies(context, std::move(cluster), name, overrides));
  // That may have taken minutes.
  co_return (co_await survey(context, Browse::if_missing)).check_spare_vote(name, overrides);
}

/// Checks the volumes of each board, and adds the applications that pause to `plan`.
Task<Result<PauseNotice>> complete_power_plan(Context* context, const Cluster* cluster, Plan plan,
                                              std::vector<Board> boards, Drain mode,
                                              Overrides overrides) {
  std::vector<std::string> names;
  for (const Board& board : boards) {
    if (can_have_spare_copies(*cluster))
      CO_TRY(co_await check_spare_copies(context, *cluster, board.name, overrides));
    names.push_back(board.name);
  }
  PauseNotice notice = co_await foresee_pauses(context, cluster, std::move(names), mode);
  plan.add(notice.plan);
  notice.plan = std::move(plan);
  co_return notice;
}

void warn_of_absent_boards(const Context& context, const Cluster& cluster) {
  for (const Board& board : cluster.boards) {
    if (!board.answers()) context.warn(board.label() + " does not answer, and is left out");
  }
}

std::string drain_title(const Board& board, Drain mode) {
  return (mode == Drain::skip ? "Preparing " : "Moving applications off ") + board.label();
}

/// Returns Status::run of the board from just before the request. It may have restarted since the
/// operation began.
Task<Result<std::string>> drain_and_request(Context* context, Board board, PowerAction action,
                                            Drain mode, Overrides overrides) {
  context->begin_step(drain_title(board, mode));
  CO_TRY(co_await renew_lock(context));
  CO_TRY(co_await check_dispensable(context, board.name, overrides));
  const Cluster before = CO_TRY(co_await find_cluster(context));
  CO_TRY(co_await drain(context, &before, board, mode));
  // The drain moves volumes, and another board may have failed during it.
  CO_TRY(co_await check_dispensable(context, board.name, overrides));
  context->begin_step((action == PowerAction::shutdown ? "Switching off " : "Restarting ") +
                      board.label());
  const Board now = co_await inspect(context, board.host);
  const auto before_request = context->pending_work;
  keep_cordon(*context, board.name);
  const Result<> requested = co_await request_power(context, board, action);
  if (is_refused(requested)) context->pending_work = before_request;
  CO_TRY(requested);
  co_return now.answers() ? now.status.run : board.status.run;
}

/// Fails if the cluster has changed so much that the reset would lose more than `plan` says.
/// Returns the cluster as it is now.
Task<Result<Cluster>> recheck_reset(Context* context, Board board, Plan plan, Overrides overrides) {
  Cluster now = co_await survey(context, Browse::if_missing);
  const Plan current = CO_TRY(plan_reset(now, board, overrides));
  if (plan.loses(LossKind::cluster_state) || !current.loses(LossKind::cluster_state)) co_return now;
  co_return refuse({.remedies = {remedy::show_status()}},
                   "{} was not erased: another board has failed meanwhile, so it may have the "
                   "newest copy of the cluster's data",
                   board.name);
}

/// Drains the board, and removes its member and its Node by the API of `others`.
Task<Result<>> remove_before_reset(Context* context, const Cluster* cluster, Board board, Plan plan,
                                   const protocol::ResetBoard* request) {
  const Session others = CO_TRY(cluster->api(*context, board.name));
  context->begin_step(drain_title(board, request->drain));
  CO_TRY(co_await drain(context, cluster, board, request->drain));
  CO_TRY(co_await check_copies_after_drain(context, board.name, request->overrides));
  // Another board may have failed during the drain.
  CO_TRY(co_await recheck_reset(context, board, plan, request->overrides));
  context->begin_step(std::format("Removing {} from the cluster", board.name));
  context->begin_work("power " + board.label(),
                      {board.name + " may have left the cluster, but is not erased",
                       {},
                       {remedy::reset_board(board.name)}});
  const auto removed = co_await retry(context, std::chrono::seconds(20),
                                      [&] { return remove_member(others, board.name); });
  if (!removed && removed.error() != ErrorCode::not_found) {
    if (!request->overrides.may_skip_removal()) co_return std::unexpected(removed.error());
    CO_TRY(co_await recheck_reset(context, board, plan, request->overrides));
  }
  if (removed && board.is_worker()) CO_TRY(co_await wait_until_removed_stops(context, board));
  const auto deleted = co_await remove_node(others, board.name);
  CO_TRY(co_await check_not_interrupted());
  if (!deleted) context->warn(deleted.error().message, details_of(deleted.error()));
  forget_cordon(*context, board.name);
  co_return Result<>{};
}

}  // namespace

Task<Result<>> check_copies_after_drain(Context* context, std::string board, Overrides overrides) {
  Cluster cluster = co_await survey(context, Browse::if_missing);
  co_return co_await check_spare_copies(context, std::move(cluster), board, overrides);
}

Task<Result<Board>> restart_board(Context* context, Board board, PowerAction action, Drain mode,
                                  Overrides overrides) {
  const std::string run =
      CO_TRY(co_await drain_and_request(context, board, action, mode, overrides));
  const Board back = CO_TRY(co_await wait_until(context, board, "is back", [&](const Board& now) {
    return now.answers() && now.status.run != run && (now.is_ready() || !board.is_ready());
  }));
  if (back.is_ready()) CO_TRY(co_await uncordon(context, back, mode));
  co_return back;
}

Command reboot(Context* context, protocol::Reboot request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  const auto boards = CO_TRY(choose_boards_to_stop(cluster, request.boards, request.all));
  if (request.all) warn_of_absent_boards(*context, cluster);
  const auto is_done = [&](const Board& board) { return was_restarted(*context, board); };
  if (request.dry_run || std::ranges::none_of(boards, is_done)) {
    const Plan plan = CO_TRY(plan_reboot(cluster, boards, request.overrides));
    const PauseNotice notice = CO_TRY(co_await complete_power_plan(
        context, &cluster, plan, boards, request.drain, request.overrides));
    if (request.dry_run) co_return notice.as_dry_run();
    CO_TRY(co_await announce_pauses(context, notice));
  }
  context->console.expect_steps(2 * boards.size());
  std::vector<std::string> names;
  for (const Board& board : boards) {
    if (!is_done(board)) {
      CO_TRY(co_await restart_board(context, board, PowerAction::reboot, request.drain,
                                    request.overrides));
    } else if (json::get_bool(context->checkpoint.recall("power " + board.label()), "ready")) {
      const Board back = CO_TRY(co_await wait_ready(context, board));
      CO_TRY(co_await uncordon(context, back, request.drain));
    }
    names.push_back(board.label());
  }
  co_return Output{"rebooted " + join(names, ", ") + "\n"};
}

Command shutdown(Context* context, protocol::Shutdown request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  const TextList named = request.board ? TextList{*request.board} : TextList();
  auto boards = CO_TRY(choose_boards_to_stop(cluster, named, request.all));
  std::ranges::stable_partition(boards, [&](const Board& board) {
    return !context->checkpoint.is_own_run(board.status.run);
  });
  PauseNotice notice;
  if (request.all) {
    warn_of_absent_boards(*context, cluster);
    notice.plan = plan_shutdown_of_all(boards);
    notice.plan.add(plan_container_file_losses(co_await read_pod_files(context, &cluster)));
  } else {
    const Plan plan = CO_TRY(plan_shutdown(cluster, boards[0], request.overrides));
    notice = CO_TRY(co_await complete_power_plan(context, &cluster, plan, boards, request.drain,
                                                 request.overrides));
  }
  if (request.dry_run) co_return notice.as_dry_run();
  CO_TRY(co_await context->confirm(notice.plan));
  if (request.all) {
    context->begin_step("Switching off all boards");
    for (const Board& board : boards) {
      CO_TRY(co_await request_lasting(
          context, board, PowerAction::shutdown,
          {board.label() +
           " was told to power off; to start it, unplug its power and plug it in"}));
    }
  } else {
    CO_TRY(co_await drain_and_request(context, boards[0], PowerAction::shutdown, request.drain,
                                      request.overrides));
  }
  for (const Board& board : boards)
    CO_TRY(co_await wait_until(context, board, "stops answering", std::not_fn(&Board::answers)));
  CO_TRY(co_await check_not_interrupted());
  if (request.all) co_return Output{"shut down all boards\n"};
  const std::string& name = boards[0].label();
  if (request.drain == Drain::skip) co_return Output{std::format("shut down {}\n", name)};
  co_return Output{.text = std::format("shut down {}; its node stays cordoned\n", name),
                   .remedies = {remedy::uncordon(name).after("once it is back")}};
}

Command board_reset(Context* context, protocol::ResetBoard request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  const Board board = CO_TRY(explain({.field = "BOARD"}, cluster.find(request.board)));
  if (context->checkpoint.is_own_run(board.status.run))
    co_return refuse("{} cannot erase itself; use the console of another board", board.label());
  Plan plan = CO_TRY(plan_reset(cluster, board, request.overrides));
  const bool is_member = holds_its_name(cluster, board);
  if (is_member) {
    CO_TRY(co_await check_spare_copies(context, cluster, board.name, request.overrides));
    plan.add(co_await losses_on_board(context, cluster, board.name));
  }
  if (request.dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  // Another board may have failed during the question.
  const Cluster now = CO_TRY(co_await recheck_reset(context, board, plan, request.overrides));
  const bool can_remove = is_member && now.ready_board(board.name) != nullptr;
  context->console.expect_steps(can_remove ? 3 : 1);
  if (can_remove) CO_TRY(co_await remove_before_reset(context, &now, board, plan, &request));
  context->begin_step("Erasing " + board.label());
  CO_TRY(
      co_await request_lasting(context, board, PowerAction::reset,
                               {board.label() + " was told to erase itself, which cannot be undone",
                                {},
                                {remedy::discover()}}));
  // A blank card asks for another address. Any other machine stays where it is.
  CO_TRY(co_await wait_until(context, board, "has left", [&](const Board& seen) {
    return seen.name.empty() && (seen.answers() || board.is_card());
  }));
  CO_TRY(co_await check_not_interrupted());
  if (board.role == BoardRole::etcd) CO_TRY(co_await update_etcd_servers(context));
  co_return Output{board.label() + " is reset, and can be added again as a blank board\n"};
}

}  // namespace tripod::operations
