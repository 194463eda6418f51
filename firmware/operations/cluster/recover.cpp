// `tripod recover`: a lost majority is rebuilt from one board.

#include <algorithm>

#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/operations/cluster/membership.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

bool is_recovering(const Board& board) {
  return board.status.recovering;
}

Result<Board> choose_survivor(const std::optional<std::string>& name, const Cluster& cluster) {
  if (name) return explain({.field = "SURVIVOR"}, cluster.find(*name));
  std::vector<Board> running;
  std::string list;
  for (const Board& board : cluster.boards) {
    if (!board.status.etcd) continue;
    running.push_back(board);
    list += std::format("\n  {}: {} log entries applied", board.name, board.member().applied_index);
  }
  if (running.size() == 1) return running[0];
  if (running.empty())
    return refuse(
        {.reason = "No board has a working copy of the cluster's database. Rewrite the cards, "
                   "and restore a backup."},
        "no board has an etcd member that runs; see `tripod status`, or use `tripod restore`");
  return refuse({.field = "SURVIVOR",
                 .reason = "Several boards still run. Choose the one whose data to keep; the "
                           "highest number is the newest:" +
                           list},
                "several members run; name the one whose data to keep:{}", list);
}

Task<Result<Board>> set_force(Context* context, Board survivor, std::vector<Member> members,
                              bool force) {
  Change change = CO_TRY(co_await draft_change(context, std::move(survivor)));
  CO_TRY(set_members(change.next, members, "existing"));
  if (force) CO_TRY(change.next.set("etcd.force-new-cluster", "true"));
  change.next.set_recovering(force);
  const auto boards = CO_TRY(co_await apply_changes(context, {change}));
  co_return boards[0];
}

/// While force-new-cluster stays in the survivor's settings, their initial-cluster says whom the
/// recovery has yet to bring back.
Task<Result<Board>> go_on_alone(Context* context, const Cluster* cluster,
                                std::optional<std::string> name) {
  Board survivor = CO_TRY(choose_survivor(name, *cluster));
  if (!survivor.status.etcd)
    co_return refuse({.field = "SURVIVOR",
                      .reason = "That board has no working copy of the cluster's database."},
                     "the etcd member of {} does not run; see `tripod status`", survivor.label());
  std::vector<Member> members = cluster->members;
  std::erase_if(members, [](const Member& each) { return each.learner && !each.started; });
  if (is_recovering(survivor)) members = parse_members(survivor.status.initial_cluster);
  CO_TRY(co_await context->confirm_text(std::format(
      "{} goes on alone, with the data that it has. Writes that reached only the other boards are "
      "lost.\nMake sure that those are dead or switched off, and not just cut off from it.",
      survivor.name)));
  // The question may have been open for minutes.
  const Cluster later = co_await survey(context, Browse::never, {survivor.host});
  for (const Board& board : later.boards) {
    const auto before = cluster->find(board.label());
    if (board.answers() && !board.is_worker() && (!before || board.has_leader()))
      co_return refuse({.reason = "Nothing was changed, because a board has come back."},
                       "nothing was changed, because a board has come back; see `tripod status`");
  }
  context->begin_step(std::format("Restarting the cluster from {}", survivor.name));
  // The setting acts once, and again after a start without it.
  if (survivor.status.forced) {
    survivor = CO_TRY(co_await set_force(context, survivor, members, false));
    CO_TRY(co_await wait_until(context, survivor, "runs",
                               [](const Board& now) { return now.status.etcd.has_value(); }));
  }
  survivor = CO_TRY(co_await set_force(context, survivor, members, true));
  co_return co_await wait_ready(context, survivor);
}

/// The cluster serves, but the recovery is not finished. A script must see that as a failure.
Result<std::vector<Member>> leave_missing(const Context& context, std::vector<Member> missing,
                                          Error for_command) {
  if (!context.console.is_page()) return std::unexpected(std::move(for_command));
  context.progress(for_command.message);
  return missing;
}

Output report_missing(const Context& context, const std::vector<Member>& missing) {
  std::vector<std::string> names;
  std::ranges::transform(missing, std::back_inserter(names), &Member::name);
  context.warn(
      std::format("The cluster still lacks {}. Start one blank board for each, and recover again "
                  "to add them. If more are blank, choose among them.",
                  join(names, ", ")));
  return {"The cluster serves again, with fewer boards.",
          json::Object{{"complete", false}, {"missing", json::write_fields(names)}}};
}

/// Returns the members that are still missing.
Task<Result<std::vector<Member>>> bring_back(Context* context, std::vector<Member> members,
                                             JoinOptions options) {
  context->begin_step("Looking for blank boards");
  const Cluster cluster = CO_TRY(co_await find_cluster(context, Browse::always));
  std::vector<Member> missing;
  for (const Member& member : members) {
    auto board = cluster.find(member.name);
    const bool is_member = std::ranges::contains(cluster.members, member.address, &Member::address);
    // One that joins by itself after an interruption may get its vote at any moment.
    if (board && !board->is_ready() && (is_member || board->status.joins)) {
      board = CO_TRY(co_await wait_until(
          context, *board, "has joined or given up",
          [](const Board& now) { return now.is_ready() || !now.status.last_end.empty(); }));
    }
    if (board && board->is_ready()) continue;
    missing.push_back(member);
    missing.back().role = role_of(*context, cluster, member.name);
  }
  if (missing.empty()) co_return missing;
  const auto boards = assign_boards(options.spares, cluster, missing);
  if (!boards) {
    co_return leave_missing(
        *context, missing,
        {ErrorCode::invalid,
         "the cluster serves again, but lacks boards; run `tripod recover` again when "
         "they are there: " +
             boards.error().message});
  }
  std::string plan = "These boards get the keys of the cluster and a copy of its data:";
  for (std::size_t i = 0; i < missing.size(); ++i) {
    CO_TRY(co_await check_address_free(context, missing[i].address, *boards));
    plan += std::format("\n  {}: {}", missing[i].name, describe((*boards)[i]));
    const SoleCopies sole =
        sole_copies(parse_volumes(reported_volumes(cluster)), cluster, missing[i].name);
    if (!(*boards)[i].name.empty()) continue;
    if (!sole.claims.empty())
      plan += "; the old board has the only current copy of " + join(sole.claims, ", ");
    plan += co_await name_claims_on(context, cluster, missing[i].name);
  }
  if (!co_await context->confirm_text(plan)) {
    co_return leave_missing(
        *context, missing,
        {ErrorCode::cancelled,
         "the cluster serves again, but lacks these boards; run `tripod recover` again "
         "to add them"});
  }
  for (std::size_t i = 0; i < missing.size(); ++i) {
    context->begin_step("Adding " + missing[i].name);
    CO_TRY(co_await rejoin(context, &cluster, missing[i], (*boards)[i], &options));
  }
  co_return std::vector<Member>();
}

}  // namespace

Command recover(Context* context, protocol::Recover request) {
  context->begin_step("Checking that the other boards are gone");
  Cluster cluster = CO_TRY(co_await lock_cluster(context));
  if (!cluster.has_quorum()) {
    context->progress("no quorum; looking again in 15 s, in case an election is under way");
    for (int second = 0; second < 15; ++second) CO_TRY(co_await context->pause());
    cluster = CO_TRY(co_await find_cluster(context));
  }
  const auto unfinished = std::ranges::find_if(cluster.boards, is_recovering);
  if (cluster.has_quorum() && unfinished == cluster.boards.end())
    co_return refuse(
        {.reason = "The cluster works, and needs no recovery. If a board is lost, replace it."},
        "the cluster has a quorum; `tripod board replace NAME` replaces a lost board");
  auto first_step = cluster.has_quorum() ? wait_ready(context, *unfinished)
                                         : go_on_alone(context, &cluster, request.survivor);
  Board survivor = CO_TRY(co_await std::move(first_step));
  const auto members = parse_members(survivor.status.initial_cluster);
  const auto missing = CO_TRY(co_await bring_back(context, members, {.spares = {request.with}}));
  if (!missing.empty()) co_return report_missing(*context, missing);
  context->begin_step("Finishing the recovery");
  survivor = CO_TRY(co_await set_force(context, survivor, members, false));
  CO_TRY(co_await wait_ready(context, survivor));
  co_return Output{
      std::format("recovered from {}: {} members are ready\n", survivor.name, members.size())};
}

}  // namespace tripod::operations
