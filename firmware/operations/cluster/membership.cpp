// `tripod board add`, `remove` and `replace`, `recover` and `move`: who the boards are, and where.

#include <algorithm>

#include "firmware/etcd/api/errors.h"
#include "firmware/kube/values/syntax.h"
#include "firmware/management/protocol.h"
#include "firmware/operations/backup/inventory.h"
#include "firmware/operations/backup/restore_folders.h"
#include "firmware/operations/client/steps.h"
#include "firmware/operations/cluster/tokens.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/volumes/volume_api.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"
#include "platform/boards/net/network_plan.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

struct JoinOptions {
  SpareChoice spares = {};
  TextList settings = {};
  Drain drain = {};
  Overrides overrides = {};
};

/// A board that has settings keeps them. A blank one gets those of `model`.
Task<Result<Profile>> profile_for(Context* context, const Cluster* cluster, Member member,
                                  Board target, Board model) {
  if (!target.name.empty()) {
    Profile own = CO_TRY(co_await fetch_profile(context, target));
    if (own.config()) co_return own;
  }
  const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
  Profile other = CO_TRY(co_await fetch_profile(context, model));
  const node::Config config = CO_TRY(other.config());
  if (!config.has(node::Role::etcd))
    co_return refuse("{} has no etcd member of its own", model.name);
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
    CO_TRY(co_await check_copies_after_drain(context, target, options->drain, options->overrides));
  CO_TRY(record_board(*context, change.next));
  co_return change;
}

/// Makes `target` the member of that name, with a new copy of the data. The board joins by a
/// token, and so finishes by itself after a power cut.
Task<Result<>> rejoin(Context* context, const Cluster* cluster, Member member, Board target,
                      const JoinOptions* options) {
  const Session session = CO_TRY(cluster->api(*context, member.name));
  const Board model = *cluster->ready_board(member.name);
  Profile profile = CO_TRY(co_await profile_for(context, cluster, member, target, model));
  const JoinLines lines = CO_TRY(co_await create_join_token(session, "for " + member.name));
  for (const char* name :
       {"etcd.initial-cluster", "etcd.initial-cluster-state", "etcd.force-new-cluster"})
    CO_TRY(profile.set(name, std::nullopt));
  CO_TRY(profile.set("node.join", node::url_of({true, model.address, session.server.port})));
  CO_TRY(profile.set("node.join-token", lines.token));
  CO_TRY(profile.set("node.join-ca-hash", lines.ca_hash));
  auto prepared = co_await prepare_rejoin(context, cluster, target, std::move(profile), options);
  if (!prepared) std::ignore = co_await remove_join_token(session, lines);
  const Change change = CO_TRY(std::move(prepared));
  const auto removed = co_await retry(context, context->timeout,
                                      [&] { return remove_member(session, member.name); });
  if (!removed && removed.error() != ErrorCode::not_found)
    co_return std::unexpected(removed.error());
  const auto started = CO_TRY(co_await apply_changes(context, {change}));
  const Board joined = CO_TRY(co_await wait_ready(context, started[0]));
  std::ignore = co_await remove_join_token(session, lines);  // else it expires in a day
  co_return co_await uncordon(context, joined, options->drain);
}

Result<Member> member_to_replace(const Context& context, const Cluster& cluster,
                                 const protocol::ReplaceBoard& request) {
  Member member{.name = request.board};
  member.address = recorded_boards(context)[member.name];
  if (const auto board = std::ranges::find(cluster.boards, member.name, &Board::name);
      board != cluster.boards.end())
    member.address = board->address;
  if (const Board* stranded = cluster.stranded_worker(member.name);
      stranded != nullptr && !cluster.find(member.name))
    member.address = stranded->address;
  if (request.address && cluster.find(member.name) && *request.address != member.address)
    return refuse({.field = "address"},
                  "{} is running; switch it off before another board takes its name", member.name);
  member.address = request.address.value_or(member.address);
  if (boards::parse_ip(member.address)) return member;
  if (request.address)
    return refuse({.field = "address",
                   .reason = "Enter an IP address without a prefix, for example 192.168.1.14."},
                  "--address: expected an IP address without a prefix");
  return refuse(
      {.field = "NAME", .reason = std::format("The cluster has no board named {}.", member.name)},
      "no board \"{}\" is known; --address IP adds a new one of that name", member.name);
}

/// Without flags: a worker once three boards vote, at the blank board's address, with the first
/// free name.
Result<Member> board_to_add(const Context& context, const Cluster& cluster,
                            const protocol::AddBoard& request) {
  const auto spares = TRY(chosen_spares({request.with}, cluster));
  if (spares.empty() && request.with)
    return refuse({.field = "with", .reason = "That board is in the cluster already."},
                  "--with {}: that board is in the cluster already", join(*request.with, ","));
  if (spares.empty())
    return refuse(
        {.field = "with",
         .reason = "No blank board was found. A new card takes a minute for its first start."},
        "no blank board found; a new card needs a minute for its first start{}",
        cluster.unreachable);
  if (spares.size() > 1)
    return refuse({.field = "with",
                   .reason = std::format("Choose one of the {} blank boards.", spares.size())},
                  "{} blank boards found; choose one by --with", spares.size());
  Member added{.name = request.name.value_or(""),
               .address = request.address.value_or(spares[0].host)};
  if (!boards::parse_ip(added.address))
    return refuse({.field = "address",
                   .reason = "Enter an IP address without a prefix, for example 192.168.1.14."},
                  "--address: expected an IP address without a prefix");
  added.role =
      request.role.value_or(cluster.members.size() < 3 ? BoardRole::member : BoardRole::worker);
  for (int number = 1; !request.name; ++number) {
    added.name = std::format("board-{}", number);
    if (!std::ranges::contains(cluster.boards, added.name, &Board::name)) break;
  }
  if (!kube::is_dns1123_label(added.name))
    return refuse(
        {.field = "name", .reason = "A name has only lower-case letters, digits and hyphens."},
        "--name: expected lower-case letters, digits and '-'");
  for (const Board& board : cluster.boards) {
    if (board.name != added.name && board.address != added.address) continue;
    return refuse(
        {.field = board.name == added.name ? "name" : "address",
         .reason = std::format(
             "The cluster has {0} at {1} already. To put another board in its place, replace {0}.",
             board.name, board.address)},
        "the cluster has {0} at {1}; to put another board in its place: tripod board replace {0}",
        board.name, board.address);
  }
  if (added.role != BoardRole::worker && cluster.members.size() % 2 == 1) {
    context.warn(std::format("{} boards that vote survive no more failures than {}",
                             cluster.members.size() + 1, cluster.members.size()));
  }
  if (!request.address && spares[0].is_card())
    context.warn("the board keeps its DHCP address for good; reserve it in the router",
                 "The board keeps its present address for good. Reserve it in your router.");
  return added;
}

/// All that can be refused about a board's role before anything is asked.
Result<> check_role(const TextList& settings, const Cluster& cluster, const Member& member,
                    const Board& target) {
  const bool is_worker = member.role == BoardRole::worker;
  const auto known = std::ranges::find(cluster.boards, member.name, &Board::name);
  if (known != cluster.boards.end() &&
      (known->answers() ? known->role != member.role : known->is_worker() != is_worker)) {
    return refuse({.field = "role",
                   .reason = std::format("{} is a {}. To make it a {}, {} it first.", member.name,
                                         name_of_role(known->role), name_of_role(member.role),
                                         known->answers() ? "erase" : "remove")},
                  "{0} is a {1}; to make it a {2}, first run: tripod board {3} {0}", member.name,
                  name_of_role(known->role), name_of_role(member.role),
                  known->answers() ? "reset" : "remove");
  }
  if (member.role == BoardRole::member) return {};
  TRY(check_knows_workers(target));
  for (const Board& board : cluster.boards) TRY(check_knows_workers(board));
  if (!is_worker) return {};
  if (!kube::is_dns1123_label(member.name))
    return refuse({.field = "NAME"},
                  "the name of a worker has only lower-case letters, digits and '-'");
  for (const Board& board : cluster.boards) {
    if (board.address == member.address && board.name != member.name)
      return refuse({.field = "address"}, "{} belongs to {}; expected a free address",
                    member.address, board.name);
  }
  for (const std::string& argument : settings) {
    if (!is_for_workers(argument))
      return refuse("{}: a worker has no such setting", argument.substr(0, argument.find('=')));
  }
  return {};
}

Result<Board> choose_target(const SpareChoice& spares, const Cluster& cluster,
                            const Member& member) {
  const Board* stranded = cluster.stranded_worker(member.name);
  if (stranded != nullptr && stranded->address == member.address && !spares.with &&
      member.role == BoardRole::worker)
    return *stranded;
  if (member.role == BoardRole::worker) TRY(check_worker_has_current_ca(cluster, member));
  return TRY(assign_boards(spares, cluster, {member})).front();
}

std::string describe_joining(const Member& member, const Board& target, bool is_new) {
  if (!target.name.empty() && member.role == BoardRole::worker)
    return std::format("{} gets a new certificate, and works for this cluster. Its volumes stay.",
                       member.name);
  if (!target.name.empty())
    return std::format("{} sets its etcd data aside and gets a new copy. Its volumes stay.",
                       member.name);
  return std::format(
      "{} at {} will be {}. It is a {}.{}", member.name, member.address, describe(target),
      name_of_role(member.role),
      is_new
          ? ""
          : "\nLocal volumes of an old board do not move, and its card must not be started again.");
}

/// Checks, asks, and lets a board take that name and role.
Command join_board(Context* context, const Cluster* cluster, Member member, bool is_new,
                   JoinOptions options) {
  if (cluster->ready_board(member.name) == nullptr)
    co_return refuse({.reason = "No other board is ready. Start the other boards, or recover the "
                                "cluster if they are lost."},
                     "no other board is ready; without a quorum, use `tripod recover`");
  if (member.role != BoardRole::worker)
    CO_TRY(cluster->check_spare_vote(member.name, options.overrides));
  const Board target = CO_TRY(choose_target(options.spares, *cluster, member));
  CO_TRY(check_role(options.settings, *cluster, member, target));
  CO_TRY(co_await check_address_free(context, member.address, {target}));
  // A board that only lacks etcd data keeps its copies, and needs this command to serve them again.
  if (target.name.empty() || target.is_ready())
    CO_TRY(co_await check_spare_copies(context, *cluster, member.name, options.overrides));
  std::string plan = describe_joining(member, target, is_new);
  if (target.name.empty() && !is_new)
    plan += co_await name_claims_on(context, *cluster, member.name);
  CO_TRY(co_await context->confirm(plan));
  if (member.role != BoardRole::worker)
    CO_TRY(co_await recheck_spare_vote(context, target, options.overrides));
  context->console.expect_steps(1);
  context->begin_step(std::format("Joining {} to the cluster", member.name));
  auto joining =
      member.role == BoardRole::worker
          ? add_workers(context, cluster, {{member, target}}, options.settings, options.drain)
          : rejoin(context, cluster, member, target, &options);
  CO_TRY(co_await std::move(joining));
  const std::string_view role = name_of_role(member.role);
  const std::string message = std::format("{} is a {} and ready", member.name, role);
  co_return Output{message + "\n", json::Object{{"message", message},
                                                {"name", member.name},
                                                {"address", member.address},
                                                {"role", role}}};
}

bool is_recovering(const Board& board) {
  return board.status.recovering;
}

Result<Board> choose_survivor(const std::optional<std::string>& name, const Cluster& cluster) {
  if (name) return cluster.find(*name);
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
        "no board has an etcd member that runs; see `tripod status`, or use `tripod restore`");
  return refuse("several members run; name the one whose data to keep:{}", list);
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
    co_return refuse("the etcd member of {} does not run; see `tripod status`", survivor.label());
  std::vector<Member> members = cluster->members;
  std::erase_if(members, [](const Member& each) { return each.learner && !each.started; });
  if (is_recovering(survivor)) members = parse_members(survivor.status.initial_cluster);
  CO_TRY(co_await context->confirm(std::format(
      "{} goes on alone, with the data that it has. Writes that reached only the other boards are "
      "lost.\nMake sure that those are dead or switched off, and not just cut off from it.",
      survivor.name)));
  // The question may have been open for minutes.
  const Cluster later = co_await survey(context, Browse::never, {survivor.host});
  for (const Board& board : later.boards) {
    const auto before = cluster->find(board.label());
    if (board.answers() && !board.is_worker() && (!before || board.has_leader()))
      co_return refuse("nothing was changed, because a board has come back; see `tripod status`");
  }
  // The setting acts once, and again after a start without it.
  if (survivor.status.forced) {
    survivor = CO_TRY(co_await set_force(context, survivor, members, false));
    CO_TRY(co_await wait_until(context, survivor, "runs",
                               [](const Board& now) { return now.status.etcd.has_value(); }));
  }
  survivor = CO_TRY(co_await set_force(context, survivor, members, true));
  co_return co_await wait_ready(context, survivor);
}

Task<Result<>> bring_back(Context* context, std::vector<Member> members, JoinOptions options) {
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
  if (missing.empty()) co_return Result<>{};
  const auto boards = assign_boards(options.spares, cluster, missing);
  if (!boards) {
    co_return refuse(
        "the cluster serves again, but lacks boards; run `tripod recover` again when "
        "they are there: {}",
        boards.error().message);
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
  if (!co_await context->confirm(plan)) {
    co_return fail(ErrorCode::cancelled,
                   "the cluster serves again, but lacks these boards; run `tripod recover` again "
                   "to add them");
  }
  for (std::size_t i = 0; i < missing.size(); ++i)
    CO_TRY(co_await rejoin(context, &cluster, missing[i], (*boards)[i], &options));
  co_return Result<>{};
}

/// The kubeconfig's server needs no management API, and takes tokens.
Task<Result<Session>> session_for_removal(Context* context, std::string name, Board* running,
                                          Overrides overrides) {
  if (context->options.boards) {
    CO_TRY(context->log_in_to_api());
  } else {
    CO_TRY(co_await open_server(context));
  }
  auto locking = context->options.boards ? lock_cluster(context) : lock_if_managed(context);
  const Cluster cluster = CO_TRY(co_await std::move(locking));
  CO_TRY(cluster.check_member_remains(name, overrides));
  *running = cluster.find(name).value_or(Board());
  if (const std::string claims = co_await name_claims_on(context, cluster, name); !claims.empty())
    context->warn(claims.substr(1));
  // Scripts that were written for released versions call it without --yes.
  if (running->is_ready() && context->console.is_interactive()) {
    CO_TRY(co_await context->confirm(context->words(
        std::format("{} is running. This removes it from the cluster without a drain; `tripod "
                    "board reset` drains it first.",
                    name),
        name + " is running. This removes it from the cluster without moving its applications "
               "first. Erasing it would move them.")));
  }
  co_return context->options.boards ? cluster.api(*context, name) : context->server();
}

/// etcd's refusals name no remedy. Its protocol identifies each by a fixed text.
std::unexpected<Error> with_remedy(Error error) {
  namespace outcome = etcd::outcome;
  constexpr std::array without_quorum = {
      outcome::no_leader, outcome::timeout, outcome::timeout_leader_failed,
      outcome::timeout_connection_lost, outcome::timeout_applied_index};
  Explanation shown;
  if (error.message == outcome::unhealthy.text) {
    shown.reason =
        "The other boards would have no quorum. Start or remove those that are down first.";
    error.message +=
        "; the other boards would have no quorum. Start or remove those that are down first, and "
        "wait five seconds after a start";
  } else if (std::ranges::contains(without_quorum, error.message, &etcd::Outcome::text)) {
    shown.reason = "The cluster has no quorum. Start the other boards, or recover the cluster.";
    error.message += "; without a quorum, start the other boards or run `tripod recover`";
  }
  return explain(std::move(shown), std::move(error));
}

std::string describe_removal(const std::string& name, const json::Value& removed) {
  if (json::get_bool(removed, "worker")) return name + ": no longer a worker\n";
  std::vector<std::string_view> members;
  for (const json::Value& member : json::items_of(removed, "members"))
    members.push_back(json::as_string(member));
  return std::format("{}: etcd member {} removed; the members are {}\n", name,
                     json::get_string(removed, "id"), join(members, ", "));
}

/// After an interrupted move, a worker has its new address while the cluster still records the old
/// one. It then looks like a worker that was replaced.
Result<> include_moved_workers(const Context& context, Cluster& cluster) {
  auto in_folder = recorded_boards(context);
  for (Board& board : cluster.boards) {
    if (!board.is_removed) continue;
    const auto record =
        std::ranges::find(cluster.records, board.name, &protocol::BoardRecord::name);
    const auto is_successor = [&](const Board& other) {
      return other.name == board.name && !other.is_removed;
    };
    if (!board.is_worker() || record == cluster.records.end() ||
        std::ranges::any_of(cluster.boards, is_successor)) {
      context.progress(
          std::format("warning: {} is no longer in the cluster, and is left out", describe(board)));
      continue;
    }
    const auto network = boards::parse_prefix(board.prefix_of(board.address));
    const auto recorded = boards::parse_ip(record->address);
    const bool has_left_network = network && recorded && !boards::holds(*network, *recorded);
    if (in_folder[board.name] != board.address && !has_left_network) {
      return refuse(
          "the cluster has the worker {0} at {1}, but it answers at {2}. Start the board at {1}, "
          "or keep this one: tripod board replace {0}",
          board.name, record->address, board.address);
    }
    board.is_removed = false;
  }
  return {};
}

}  // namespace

Command board_remove(Context* context, protocol::RemoveBoard request) {
  context->begin_step("Checking the boards");
  const std::string& name = request.board;
  Board running;
  const Session session =
      CO_TRY(co_await session_for_removal(context, name, &running, request.overrides));
  if (!request.overrides.may_stop_sole_copy()) CO_TRY(co_await check_spare_copies(session, name));
  context->begin_step("Removing " + name);
  const auto member = co_await remove_member(session, name);
  if (!member && member.error() != ErrorCode::not_found) co_return with_remedy(member.error());
  const bool was_worker = member && json::get_bool(*member, "worker");
  if (was_worker) CO_TRY(co_await wait_until_worker_stops(context, running));
  const auto node = co_await remove_node(session, name);
  const bool node_deleted = node.value_or(false);
  if (!member && !node_deleted)
    co_return explain(
        {.field = "NAME", .reason = std::format("The cluster has no board named {}.", name)},
        member.error());
  std::string text = member ? describe_removal(name, *member) : "";
  if (node_deleted) text += name + ": Node deleted\n";
  if (!node) text += node.error().message + "\n";
  if (was_worker && running.answers())
    text += "Its server stops. To add it again, run `tripod board replace`.\n";
  if (member && !was_worker) {
    text +=
        "Its server stops and does not start again with its data. To add the board again, run\n"
        "`tripod board replace`, or reset it and let it join by a new token.\n";
  }
  if (member)
    text +=
        "Its certificates stay valid until they expire: after a theft, run `tripod certs "
        "rotate`.\n";
  if (context->console.is_page()) {
    context->progress(text);
    if (!node) context->warn(name + " is still listed as a node. Remove it once more.");
    text = name + " is no longer in the cluster. If it was stolen, replace the cluster's keys.";
  }
  co_return Output{text, json::Object{{"name", name},
                                      {"memberRemoved", member && !was_worker},
                                      {"workerRemoved", was_worker},
                                      {"nodeDeleted", node_deleted},
                                      {"message", trim(text)}}};
}

Command board_add(Context* context, protocol::AddBoard request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await lock_cluster(context, Browse::always));
  const Member added = CO_TRY(board_to_add(*context, cluster, request));
  co_return co_await join_board(
      context, &cluster, added, true,
      {{request.with}, request.settings, Drain::evict, request.overrides});
}

Command board_replace(Context* context, protocol::ReplaceBoard request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await lock_cluster(context, Browse::always));
  Member member = CO_TRY(member_to_replace(*context, cluster, request));
  member.role = request.role.value_or(role_of(*context, cluster, member.name));
  co_return co_await join_board(
      context, &cluster, member, false,
      {{request.with}, request.settings, request.drain, request.overrides});
}

Command recover(Context* context, protocol::Recover request) {
  Cluster cluster = CO_TRY(co_await lock_cluster(context));
  if (!cluster.has_quorum()) {
    context->progress("no quorum; looking again in 15 s, in case an election is under way");
    for (int second = 0; second < 15; ++second) CO_TRY(co_await context->pause());
    cluster = CO_TRY(co_await find_cluster(context));
  }
  const auto unfinished = std::ranges::find_if(cluster.boards, is_recovering);
  if (cluster.has_quorum() && unfinished == cluster.boards.end())
    co_return refuse("the cluster has a quorum; `tripod board replace NAME` replaces a lost board");
  auto first_step = cluster.has_quorum() ? wait_ready(context, *unfinished)
                                         : go_on_alone(context, &cluster, request.survivor);
  Board survivor = CO_TRY(co_await std::move(first_step));
  const auto members = parse_members(survivor.status.initial_cluster);
  CO_TRY(co_await bring_back(context, members, {.spares = {request.with}}));
  survivor = CO_TRY(co_await set_force(context, survivor, members, false));
  CO_TRY(co_await wait_ready(context, survivor));
  co_return Output{
      std::format("recovered from {}: {} members are ready\n", survivor.name, members.size())};
}

Command move_cluster(Context* context, protocol::MoveCluster request) {
  if (!request.address)
    co_return refuse("--address: expected the first board's new address, with its prefix");
  Cluster cluster = CO_TRY(co_await lock_cluster(context, Browse::always));
  CO_TRY(cluster.all());
  CO_TRY(include_moved_workers(*context, cluster));
  std::erase_if(cluster.boards, [](const Board& board) { return board.is_removed; });
  const Authorities authorities = CO_TRY(co_await find_authorities(context, &cluster));
  Site site{.virtual_ip = cluster.virtual_ip, .server = context->admin.server};
  std::vector<Change> changes;
  for (const Board& board : cluster.boards) {
    Change change = CO_TRY(co_await draft_change(context, board));
    const node::Config config = CO_TRY(change.next.config());
    if (!cluster.has_quorum() && site.virtual_ip.empty())
      site.virtual_ip = join(config.balancer.virtual_ip, ", ");
    site.profiles.push_back(change.next);
    changes.push_back(std::move(change));
  }
  CO_TRY(relocate(*context, site, authorities, "existing", request.address, request.network));
  std::string plan = "All boards restart at once, with their data. The API moves to " + site.server;
  std::vector<NewWorker> workers;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const Board& board = changes[i].board;
    changes[i].next = site.profiles[i];
    changes[i].is_move = true;
    const std::string address = site.profiles[i].config()->address();
    // A worker that an interrupted move has left unregistered is at its new address already.
    const protocol::BoardRecord own{board.name, board.role, board.address};
    if (board.is_worker() && address != board.address && cluster.has_quorum() &&
        !std::ranges::contains(cluster.records, own)) {
      co_return refuse(
          "the worker {0} at {1} has been replaced. Start its successor, or keep this one: tripod "
          "board replace {0}",
          board.name, board.address);
    }
    if (!board.is_card() && board.prefix_of(address).empty())
      co_return refuse("{} does not have {}; change the machine's own network settings first",
                       board.name, address);
    CO_TRY(co_await check_address_free(context, address, {board}));
    CO_TRY(co_await check_change(context, changes[i]));
    if (board.is_worker()) workers.push_back({{.name = board.name, .address = address}, board});
    plan += std::format("\n  {}: {} -> {}", board.name, board.address, address);
  }
  CO_TRY(co_await check_virtual_ip_free(context, request.network.virtual_ip.value_or(""),
                                        cluster.boards));
  CO_TRY(co_await context->confirm(plan));
  const Cluster moved = CO_TRY(co_await start_together(context, std::move(changes)));
  CO_TRY(co_await announce(context, &moved, &site));
  CO_TRY(co_await register_workers(context, &moved, std::move(workers)));
  co_return Output{std::format("The cluster is ready at {}, and {} names it.\n", site.server,
                               context->admin.server_file),
                   json::Object{{"server", site.server}}};
}

}  // namespace tripod::operations
