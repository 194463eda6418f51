// `tripod recover`: a lost majority is rebuilt from one board.

#include <algorithm>

#include "firmware/admin/changes/profiles.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/operations/cluster/external_topology.h"
#include "firmware/operations/cluster/membership.h"
#include "firmware/operations/cluster/recovery_plan.h"
#include "firmware/operations/operations.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr Duration election_allowance = std::chrono::seconds(15);
constexpr const char* recovery_work = "recovery";

bool is_recovering(const Board& board) {
  return board.status.recovering;
}

/// Only an interruption makes it fail: a board that cannot tell gets no entry.
Task<Result<DataPositions>> read_positions(Context* context, const Cluster* cluster) {
  DataPositions positions;
  for (const Board& board : cluster->boards) {
    if (!protocol::votes(board.role) || !board.status.has(protocol::Capability::data_position))
      continue;
    // A server that is starting has its files locked for a moment.
    const auto answer = co_await retry(context, std::chrono::seconds(10), [&] {
      return call(context, board, "GET /v1/position", nullptr, std::chrono::minutes(1));
    });
    if (answer) json::read_fields(*answer, positions[board.host]);
    if (!answer && answer.error() == ErrorCode::cancelled)
      co_return std::unexpected(answer.error());
  }
  co_return positions;
}

Task<Result<Board>> set_force(Context* context, Board board, std::vector<Member> members,
                              bool force) {
  Change change = CO_TRY(co_await draft_change(context, std::move(board)));
  // A member that was removed does not list itself.
  if (const std::string& name = change.board.name;
      !std::ranges::contains(members, name, &Member::name)) {
    const node::Config config = CO_TRY(change.next.config());
    members.push_back({name, config.etcd.options.initial_advertise_peer_urls.at(0)});
  }
  CO_TRY(set_members(change.next, members, "existing"));
  if (force) CO_TRY(change.next.set("etcd.force-new-cluster", "true"));
  change.next.set_recovering(force);
  const auto boards = CO_TRY(co_await apply_changes(context, {change}));
  co_return boards[0];
}

/// The question may have been open for minutes.
Task<Result<>> check_none_came_back(Context* context, const Cluster* cluster, std::string host) {
  const Cluster later = co_await survey(context, Browse::never, {std::move(host)});
  for (const Board& board : later.boards) {
    if (!board.answers() || !protocol::votes(board.role)) continue;
    const auto before = cluster->find(board.label());
    if (!before || board.has_leader())
      co_return refuse({.remedies = {remedy::show_status()}},
                       "nothing was changed, because a board has come back");
  }
  co_return Result<>{};
}

/// Whether a server that was started without force-new-cluster has seen that.
bool has_tried_to_start(const Board& board) {
  return board.status.etcd || board.status.damage.has_open_incident() ||
         !board.status.last_end.empty();
}

Task<Result<Board>> go_on_alone(Context* context, const Cluster* cluster, RecoveryPlan recovery) {
  Board survivor = std::move(recovery.survivor);
  CO_TRY(co_await check_none_came_back(context, cluster, survivor.host));
  if (cluster->is_external()) {
    CO_TRY(co_await restart_api_servers(context, cluster));
    CO_TRY(co_await check_none_came_back(context, cluster, survivor.host));
  }
  context->begin_step(std::format("Restarting the cluster from {}", survivor.name));
  // An earlier recovery that never got that far must not go on alone later.
  for (const Board& other : cluster->boards) {
    if (is_recovering(other) && !other.status.etcd && other.host != survivor.host)
      CO_TRY(co_await set_force(context, other, recovery.members, false));
  }
  // The setting acts once, and again after a start without it.
  if (survivor.status.forced) {
    survivor = CO_TRY(co_await set_force(context, survivor, recovery.members, false));
    CO_TRY(co_await wait_until(context, survivor, "runs", has_tried_to_start));
  }
  context->begin_work(recovery_work,
                      {.description = std::format("{} goes on alone, and the recovery is not "
                                                  "finished; it cannot be undone",
                                                  survivor.name),
                       .remedies = {remedy::recover()}});
  survivor = CO_TRY(co_await set_force(context, survivor, recovery.members, true));
  co_return co_await wait_ready(context, survivor);
}

/// A board that was replaced may have come back. A blank one at the member's address goes first.
Cluster without_replaced_boards(Cluster cluster, const std::vector<Member>& members) {
  std::erase_if(cluster.boards, [&](const Board& board) {
    const auto member = std::ranges::find(members, board.name, &Member::name);
    return member != members.end() && board.address != member->address && !board.is_ready() &&
           std::ranges::contains(cluster.spares, member->address, &Board::host);
  });
  return cluster;
}

/// A board may have been replaced at another address while the survivor was off.
std::vector<Member> at_present_addresses(std::vector<Member> members, const Cluster& cluster) {
  for (Member& member : members) {
    const Result<Board> board = cluster.find_member(member);
    if (!board || !protocol::votes(board->role) || board->address.empty() ||
        is_recovering(*board) || !board->prefix_of(member.address).empty())
      continue;
    member.peer_url = rename_in(member.peer_url, {{member.address, board->address}});
    member.address = board->address;
  }
  return members;
}

Task<Result<std::vector<Member>>> find_missing(Context* context, const Cluster* cluster,
                                               std::vector<Member> members) {
  std::vector<Member> missing;
  for (const Member& member : members) {
    auto board = cluster->find_member(member);
    const bool is_member =
        std::ranges::contains(cluster->members, member.address, &Member::address);
    const bool is_damaged = board && board->status.damage.has_open_incident();
    // One that joins by itself after an interruption may get its vote at any moment.
    if (board && !board->is_ready() && !is_damaged &&
        (is_member || (board->status.joins && !board->status.etcd))) {
      board = co_await wait_until(context, *board, "has joined or given up", [](const Board& now) {
        return now.is_ready() || !now.status.last_end.empty();
      });
      if (!board && board.error() == ErrorCode::cancelled) co_return std::unexpected(board.error());
    }
    if (board && board->is_ready()) continue;
    missing.push_back(member);
    missing.back().role = role_of(*context, *cluster, member.name);
  }
  co_return missing;
}

/// `boards` take the places of `missing`.
Task<Result<Plan>> plan_rejoins(Context* context, const Cluster* cluster,
                                std::vector<Member> missing, std::vector<Board> boards) {
  Plan plan{.action = "These boards get the keys of the cluster and a copy of its data:"};
  for (std::size_t i = 0; i < missing.size(); ++i) {
    const std::string& name = missing[i].name;
    CO_TRY(co_await check_address_free(context, missing[i].address, boards));
    plan.action += std::format("\n  {}: {}", name, describe(boards[i]));
    if (!boards[i].name.empty()) {
      plan.losses.push_back(
          {.kind = LossKind::board_data,
           .subject = name,
           .board = name,
           .text = std::format("the copy of the cluster's state on {}, which is set aside", name)});
      continue;
    }
    const SoleCopies sole = sole_copies(parse_volumes(reported_volumes(*cluster)), *cluster, name);
    if (!sole.claims.empty())
      plan.action += "; the old board has the only current copy of " + join(sole.claims, ", ");
    plan.add(co_await losses_on_board(context, *cluster, name));
  }
  co_return plan;
}

/// The cluster serves, but the recovery is not finished. A script must see that as a failure.
Result<Output> leave_missing(Context& context, const std::vector<Member>& missing, Error why) {
  context.end_work(recovery_work);
  std::vector<std::string> names;
  std::ranges::transform(missing, std::back_inserter(names), &Member::name);
  ErrorDetails details = details_of(why);
  details.remedies.push_back(remedy::recover().after("when they are there"));
  why.message =
      std::format("the cluster serves again, but lacks {}: {}", join(names, ", "), why.message);
  if (!context.checkpoint.is_on_board()) return explain(std::move(details), std::move(why));
  context.warn(why.message, details);
  return Output{"The cluster serves again, with fewer boards.",
                json::Object{{"complete", false}, {"missing", json::write_fields(names)}}};
}

/// `named` must be the board from which an unfinished recovery goes on.
Result<> check_same_survivor(const Cluster& cluster, const Board& survivor,
                             const std::optional<std::string>& named) {
  if (!named || TRY(explain({.field = "SURVIVOR"}, cluster.find(*named))).host == survivor.host)
    return {};
  ErrorDetails details{
      .field = "SURVIVOR",
      .remedies = {remedy::recover().after("to finish that, and set the other data aside")}};
  if (cluster.members.size() == 1)
    details.remedies.push_back(
        remedy::shut_down(survivor.name).after("or, to go on from " + *named + ", first"));
  return refuse(std::move(details),
                "nothing was changed, because the cluster goes on from {} already", survivor.name);
}

/// The second half: the survivor serves, and the other members join it.
Command finish_recovery(Context* context, Board survivor, protocol::Recover request) {
  const JoinOptions options{.spares = {request.with}};
  context->begin_step("Looking for blank boards");
  const auto recorded = parse_members(survivor.status.initial_cluster);
  if (!request.dry_run) CO_TRY(co_await wait_for_api_server(context, survivor));
  const Cluster cluster =
      without_replaced_boards(CO_TRY(co_await find_cluster(context, Browse::always)), recorded);
  const auto members = at_present_addresses(recorded, cluster);
  const auto missing = CO_TRY(co_await find_missing(context, &cluster, members));
  Plan plan{.action = std::format("This finishes the recovery from {}.", survivor.name)};
  std::vector<Board> boards;
  if (!missing.empty()) {
    auto assigned = assign_boards(options.spares, cluster, missing);
    if (!assigned) co_return leave_missing(*context, missing, assigned.error());
    boards = std::move(*assigned);
    plan = CO_TRY(co_await plan_rejoins(context, &cluster, missing, boards));
  }
  plan.pauses.push_back(
      {.kind = PauseKind::server,
       .subject = survivor.name,
       .text = std::format("the server of {}, while it restarts", survivor.name)});
  if (members.size() < 3)
    plan.pauses.push_back({.kind = PauseKind::api, .text = "the Kubernetes API, meanwhile"});
  if (request.dry_run) {
    context->confirmed_id.clear();
    co_return dry_run_output(plan);
  }
  if (missing.empty()) context->announce(plan);
  if (!missing.empty() && !co_await context->confirm(plan)) {
    const auto declined =
        explain({.override_flag = "yes"}, {ErrorCode::cancelled, "the answer was not yes"});
    co_return leave_missing(*context, missing, declined.error());
  }
  for (std::size_t i = 0; i < missing.size(); ++i) {
    context->begin_step("Adding " + missing[i].name);
    CO_TRY(co_await rejoin(context, &cluster, missing[i], boards[i], &options));
  }
  context->begin_step("Finishing the recovery");
  survivor = CO_TRY(co_await set_force(context, survivor, members, false));
  CO_TRY(co_await wait_ready(context, survivor));
  if (cluster.is_external()) CO_TRY(co_await update_etcd_servers(context));
  co_return Output{
      std::format("recovered from {}: {} members are ready\n", survivor.name, members.size())};
}

}  // namespace

Command recover(Context* context, protocol::Recover request) {
  context->begin_step("Checking that the other boards are gone");
  const Browse browse = request.with ? Browse::always : Browse::if_missing;
  Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run, browse));
  if (!cluster.has_quorum()) {
    context->progress("no quorum; looking again in 15 s, in case an election is under way");
    CO_TRY(co_await async::sleep_for(context->world.clock, election_allowance));
    cluster = CO_TRY(co_await find_cluster(context, browse));
  }
  if (request.dry_run) context->confirmed_id.clear();
  CO_TRY(chosen_spares({request.with}, cluster));
  if (cluster.has_quorum()) {
    const auto unfinished = std::ranges::find_if(cluster.boards, is_recovering);
    if (unfinished == cluster.boards.end())
      co_return refuse({.remedies = {remedy::with_placeholder(
                                         protocol::ReplaceBoard{.board = "NAME"}, "replace it")
                                         .after("if a board is lost")}},
                       "the cluster has a quorum, and needs no recovery");
    CO_TRY(check_same_survivor(cluster, *unfinished, request.survivor));
    const Board survivor = CO_TRY(co_await wait_ready(context, *unfinished));
    co_return co_await finish_recovery(context, survivor, request);
  }
  const DataPositions positions = CO_TRY(co_await read_positions(context, &cluster));
  const RecoveryPlan recovery = CO_TRY(plan_recovery(cluster, positions, request.survivor));
  if (request.dry_run) co_return dry_run_output(recovery.plan);
  CO_TRY(co_await context->confirm(recovery.plan));
  const Board survivor = CO_TRY(co_await go_on_alone(context, &cluster, recovery));
  co_return co_await finish_recovery(context, survivor, request);
}

}  // namespace tripod::operations
