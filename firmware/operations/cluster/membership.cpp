// `tripod board add`, `remove` and `replace`.

#include "firmware/operations/cluster/membership.h"

#include <algorithm>

#include "firmware/backup/restore_folders.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/etcd/api/errors.h"
#include "firmware/kube/values/syntax.h"
#include "firmware/management/protocol.h"
#include "firmware/operations/cluster/tokens.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/steps.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"
#include "platform/boards/net/network_plan.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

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

}  // namespace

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

namespace {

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
    context.warn2("the board keeps its DHCP address for good; reserve it in the router",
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
  CO_TRY(co_await context->confirm_text(plan));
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
    CO_TRY(co_await context->confirm_text(context->words(
        std::format("{} is running. This removes it from the cluster without a drain; `tripod "
                    "board reset` drains it first.",
                    name),
        name + " is running. This removes it from the cluster without moving its applications "
               "first. Erasing it would move them.")));
  }
  // The kubeconfig's server may be the removed board, which can stop before it has answered.
  const bool use_other = running->answers() && !running->is_worker() && cluster.ready_board(name);
  co_return context->options.boards || use_other ? cluster.api(*context, name) : context->server();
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

}  // namespace tripod::operations
