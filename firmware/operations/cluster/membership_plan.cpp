#include "firmware/operations/cluster/membership_plan.h"

#include <algorithm>

#include "firmware/kube/values/syntax.h"
#include "firmware/operations/cluster/power_plan.h"
#include "firmware/operations/cluster/workers.h"
#include "platform/base/text.h"
#include "platform/boards/net/network_plan.h"

namespace tripod::operations {
namespace {

Result<> check_board_address(const std::string& address) {
  if (boards::parse_ip(address)) return {};
  return refuse({.field = "address"},
                "expected an IP address without a prefix, for example 192.168.1.14");
}

Result<Board> only_spare(const Cluster& cluster, const std::optional<TextList>& with) {
  const auto spares = TRY(chosen_spares({.with = with}, cluster));
  if (spares.empty() && with)
    return refuse({.field = "with"}, "{}: that board is in the cluster already", join(*with, ","));
  if (spares.empty())
    return refuse({.field = "with"},
                  "no blank board found; a new card needs a minute for its first start{}",
                  cluster.unreachable);
  if (spares.size() > 1)
    return refuse({.field = "with"}, "{} blank boards found; choose one", spares.size());
  return spares[0];
}

Result<> check_topology_has(const Cluster& cluster, BoardRole role) {
  if (role == BoardRole::worker) return {};
  const auto has_role = [&](BoardRole other) {
    return std::ranges::contains(cluster.boards, other, &Board::role);
  };
  if (protocol::is_of_external_topology(role) && !cluster.is_external())
    return refuse({.field = "role"},
                  "the role {} is for the external topology; this cluster's is "
                  "stacked, with the roles member, witness and worker",
                  name_of_role(role));
  if (role == BoardRole::etcd && cluster.has_foreign_etcd())
    return refuse({.field = "role"},
                  "the external etcd does not run on boards; change its members with etcdctl");
  if (!protocol::is_of_external_topology(role) && cluster.is_external() &&
      !has_role(BoardRole::member))
    return refuse({.field = "role"},
                  "the role {} is for the stacked topology; this cluster's is "
                  "external, with the roles etcd, apiserver and worker",
                  name_of_role(role));
  return {};
}

/// Three voters and two API servers are the least that survive the loss of a board.
BoardRole usual_role(const Cluster& cluster) {
  const bool lacks_voter = cluster.members.size() < 3 && !cluster.has_foreign_etcd();
  if (!cluster.is_external()) return lacks_voter ? BoardRole::member : BoardRole::worker;
  if (lacks_voter) return BoardRole::etcd;
  return std::ranges::count_if(cluster.boards, protocol::serves_api, &Board::role) < 2
             ? BoardRole::apiserver
             : BoardRole::worker;
}

Result<> check_role(const TextList& settings, const Cluster& cluster, const Member& member,
                    const Board& target) {
  const bool is_worker = member.role == BoardRole::worker;
  const auto known = std::ranges::find(cluster.boards, member.name, &Board::name);
  if (known != cluster.boards.end() &&
      (known->answers() || protocol::is_of_external_topology(known->role)
           ? known->role != member.role
           : known->is_worker() != is_worker)) {
    const Remedy first =
        known->answers() ? remedy::reset_board(member.name) : remedy::remove_board(member.name);
    return refuse({.field = "role", .remedies = {first}}, "{} is {}; to make it {}, {} it first",
                  member.name, describe_role(known->role), describe_role(member.role),
                  known->answers() ? "erase" : "remove");
  }
  if (member.role == BoardRole::member) return {};
  TRY(check_knows_workers(target));
  for (const Board& board : cluster.boards) TRY(check_knows_workers(board));
  if (protocol::is_of_external_topology(member.role)) TRY(check_knows_external_topology(target));
  for (const std::string& argument : settings) {
    if (!is_for_role(member.role, argument))
      return refuse("{}: {} has no such setting", argument.substr(0, argument.find('=')),
                    describe_role(member.role));
  }
  if (protocol::votes(member.role)) return {};
  if (is_worker && !kube::is_dns1123_label(member.name))
    return refuse({.field = "NAME"},
                  "the name of a worker has only lower-case letters, digits and '-'");
  for (const Board& board : cluster.boards) {
    if (board.address == member.address && board.name != member.name)
      return refuse({.field = "address"}, "{} belongs to {}; expected a free address",
                    member.address, board.name);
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

/// etcd refuses to remove a voter that is up if those that stay would be no quorum.
Result<> check_quorum_after_removal(const Cluster& cluster, const std::string& name) {
  const auto is_up = [](const Member& member) { return !member.learner && member.connected; };
  const auto leaving = std::ranges::find(cluster.members, name, &Member::name);
  if (!cluster.has_quorum() || leaving == cluster.members.end() || !is_up(*leaving)) return {};
  const auto staying = std::ranges::count(cluster.members, false, &Member::learner) - 1;
  const auto up = std::ranges::count_if(cluster.members, is_up) - 1;
  if (staying == 0) return refuse("{} is the only member, so it cannot be removed", name);
  if (2 * up > staying) return {};
  return removal_without_quorum();
}

/// etcd takes no new member while a voter is down, or while another learner has not joined.
Result<> check_others_connected(const Cluster& cluster, const Member& joining) {
  for (const Member& other : cluster.members) {
    if (other.connected || other.name == joining.name ||
        (!other.started && other.address == joining.address))
      continue;
    return refuse({.override_flag = "force",
                   .remedies = {remedy::advice("start " + other.name),
                                remedy::remove_board(other.name).after("if it is lost")}},
                  "{} is down, and etcd takes no new member meanwhile", other.name);
  }
  return {};
}

Loss loss_of_board(const std::string& name, std::string text) {
  return {.kind = LossKind::board_data, .subject = name, .board = name, .text = std::move(text)};
}

Pause restart_for_etcd_servers() {
  return {.kind = PauseKind::server,
          .text = "each API server in turn, if it needs a new list of etcd's members"};
}

/// For a board that has the name already.
Plan plan_joining_anew(const Cluster& cluster, const Board& board) {
  const std::string& name = board.name;
  Plan plan{.pauses = {{PauseKind::server, name, false, "the server of " + name}}};
  if (board.is_worker()) {
    plan.action = name + " gets a new certificate, and works for this cluster. Its volumes stay.";
    return plan;
  }
  if (board.role == BoardRole::apiserver) {
    plan.action = name + " starts again with its settings. Its volumes stay.";
    return plan;
  }
  plan.action = name + " sets its etcd data aside and gets a new copy. Its volumes stay.";
  plan.losses.push_back(loss_of_board(name, "the copy of the cluster's state on " + name));
  for (const Member& other : cluster.members) {
    if (other.name != name || other.address == board.address ||
        !board.prefix_of(other.address).empty())
      continue;
    plan.losses.push_back(loss_of_board(
        name,
        std::format("the data of the other {}, at {}, which is removed", name, other.address)));
  }
  if (is_needed_for_api(cluster, board))
    plan.pauses.push_back({PauseKind::api, "", false, "the Kubernetes API, until it has joined"});
  return plan;
}

}  // namespace

Result<Member> board_to_add(const Cluster& cluster, const protocol::AddBoard& request) {
  const Board spare = TRY(only_spare(cluster, request.with));
  Member added{.name = request.name.value_or(""),
               .address = request.address.value_or(spare.host),
               .role = request.role.value_or(usual_role(cluster))};
  TRY(check_board_address(added.address));
  const auto begun = std::ranges::find(cluster.boards, added.address, &Board::address);
  if (spare.has_node_certificate && added.role == BoardRole::worker &&
      begun != cluster.boards.end() && begun->is_worker() && !begun->answers() &&
      spare.host == added.address && request.name.value_or(begun->name) == begun->name) {
    added.name = begun->name;
    return added;
  }
  for (int number = 1; !request.name; ++number) {
    added.name = std::format("{}-{}", added.role == BoardRole::etcd ? "etcd" : "board", number);
    if (!std::ranges::contains(cluster.boards, added.name, &Board::name)) break;
  }
  if (!kube::is_dns1123_label(added.name))
    return refuse({.field = "name"}, "expected lower-case letters, digits and '-'");
  for (const Board& board : cluster.boards) {
    const auto awaited = parse_members(board.status.recovering ? board.status.initial_cluster : "");
    if (const auto owner = std::ranges::find(awaited, added.address, &Member::address);
        owner != awaited.end() && !protocol::votes(added.role))
      return refuse({.field = "address", .remedies = {remedy::recover()}},
                    "an unfinished recovery needs {} for {}", added.address, owner->name);
    if (board.name != added.name && board.address != added.address) continue;
    return refuse({.field = board.name == added.name ? "name" : "address",
                   .remedies = {remedy::replace_board(board.name)
                                    .after("to put another board in its place")}},
                  "the cluster has {} at {} already", board.name, board.address);
  }
  return added;
}

Result<Member> member_to_replace(const Cluster& cluster, const protocol::ReplaceBoard& request,
                                 std::string recorded_address) {
  Member member{.name = request.board, .address = std::move(recorded_address)};
  if (const auto board = std::ranges::find(cluster.boards, member.name, &Board::name);
      board != cluster.boards.end())
    member.address = board->address;
  if (const Board* stranded = cluster.stranded_worker(member.name);
      stranded != nullptr && !cluster.find(member.name))
    member.address = stranded->address;
  if (request.address && cluster.find(member.name) && *request.address != member.address)
    return refuse({.field = "address"},
                  "{} is running; switch it off before another board takes its name", member.name);
  if (!request.address && !boards::parse_ip(member.address)) {
    Remedy add = remedy::with_placeholder(
        protocol::ReplaceBoard{.board = member.name, .address = "IP"}, "add " + member.name);
    return refuse(
        {.field = "NAME", .remedies = {std::move(add).after("for a new board of that name")}},
        "no board \"{}\" is known", member.name);
  }
  member.address = request.address.value_or(member.address);
  TRY(check_board_address(member.address));
  return member;
}

Result<JoinPlan> plan_join(const Cluster& cluster, const Member& member, bool is_new,
                           const JoinOptions& options) {
  TRY(check_topology_has(cluster, member.role));
  const bool is_first_server = member.role == BoardRole::apiserver && cluster.has_quorum();
  if (cluster.ready_board(member.name) == nullptr && !is_first_server) {
    const bool can_recover = !cluster.has_quorum() && !cluster.has_foreign_etcd();
    return refuse({.remedies = {remedy::advice("start the other boards"),
                                can_recover ? remedy::recover().after("if they are lost")
                                            : remedy::show_status()}},
                  "no other board is ready{}", cluster.is_external() ? " to serve the API" : "");
  }
  if (protocol::votes(member.role)) {
    TRY(cluster.check_spare_vote(member.name, options.overrides));
    TRY(check_quorum_after_removal(cluster, member.name));
    if (!options.overrides.may_skip_absent_boards()) TRY(check_others_connected(cluster, member));
  }
  const Board target = TRY(choose_target(options.spares, cluster, member));
  TRY(check_role(options.settings, cluster, member, target));
  if (!target.name.empty()) return JoinPlan{target, plan_joining_anew(cluster, target)};

  Plan plan{.action = std::format("{} at {} will be {}. It is {}.", member.name, member.address,
                                  describe(target), describe_role(member.role))};
  if (member.role == BoardRole::etcd) plan.pauses.push_back(restart_for_etcd_servers());
  if (member.role == BoardRole::apiserver && cluster.ready_board(member.name) == nullptr)
    plan.notes.emplace_back(
        "If no other API server's board answers, it gets the settings in the folder of the keys, "
        "which lack later changes. Compare them afterwards.");
  if (!is_new) {
    plan.losses.push_back(loss_of_board(member.name, "the data of the old " + member.name));
    plan.notes.emplace_back(
        "Local volumes of an old board do not move, and its card must not be started again.");
  }
  return JoinPlan{target, plan};
}

Result<Plan> plan_removal(const Cluster& cluster, const std::string& name, Overrides overrides) {
  TRY(cluster.check_member_remains(name, overrides));
  TRY(check_quorum_after_removal(cluster, name));
  const Board board = cluster.find(name).value_or(Board());
  if (board.role == BoardRole::apiserver)
    return refuse({.remedies = {remedy::reset_board(name),
                                remedy::shut_down(name).after("or, to keep its files, first")}},
                  "{} runs, and would go on serving with its certificate for etcd", name);
  Plan plan{.action = std::format("This removes {} from the cluster.", name)};
  plan.losses.push_back(
      loss_of_board(name, "the data of " + name + ", because it can join again only without them"));
  if (board.answers())
    plan.pauses.push_back({PauseKind::server, name, true, "the server of " + name});
  if (!cluster.check_member_remains(name, {}))
    plan.pauses.push_back({PauseKind::api, "", true, "the Kubernetes API"});
  if (cluster.is_external() && std::ranges::contains(cluster.members, name, &Member::name))
    plan.pauses.push_back(restart_for_etcd_servers());
  if (board.is_ready())
    plan.notes.push_back(name +
                         " is running, and is removed without a drain. Erasing it instead "
                         "would move its applications first.");
  return plan;
}

std::unexpected<Error> removal_without_quorum() {
  return refuse(
      {.remedies = {remedy::advice(
           "start or remove those that are down first, and wait five seconds after a start")}},
      "the other boards would have no quorum");
}

}  // namespace tripod::operations
