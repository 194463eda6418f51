// `tripod discover` and `tripod adopt`: from blank boards to a cluster.

#include <algorithm>

#include "firmware/node/config/plausible.h"
#include "firmware/operations/client/steps.h"
#include "firmware/operations/cluster/console_access.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/setup/adoption_plan.h"
#include "firmware/operations/setup/init.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::string_view network_flags[] = {"virtual-ip",        "gateway", "nameservers",
                                              "ntp-servers",       "names",   "service-cidr",
                                              "load-balancer-pool"};

std::string from_lease(const Board& board, std::string_view flag) {
  const management::NetworkStatus& network = board.status.network;
  if (!board.is_card()) return "";
  if (flag == "gateway") return network.gateway;
  if (flag == "nameservers") return network.nameservers;
  return flag == "ntp-servers" ? network.ntp_servers : "";
}

/// A name and an address for each blank board.
Result<std::vector<PlannedBoard>> plan_addresses_of(const Context& context,
                                                    const std::vector<Board>& blank) {
  const Flags& flags = context.flags;
  std::vector<std::string> current;
  for (const Board& board : blank) {
    current.push_back(board.prefix_of(board.host));
    if (current.back().empty() && !flags.has("address"))
      return refuse("{} has no address that it could keep; expected --address", describe(board));
  }
  auto planned = plan_boards(flags.get("address", join(current, ",")), blank.size(), boards_max);
  if (!planned) return wrap("--address", planned.error());
  return planned;
}

/// The flags of `tripod init`. What no flag says is taken from the boards' DHCP leases.
Result<Flags> init_flags(const Context& context, const std::vector<Board>& blank,
                         std::span<const PlannedBoard> members) {
  const Flags& flags = context.flags;
  std::vector<std::string> addresses;
  for (const PlannedBoard& each : members)
    addresses.push_back(std::format("{}/{}", each.ip, each.prefix_length));
  Flags init{{"dir", flags.get("dir")},
             {"boards", std::to_string(members.size())},
             {"address", join(addresses, ",")}};
  if (flags.has("witness")) init.set("witness", "true");
  for (const std::string_view flag : network_flags) {
    const std::string value = flags.get(flag, from_lease(blank[0], flag));
    if (printable(value) != value || value.contains('\n'))
      return refuse("--{}: expected one line", flag);
    if (!value.empty()) init.set(flag, value);
  }
  if (flags.on("encrypt-secrets")) init.set("encrypt-secrets", "true");
  if (!flags.on("no-pods")) init.set("pods", "true");
  return init;
}

/// Whether every board accepts its settings with the command's assignments.
Result<> check_assignments(const Context& context, const ClusterPlan& plan) {
  for (std::size_t i = 0; i < plan.boards.size(); ++i) {
    Profile profile{.settings_file = "tripod.ini", .data_dir = management::data_folder};
    profile.settings = board_ini(plan, i);
    TRY(assign_arguments(context, profile));
    const node::Config config = TRY(profile.config());
    TRY(node::check_plausible(config));
  }
  return {};
}

/// Their settings, so that the folder has them if the adoption is interrupted.
Result<std::vector<Profile>> plan_workers(const Context& context, const ClusterPlan& plan,
                                          std::span<const Member> workers) {
  Profile model{.settings_file = "tripod.ini", .data_dir = management::data_folder};
  model.settings = board_ini(plan, 0);
  TRY(assign_arguments(context, model));
  const node::Config member = TRY(model.config());
  const std::string server = server_for_workers(plan.virtual_ip, std::span(&member, 1));
  std::vector<Profile> profiles;
  for (const Member& worker : workers) {
    TRY(check_worker_address(member, worker.address));
    profiles.push_back(TRY(derive_worker_profile(model, worker, server)));
    TRY(profiles.back().config().and_then(node::check_plausible));
  }
  return profiles;
}

/// Shows who becomes what, and asks.
Task<Result<std::vector<Board>>> agree_on_boards(Context* context, const Cluster* found,
                                                 std::vector<Member> wanted) {
  auto boards = CO_TRY(assign_boards(*context, *found, wanted));
  CO_TRY(assign_witness(context->flags, wanted, boards));
  CO_TRY(check_own_board_votes(*context, wanted, boards));
  std::string plan = "These boards get the keys of the cluster:";
  std::string workers;
  const bool has_only_members =
      std::ranges::count(wanted, BoardRole::member, &Member::role) == std::ssize(wanted);
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    CO_TRY(co_await check_address_free(context, wanted[i].address, boards));
    const BoardRole role = wanted[i].role;
    if (!has_only_members) CO_TRY(check_knows_workers(boards[i]));
    (role == BoardRole::worker ? workers : plan) +=
        std::format("\n  {} at {}{}: {}", wanted[i].name, wanted[i].address,
                    role == BoardRole::witness ? ", the witness" : "", describe(boards[i]));
  }
  if (!workers.empty())
    plan += "\nThese become workers, which only run pods; --workers chooses how many:" + workers;
  const std::string& known = context->admin.host;
  plan += console_notice(
      *context, known.empty() ? context->flags.get("virtual-ip", wanted[0].address) : known);
  CO_TRY(co_await context->confirm(plan));
  co_return boards;
}

Result<> log_in_at_home(Context& context) {
  const std::string file = context.home() + "/admin.conf";
  auto config = TRY(kube::Kubeconfig::load(context.world.storage, std::span(&file, 1)));
  TRY(context.use_credentials(std::move(config)));
  return expect_recorded_cluster(context);
}

struct Adoption {
  std::map<std::string, Board> members;  // by the name that each gets
  std::vector<NewWorker> workers;
};

Adoption by_name(const std::vector<Member>& wanted, const std::vector<Board>& boards) {
  Adoption adoption;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (wanted[i].role == BoardRole::worker) {
      adoption.workers.push_back({wanted[i], boards[i]});
    } else {
      adoption.members[wanted[i].name] = boards[i];
    }
  }
  return adoption;
}

Task<Result<Adoption>> plan_new_cluster(Context* context) {
  const Cluster found = co_await survey(context, Browse::always);
  auto blank = CO_TRY(chosen_spares(*context, found));
  if (blank.empty()) {
    co_return refuse(
        "no unclaimed board found. A new card needs a minute for its first start; "
        "--boards names addresses where mDNS does not pass{}",
        found.unreachable);
  }
  const std::size_t members = blank.size() - CO_TRY(count_workers(*context, blank));
  CO_TRY(order_for_witness(context->flags, blank, members));
  const auto planned = CO_TRY(plan_addresses_of(*context, blank));
  const Flags init = CO_TRY(init_flags(*context, blank, std::span(planned).first(members)));
  const ClusterPlan plan = CO_TRY(plan_cluster(init));
  CO_TRY(check_assignments(*context, plan));
  std::vector<Member> wanted;
  wanted.reserve(planned.size());
  for (const PlannedBoard& board : planned) {
    const BoardRole role = wanted.size() < members ? BoardRole::member : BoardRole::worker;
    wanted.push_back({.name = board.name, .address = board.ip, .role = role});
  }
  if (plan.has_witness) wanted[members - 1].role = BoardRole::witness;
  const auto workers = CO_TRY(plan_workers(*context, plan, std::span(wanted).subspan(members)));
  CO_TRY(co_await check_virtual_ip_free(context, context->flags.get("virtual-ip"), {}));
  if (members < 3)
    context->progress(
        "warning: with fewer than three boards that vote, the loss of one stops the cluster");
  if (!context->flags.has("virtual-ip") && members > 1)
    context->progress("warning: without --virtual-ip, kubectl depends on board-1");
  if (!context->flags.has("address") && blank[0].is_card())
    context->progress(
        "warning: the boards keep their DHCP addresses for good; reserve them in the router");
  const auto boards = CO_TRY(co_await agree_on_boards(context, &found, wanted));
  CO_TRY(init_cluster(context->world, init));
  CO_TRY(log_in_at_home(*context));
  for (const Profile& worker : workers) CO_TRY(record_board(*context, worker));
  co_return by_name(wanted, boards);
}

/// A command that is run again may repeat --workers and --witness, but cannot change the roles.
Result<> check_recorded_roles(const Context& context, const Cluster& found,
                              const std::vector<Member>& wanted) {
  std::map<BoardRole, std::size_t> counts;
  for (const auto& [name, address] : recorded_boards(context))
    ++counts[role_of(context, found, name)];
  const Flags& flags = context.flags;
  const std::string witness = lower(flags.get("witness"));
  const auto is_named = [&](const Board& board) {
    return board.host == witness || board.fingerprint == witness;
  };
  const auto is_named_in_vain = [&](const Board& board) {
    return is_named(board) && board.role != BoardRole::witness;
  };
  const bool witness_differs = counts[BoardRole::witness] == 0 ||
                               std::ranges::any_of(found.boards, is_named_in_vain) ||
                               (std::ranges::any_of(found.spares, is_named) &&
                                !std::ranges::contains(wanted, BoardRole::witness, &Member::role));
  if ((flags.has("witness") && witness_differs) ||
      (flags.has("workers") && flags.get("workers") != std::to_string(counts[BoardRole::worker]))) {
    return refuse(
        "{} has other roles than --witness or --workers; `tripod board add` adds a board to its "
        "cluster",
        context.home());
  }
  return {};
}

/// The folder is of `tripod init`, or of an adoption that was interrupted.
Task<Result<Adoption>> plan_from_folder(Context* context) {
  context->progress(std::format("{} has a cluster's files already: they count in place of flags",
                                context->home()));
  CO_TRY(log_in_at_home(*context));
  const Cluster found = CO_TRY(co_await survey_without_doubt(context, Browse::always));
  std::vector<Member> wanted;
  for (const auto& [name, address] : recorded_boards(*context)) {
    if (found.find(name)) continue;
    const BoardRole role = role_of(*context, found, name);
    if (role == BoardRole::worker) {
      // Without a blank board, it is starting or it has been removed.
      if (!found.spares.empty()) wanted.push_back({.name = name, .address = address, .role = role});
      if (found.spares.empty()) context->progress("warning: " + name + " does not answer");
      continue;
    }
    const auto member = std::ranges::find(found.members, name, &Member::name);
    if (member != found.members.end() && member->started && found.spares.empty()) {
      // It is a member, and no blank board could be meant in its place: it may be starting.
      CO_TRY(co_await wait_until(context, {.host = address, .name = name}, "answers",
                                 [](const Board& now) { return !now.name.empty(); }));
      continue;
    }
    if (member == found.members.end() ? !found.members.empty() : member->started)
      co_return refuse(
          "{0} has been a member before; use `tripod board replace {0}` or `tripod recover`", name);
    wanted.push_back({.name = name, .address = address, .role = role});
  }
  CO_TRY(check_recorded_roles(*context, found, wanted));
  if (wanted.empty()) {
    if (!found.spares.empty()) context->progress("a blank board is left; see `tripod board add`");
    context->progress("all its boards are adopted, and stay as they are; see `tripod config set`");
    co_return Adoption();
  }
  const auto boards = CO_TRY(co_await agree_on_boards(context, &found, wanted));
  co_return by_name(wanted, boards);
}

/// The set-up page sends all fields with each attempt, but only those that made the keys count.
Result<> check_same_setup(const Context& context, bool has_keys) {
  os::Storage& storage = context.world.storage;
  const std::string file = context.home() + ".flags.json";
  std::vector<std::string_view> names = {"address", "encrypt-secrets", "no-pods"};
  names.insert(names.end(), std::begin(network_flags), std::end(network_flags));
  json::Value first = management::read_record(storage, file);
  if (has_keys && first.is_null())
    return refuse("a restore has begun on this board; run it again, or write the cards anew");
  std::string differing;
  for (const std::string_view name : names) {
    if (!has_keys) json::set(first, {name}, json::Value(context.flags.get(name)));
    if (const std::string value = text_at(first, name); value != context.flags.get(name))
      differing += std::format("\n  {}: {}", name, value.empty() ? "not set" : value);
  }
  if (!differing.empty()) {
    return refuse(
        "an earlier attempt has made the keys; write the cards anew, or enter its values again:{}",
        differing);
  }
  return management::write_private(storage, file, json::serialize(first));
}

/// Leaves the boards that are to become workers in `workers`.
Task<Result<Cluster>> start_members(Context* context, std::vector<NewWorker>* workers) {
  const std::string home = context->home();
  const bool has_keys = context->world.storage.exists(home + "/admin.conf");
  if (context->checkpoint.is_on_board()) CO_TRY(check_same_setup(*context, has_keys));
  auto planning = has_keys ? plan_from_folder(context) : plan_new_cluster(context);
  const Adoption adoption = CO_TRY(co_await std::move(planning));
  const std::string credentials = CO_TRY(console_for_new_cluster(*context, {}));
  std::vector<Change> changes;
  for (const auto& [name, board] : adoption.members) {
    Profile profile{.settings_file = std::format("{}/{}/tripod.ini", home, name),
                    .data_dir = management::data_folder};
    CO_TRY(load_folder(*context, home + "/" + name, profile));
    add_console(profile, credentials);
    Change change = CO_TRY(co_await prepare_board(context, board, std::move(profile), "keep"));
    changes.push_back(std::move(change));
  }
  *workers = adoption.workers;
  json::Array saved;
  for (const auto& [planned, board] : adoption.workers) {
    saved.push_back(json::Object{{"name", planned.name},
                                 {"address", planned.address},
                                 {"host", board.host},
                                 {"fingerprint", board.fingerprint}});
  }
  CO_TRY(context->checkpoint.save("workers", std::move(saved)));
  co_return co_await start_together(context, std::move(changes));
}

/// The same, once the board that runs the adoption has restarted as a member.
Task<Result<Cluster>> resume_adoption(Context* context, std::vector<NewWorker>* workers) {
  Cluster cluster = CO_TRY(co_await wait_for_members(context, boards_of_own_change(*context)));
  const json::Value saved = context->checkpoint.recall("workers");
  for (const json::Value& each : json::items_of(saved)) {
    const Member planned{.name = text_at(each, "name"),
                         .address = text_at(each, "address"),
                         .role = BoardRole::worker};
    if (cluster.find(planned.name)) continue;
    const Board board = co_await inspect(context, text_at(each, "host"));
    if (!board.answers() || board.fingerprint != text_at(each, "fingerprint"))
      co_return refuse(
          "the cluster runs, but the blank board for {} is gone from {}; `tripod board add` adds "
          "the workers",
          planned.name, board.host);
    workers->push_back({planned, board});
  }
  co_return cluster;
}

}  // namespace

Command discover(Context* context) {
  if (const auto known = context->log_in(); !known && context->flags.has("kubeconfig"))
    CO_TRY(known);
  const Cluster found = co_await survey(context, Browse::always);
  Table table = {{"ADDRESS", "OWNER", "NAME", "MODEL", "FINGERPRINT"}};
  json::Array items;
  for (const auto* boards : {&found.spares, &found.boards, &found.copies, &found.foreign}) {
    for (const Board& board : *boards) {
      using enum Board::Owner;
      if (board.owner == unknown) continue;
      const char* owner = board.owner == nobody                                    ? "unclaimed"
                          : boards != &found.copies && board.owner == this_cluster ? "this cluster"
                                                                                   : "claimed";
      const std::string model = board.status.model;
      table.push_back({board.host, owner, board.name, model, board.fingerprint});
      items.push_back(json::Object{{"address", board.host},
                                   {"owner", owner},
                                   {"name", board.name},
                                   {"model", model},
                                   {"fingerprint", board.fingerprint}});
    }
  }
  co_return Output{items.empty() ? "no board found on the local network\n" : format_table(table),
                   json::Object{{"boards", items}}, items.empty()};
}

Command adopt(Context* context) {
  if (context->flags.get("dir").empty())
    co_return refuse("--dir: expected the folder for the cluster's keys");
  const std::string home = context->home();
  std::vector<NewWorker> workers;
  auto starting = boards_of_own_change(*context).empty() ? start_members(context, &workers)
                                                         : resume_adoption(context, &workers);
  const Cluster cluster = CO_TRY(co_await std::move(starting));
  const Session entry = CO_TRY(context->session(context->admin.host, context->admin.port));
  CO_TRY(
      co_await retry(context, context->timeout, [&] { return ask(entry, "GET", "/version", {}); }));
  CO_TRY(co_await add_workers(context, &cluster, workers));
  co_return Output{
      std::format("The cluster is ready at {0}. Keep {1}: it has the keys.\n"
                  "  export KUBECONFIG={1}/admin.conf\n",
                  context->admin.server, home),
      json::Object{{"server", context->admin.server}, {"kubeconfig", home + "/admin.conf"}}};
}

}  // namespace tripod::operations
