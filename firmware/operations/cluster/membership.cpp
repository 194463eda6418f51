// `tripod board add`, `remove` and `replace`.

#include "firmware/operations/cluster/membership.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/restore/restore_folders.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/etcd/api/errors.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/cluster/drain.h"
#include "firmware/operations/cluster/external_topology.h"
#include "firmware/operations/cluster/membership_plan.h"
#include "firmware/operations/cluster/tokens.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

/// A board that has settings keeps them. A blank one gets those of another voter.
Task<Result<Profile>> profile_for(Context* context, const Cluster* cluster, Member member,
                                  Board target) {
  if (!target.name.empty()) {
    Profile own = CO_TRY(co_await fetch_profile(context, target));
    if (own.config()) co_return own;
  }
  const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
  Board model = *cluster->ready_board(member.name);
  for (const Board& board : cluster->boards) {
    const bool suits = board.is_ready() && protocol::votes(board.role) && board.name != member.name;
    if (suits && !protocol::votes(model.role)) model = board;
  }
  Profile other = CO_TRY(co_await fetch_profile(context, model));
  const node::Config config = CO_TRY(other.config());
  if (!config.has(node::Role::etcd)) co_return refuse("no other board with etcd is ready");
  member.peer_url = rename_in(config.etcd.options.initial_advertise_peer_urls[0],
                              {{model.address, member.address}});
  co_return derive_profile(*context, std::move(other), member, authorities);
}

/// All that may be refused before the old member is removed.
Task<Result<Change>> prepare_rejoin(Context* context, const Cluster* cluster, Board target,
                                    Profile profile, const JoinOptions* options) {
  Change change = CO_TRY(
      co_await prepare_board(context, target, std::move(profile), "wipe", options->settings));
  if (target.name.empty())
    CO_TRY(co_await set_folders_aside_before_joining(context, *cluster, change.board));
  CO_TRY(co_await drain(context, cluster, target, options->drain));
  if (target.is_ready())
    CO_TRY(co_await check_copies_after_drain(context, target.name, options->overrides));
  CO_TRY(record_board(*context, change.next));
  co_return change;
}

}  // namespace

Task<Result<>> wait_until_removed_stops(Context* context, Board board) {
  if (!board.is_ready()) co_return Result<>{};
  CO_TRY(co_await wait_until(context, std::move(board), "stops", std::not_fn(&Board::is_ready)));
  co_return Result<>{};
}

Task<Result<>> rejoin(Context* context, const Cluster* cluster, Member member, Board target,
                      const JoinOptions* options) {
  const Session session = CO_TRY(cluster->api(*context, member.name));
  const Board model = *cluster->ready_board(member.name);
  Profile profile = CO_TRY(co_await profile_for(context, cluster, member, target));
  const std::string pin = CO_TRY(pin_for_joining(session, target, profile));
  const JoinLines lines =
      CO_TRY(co_await create_join_token(context, session, "for " + member.name, pin));
  const std::string work = "join " + member.name;
  context->begin_work(work, {std::format("the token for {} stays valid for a day", member.name),
                             [session, lines] { return remove_join_token(session, lines); }});
  for (const char* name :
       {"etcd.initial-cluster", "etcd.initial-cluster-state", "etcd.force-new-cluster"})
    CO_TRY(profile.set(name, std::nullopt));
  CO_TRY(profile.set("node.join", node::url_of({true, model.address, session.server.port})));
  CO_TRY(profile.set("node.join-token", lines.token));
  CO_TRY(profile.set("node.join-ca-hash", lines.ca_hash));
  const Change change =
      CO_TRY(co_await prepare_rejoin(context, cluster, target, std::move(profile), options));
  context->begin_work("member " + member.name, unfinished_joining(member));
  const auto removed = co_await retry(context, context->timeout,
                                      [&] { return remove_member(session, member.name); });
  if (!removed && removed.error() != ErrorCode::not_found)
    co_return std::unexpected(removed.error());
  // The board may get its settings from here on, and then needs the token.
  context->end_work(work);
  keep_cordon(*context, member.name);
  const auto started = CO_TRY(co_await apply_changes(context, {change}));
  const Board joined = CO_TRY(co_await wait_ready(context, started[0]));
  context->end_work("member " + member.name);
  std::ignore = co_await remove_join_token(session, lines);  // else it expires in a day
  co_return co_await uncordon(context, joined, options->drain);
}

namespace {

/// What rejoin() and add_workers() refuse before they claim the board.
Task<Result<>> check_join_settings(Context* context, const Cluster* cluster, Member member,
                                   Board target, TextList settings) {
  if (member.role == BoardRole::apiserver) {
    Profile profile = CO_TRY(co_await profile_for_api_server(context, cluster, member, target));
    co_return assign_all(*context, profile, settings);
  }
  const Board model = *cluster->ready_board(member.name);
  if (member.role == BoardRole::worker) {
    const Profile profile = CO_TRY(co_await fetch_profile(context, model));
    const node::Config config = CO_TRY(profile.config());
    co_return check_worker_address(config, member.address);
  }
  const Session session = CO_TRY(api_of(*context, model));
  Profile profile = CO_TRY(co_await profile_for(context, cluster, member, target));
  CO_TRY(pin_for_joining(session, target, profile));
  co_return assign_all(*context, profile, settings);
}

/// Checks, asks, and lets a board take that name and role.
Command join_board(Context* context, const Cluster* cluster, Member member, bool is_new,
                   JoinOptions options, bool dry_run) {
  JoinPlan planned = CO_TRY(plan_join(*cluster, member, is_new, options));
  const Board& target = planned.target;
  CO_TRY(co_await check_address_free(context, member.address, {target}));
  CO_TRY(co_await check_join_settings(context, cluster, member, target, options.settings));
  // A board that only lacks etcd data keeps its copies, and needs this command to serve them again.
  if (target.name.empty() || target.is_ready())
    CO_TRY(co_await check_spare_copies(context, *cluster, member.name, options.overrides));
  if (target.name.empty() && !is_new)
    planned.plan.add(co_await losses_on_board(context, *cluster, member.name));
  if (target.is_ready() && member.role != BoardRole::worker)
    planned.plan.add(
        (co_await foresee_pauses(context, cluster, TextList(1, member.name), options.drain)).plan);
  if (dry_run) co_return dry_run_output(planned.plan);
  CO_TRY(co_await context->confirm(planned.plan));
  if (protocol::votes(member.role))
    CO_TRY(co_await recheck_spare_vote(context, target, options.overrides));
  context->console.expect_steps(1);
  context->begin_step(std::format("Joining {} to the cluster", member.name));
  auto joining =
      member.role == BoardRole::worker
          ? add_workers(context, cluster, {{member, target}}, options.settings, options.drain)
      : member.role == BoardRole::apiserver
          ? add_api_server(context, cluster, member, target, &options)
          : rejoin(context, cluster, member, target, &options);
  CO_TRY(co_await std::move(joining));
  if (member.role == BoardRole::etcd) CO_TRY(co_await update_etcd_servers(context));
  const std::string_view role = name_of_role(member.role);
  const std::string message =
      std::format("{} is {} and ready", member.name, describe_role(member.role));
  co_return Output{message + "\n", json::Object{{"message", message},
                                                {"name", member.name},
                                                {"address", member.address},
                                                {"role", role}}};
}

/// It has no boards if they lack the management API, or if the kubeconfig has only a token.
Task<Result<Cluster>> cluster_for_removal(Context* context, bool dry_run) {
  if (context->options.boards) co_return co_await find_or_lock_cluster(context, dry_run);
  CO_TRY(co_await open_server(context));
  if (!dry_run) co_return co_await lock_if_managed(context);
  Result<Cluster> cluster = Cluster();
  if (!context->admin.client_certificate_data.empty())
    cluster = co_await survey_without_doubt(context, Browse::never);
  context->confirmed_id.clear();
  co_return cluster;
}

Result<Session> session_for_removal(const Context& context, const Cluster& cluster,
                                    const std::string& name) {
  // The kubeconfig's server may be the removed board, which can stop before it has answered.
  const auto running = cluster.find(name);
  const bool use_other = running && !running->is_worker() && cluster.ready_board(name) != nullptr;
  return context.options.boards || use_other ? cluster.api(context, name) : context.server();
}

/// A Node that has joined by kubeadm is no board, but is removed all the same.
Task<Result<>> check_removable_name(const Cluster* cluster, Session session, std::string name) {
  if (!cluster->has_quorum() || std::ranges::contains(cluster->boards, name, &Board::name) ||
      std::ranges::contains(cluster->members, name, &Member::name) ||
      std::ranges::contains(cluster->records, name, &protocol::BoardRecord::name))
    co_return Result<>{};
  const json::Value node =
      CO_TRY(co_await find_object(session.client(), resources::nodes, "", name));
  if (!node.is_null() && !name.empty()) co_return Result<>{};
  co_return refuse({.field = "NAME"}, "the cluster has no board named \"{}\"", name);
}

/// etcd's refusals name no remedy. Its protocol identifies each by a fixed text.
std::unexpected<Error> with_remedy(Error error) {
  namespace outcome = etcd::outcome;
  constexpr std::array without_quorum = {
      outcome::no_leader, outcome::timeout, outcome::timeout_leader_failed,
      outcome::timeout_connection_lost, outcome::timeout_applied_index};
  if (error.message == outcome::unhealthy.text) return removal_without_quorum();
  if (!std::ranges::contains(without_quorum, error.message, &etcd::Outcome::text))
    return std::unexpected(std::move(error));
  return explain({.remedies = {remedy::advice("start the other boards"),
                               remedy::recover().after("if they are lost")}},
                 {error.code, "the cluster has no quorum: " + error.message});
}

/// etcd counts a member for the quorum only five seconds after it has connected.
Task<Result<json::Value>> remove_once_counted(Context* context, const Cluster* cluster,
                                              Session session, std::string name) {
  for (Wait wait(*context, std::chrono::seconds(cluster->has_quorum() ? 10 : 0));;) {
    auto removed = co_await remove_member(session, name);
    if (removed || removed.error().message != etcd::outcome::unhealthy.text) co_return removed;
    CO_TRY(co_await wait.or_fail(std::unexpected(removed.error())));
  }
}

std::string describe_removal(const std::string& name, const json::Value& removed) {
  if (json::get_bool(removed, "worker")) return name + ": no longer a worker\n";
  if (json::get_bool(removed, "apiserver"))
    return name + ": no longer a board of the cluster. If it starts again, it serves again.\n";
  std::vector<std::string_view> members;
  for (const json::Value& member : json::items_of(removed, "members"))
    members.push_back(json::as_string(member));
  return std::format("{}: etcd member {} removed; the members are {}\n", name,
                     json::get_string(removed, "id"), join(members, ", "));
}

}  // namespace

Command board_remove(Context* context, protocol::RemoveBoard request) {
  context->begin_step("Checking the boards");
  const std::string& name = request.board;
  const Cluster cluster = CO_TRY(co_await cluster_for_removal(context, request.dry_run));
  const Board running = cluster.find(name).value_or(Board());
  Plan plan = CO_TRY(plan_removal(cluster, name, request.overrides));
  const Session session = CO_TRY(session_for_removal(*context, cluster, name));
  // The real run leaves this to the server, which also takes the id of a member.
  const Result<> is_known = co_await check_removable_name(&cluster, session, name);
  if (request.dry_run) CO_TRY(is_known);
  if (!request.overrides.may_stop_sole_copy()) CO_TRY(co_await check_spare_copies(session, name));
  plan.add(co_await losses_on_board(context, cluster, name));
  if (request.dry_run) co_return dry_run_output(plan);
  // Scripts that were written for released versions call it without --yes.
  if (running.is_ready() && context->console.is_interactive()) {
    CO_TRY(co_await context->confirm(plan));
  } else if (is_known || details_of(is_known.error()).field.empty()) {
    context->announce(plan);
  }
  context->begin_step("Removing " + name);
  const auto member = co_await remove_once_counted(context, &cluster, session, name);
  if (!member && member.error() != ErrorCode::not_found) co_return with_remedy(member.error());
  const bool was_worker = member && json::get_bool(*member, "worker");
  const bool was_voter = member && !was_worker && !json::get_bool(*member, "apiserver");
  if (member)
    context->begin_work("removal", {name + " is removed, but may still be listed as a Node",
                                    {},
                                    {remedy::remove_board(name)}});
  if (member) CO_TRY(co_await wait_until_removed_stops(context, running));
  const auto node = co_await remove_node(session, name);
  if (!node && (!member || node.error() == ErrorCode::cancelled))
    co_return std::unexpected(node.error());
  if (!node) context->warn(node.error().message, details_of(node.error()));
  const bool node_deleted = node.value_or(false);
  if (!member && !node_deleted) co_return explain({.field = "NAME"}, member.error());
  Output output{member ? describe_removal(name, *member) : ""};
  if (node_deleted) output.text += name + ": Node deleted\n";
  if (was_worker && running.answers()) output.text += "Its server stops.\n";
  if (was_voter && cluster.is_external()) CO_TRY(co_await update_etcd_servers(context));
  if (was_voter) output.text += "Its server stops and does not start again with its data.\n";
  if (member) {
    output.text += "Its certificates stay valid until they expire.\n";
    protocol::ReplaceBoard again{.board = name};
    if (cluster.is_external()) {
      again.role = role_of(*context, cluster, name);
      if (!running.host.empty()) again.address = running.host;
    }
    output.remedies = {remedy::ready_to_run(again, "replace " + name).after("to add it again"),
                       remedy::rotate_authorities().after("if it was stolen")};
  }
  output.json = json::Object{{"name", name},
                             {"memberRemoved", was_voter},
                             {"workerRemoved", was_worker},
                             {"nodeDeleted", node_deleted},
                             {"message", trim(output.text)}};
  co_return output;
}

Command board_add(Context* context, protocol::AddBoard request) {
  context->begin_step("Checking the boards");
  const Cluster cluster =
      CO_TRY(co_await find_or_lock_cluster(context, request.dry_run, Browse::always));
  const Member added = CO_TRY(board_to_add(cluster, request));
  const std::size_t voters = cluster.members.size();
  if (protocol::votes(added.role) && voters % 2 == 1)
    context->warn(
        std::format("{} boards that vote survive no more failures than {}", voters + 1, voters));
  const auto spare = std::ranges::find(cluster.spares, added.address, &Board::host);
  if (!request.address && spare != cluster.spares.end() && spare->is_card())
    context->warn("the board keeps its DHCP address for good; reserve it in the router");
  const JoinOptions options{
      {.with = request.with}, request.settings, Drain::evict, request.overrides};
  const bool is_new = !std::ranges::contains(cluster.boards, added.name, &Board::name);
  co_return co_await join_board(context, &cluster, added, is_new, options, request.dry_run);
}

Command board_replace(Context* context, protocol::ReplaceBoard request) {
  context->begin_step("Checking the boards");
  const Cluster cluster =
      CO_TRY(co_await find_or_lock_cluster(context, request.dry_run, Browse::always));
  Member member =
      CO_TRY(member_to_replace(cluster, request, recorded_boards(*context)[request.board]));
  member.role = request.role.value_or(role_of(*context, cluster, member.name));
  const JoinOptions options{
      {.with = request.with}, request.settings, request.drain, request.overrides};
  co_return co_await join_board(context, &cluster, member, false, options, request.dry_run);
}

}  // namespace tripod::operations
