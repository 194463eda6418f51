// `tripod discover` and `tripod adopt`: from blank boards to a cluster.

#include <algorithm>

#include "firmware/admin/consoles/console_access.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/init.h"
#include "firmware/operations/provisioning/problems.h"
#include "firmware/operations/provisioning/steps.h"
#include "firmware/operations/setup/adoption_plan.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"

namespace tripod::operations {
namespace {

/// The flags that go into the keys and settings, as home.flags.json names them.
constexpr std::string_view setup_flags[] = {
    "address",     "encrypt-secrets", "no-pods", "virtual-ip",   "gateway",
    "nameservers", "ntp-servers",     "names",   "service-cidr", "load-balancer-pool"};

protocol::NetworkOptions completed_by_lease(protocol::NetworkOptions network, const Board& board) {
  if (!board.is_card()) return network;
  const protocol::NetworkStatus& lease = board.status.network;
  if (!network.gateway) network.gateway = lease.gateway;
  if (!network.nameservers) network.nameservers = ini::split_list(lease.nameservers);
  if (!network.ntp_servers) network.ntp_servers = ini::split_list(lease.ntp_servers);
  return network;
}

/// The lines of [board] that keep those parts of the first board's lease which have no flag.
Result<std::string> lease_lines(const protocol::Adopt& request, const std::vector<Board>& blank) {
  const bool names_time_servers =
      request.network.ntp_servers ||
      std::ranges::any_of(request.settings, [](const std::string& each) {
        return lower(each).starts_with("board.ntp-servers=");
      });
  const protocol::NetworkStatus& lease = blank[0].status.network;
  const std::string texts = lease.fallback_ntp_servers + lease.search_domains;
  if (printable(texts) != texts || texts.contains('\n'))
    return refuse("{} reports a malformed DHCP lease", describe(blank[0]));
  std::string lines;
  if (!lease.fallback_ntp_servers.empty() && !names_time_servers)
    lines += std::format("fallback-ntp-servers = {}\n", lease.fallback_ntp_servers);
  const TextList leased_servers = ini::split_list(lease.nameservers);
  if (!lease.search_domains.empty() &&
      request.network.nameservers.value_or(leased_servers) == leased_servers)
    lines += std::format("search-domains = {}\n", lease.search_domains);
  const bool share_mtu = std::ranges::all_of(blank, [&](const Board& board) {
    return !board.is_card() || board.status.network.mtu == lease.mtu;
  });
  if (const auto mtu = lease.mtu.value_or(0); share_mtu && mtu != 0 && mtu != boards::mtu_default)
    lines += std::format("mtu = {}\n", mtu);
  return lines;
}

/// A name and an address for each blank board.
Result<std::vector<PlannedBoard>> plan_addresses_of(const protocol::Adopt& request,
                                                    const std::vector<Board>& blank) {
  std::vector<std::string> current;
  for (const Board& board : blank) {
    current.push_back(board.prefix_of(board.host));
    if (current.back().empty() && !request.address)
      return refuse(
          {.field = "address",
           .reason = std::format("The board at {} has no address that it could keep. Enter one.",
                                 board.host)},
          "{} has no address that it could keep; expected --address", describe(board));
  }
  auto planned =
      plan_boards(request.address.value_or(join(current, ",")), blank.size(), boards_max);
  if (!planned) {
    return explain({.field = "address", .reason = as_sentence(planned.error().message)},
                   wrap("--address", planned.error()).error());
  }
  return planned;
}

/// What the request does not say is taken from the boards' DHCP leases.
Result<protocol::InitCluster> init_request(const Context& context, const protocol::Adopt& request,
                                           const std::vector<Board>& blank,
                                           std::span<const PlannedBoard> members) {
  protocol::InitCluster init{.boards = std::ssize(members),
                             .names = request.names,
                             .encrypt_secrets = request.encrypt_secrets,
                             .pods = !request.no_pods,
                             .witness = request.witness.has_value(),
                             .network = completed_by_lease(request.network, blank[0])};
  if (!request.service_cidr.empty()) init.service_cidr = request.service_cidr;
  for (const PlannedBoard& each : members)
    init.addresses.push_back(std::format("{}/{}", each.ip, each.prefix_length));
  for (const auto& [flag, value] : protocol::to_command_line(init).flags) {
    if (printable(value) != value || value.contains('\n'))
      return refuse({.field = flag, .reason = "Enter one line of text."}, "--{}: expected one line",
                    flag);
  }
  init.dir = context.home();
  return init;
}

/// Whether every board accepts its settings with the command's assignments.
Result<> check_assignments(const Context& context, const TextList& settings,
                           const ClusterPlan& plan) {
  for (std::size_t i = 0; i < plan.boards.size(); ++i) {
    Profile profile{.settings_file = "tripod.ini", .data_dir = management::data_folder};
    profile.settings = board_ini(plan, i);
    TRY(assign_all(context, profile, settings));
    TRY(checked_config(profile));
  }
  return {};
}

/// Their settings, so that the folder has them if the adoption is interrupted.
Result<std::vector<Profile>> plan_workers(const Context& context, const TextList& settings,
                                          const ClusterPlan& plan,
                                          std::span<const Member> workers) {
  Profile model{.settings_file = "tripod.ini", .data_dir = management::data_folder};
  model.settings = board_ini(plan, 0);
  TRY(assign_all(context, model, settings));
  const node::Config member = TRY(model.config());
  const std::string server = server_for_workers(plan.virtual_ip, std::span(&member, 1));
  std::vector<Profile> profiles;
  for (const Member& worker : workers) {
    TRY(check_worker_address(member, worker.address));
    profiles.push_back(TRY(derive_worker_profile(model, worker, server)));
    TRY(checked_config(profiles.back()));
  }
  return profiles;
}

/// Shows who becomes what, and asks.
Task<Result<std::vector<Board>>> agree_on_boards(Context* context, const protocol::Adopt* request,
                                                 const Cluster* found, std::vector<Member> wanted) {
  auto boards = CO_TRY(assign_boards({request->with}, *found, wanted));
  CO_TRY(assign_witness(*request, wanted, boards));
  CO_TRY(explain({.field = "with"}, check_own_board_votes(*context, wanted, boards)));
  std::string plan = context->words("These boards get the keys of the cluster:",
                                    "These boards become your cluster:");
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
    plan +=
        context->words("\nThese become workers, which only run pods; --workers chooses how many:",
                       "\nThese become workers, which only run applications:") +
        workers;
  const std::string& known = context->admin.host;
  plan += console_notice(
      *context, known.empty() ? request->network.virtual_ip.value_or(wanted[0].address) : known);
  CO_TRY(co_await context->confirm_text(plan));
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

/// A folder without admin.conf may still have CAs, which a new cluster would take over. That is
/// right for those of `tripod pki init`, and wrong for those of another cluster.
Task<Result<>> check_keys_unused(const Context* context) {
  const std::string home = context->home();
  const auto keys = Authorities::read(context->world, home + "/pki/");
  if (!keys) co_return Result<>{};
  Context owner = *context;
  CO_TRY(log_in_as(owner, *keys, "https://unused", "kubernetes-admin"));
  owner.admin.host.clear();
  owner.admin.server_file = home + "/admin.conf";
  // The boards may be off. Only a set-up on a board knows that it has not handed out their files.
  if (!has_recorded_id(owner) &&
      (recorded_boards(owner).empty() || owner.checkpoint.is_on_board())) {
    const Cluster found = co_await survey(&owner, Browse::always);
    if (found.boards.empty() && found.copies.empty()) co_return Result<>{};
  }
  co_return refuse(
      {.reason = "An earlier attempt has left the keys of another cluster on this board. Write its "
                 "card again."},
      "{0} has the keys of a cluster, but no admin.conf. A new cluster needs a new --dir. `tripod "
      "board add` adds a board to the old one. To finish its adoption, copy its kubeconfig to "
      "{0}/admin.conf. If no board has ever got these files, delete the folder",
      home);
}

Task<Result<Adoption>> plan_new_cluster(Context* context, const protocol::Adopt* request) {
  CO_TRY(check_server_names(*context, request->names));
  CO_TRY(co_await check_keys_unused(context));
  const Cluster found = co_await survey(context, Browse::always);
  auto blank = CO_TRY(chosen_spares({request->with}, found));
  if (blank.empty()) {
    co_return refuse(
        {.field = "with",
         .reason = "No blank board was found. A new card takes a minute for its first start."},
        "no unclaimed board found. A new card needs a minute for its first start; "
        "--boards names addresses where mDNS does not pass{}",
        found.unreachable);
  }
  const std::size_t members = blank.size() - CO_TRY(count_workers(*context, *request, blank));
  CO_TRY(order_for_witness(*request, blank, members));
  const auto planned = CO_TRY(plan_addresses_of(*request, blank));
  const auto init =
      CO_TRY(init_request(*context, *request, blank, std::span(planned).first(members)));
  ClusterPlan plan = CO_TRY(plan_cluster(init));
  plan.more_board_lines = CO_TRY(lease_lines(*request, blank));
  CO_TRY(check_assignments(*context, request->settings, plan));
  std::vector<Member> wanted;
  wanted.reserve(planned.size());
  for (const PlannedBoard& board : planned) {
    const BoardRole role = wanted.size() < members ? BoardRole::member : BoardRole::worker;
    wanted.push_back({.name = board.name, .address = board.ip, .role = role});
  }
  if (plan.has_witness) wanted[members - 1].role = BoardRole::witness;
  const auto workers =
      CO_TRY(plan_workers(*context, request->settings, plan, std::span(wanted).subspan(members)));
  const std::string virtual_ip = request->network.virtual_ip.value_or("");
  CO_TRY(explain({.field = "virtual-ip"}, check_host_address(*context, virtual_ip, blank)));
  CO_TRY(co_await check_virtual_ip_free(context, virtual_ip, {}));
  if (members < 3)
    context->warn2("with fewer than three boards that vote, the loss of one stops the cluster",
                   "With fewer than three boards that vote, the loss of one stops the cluster.");
  if (!request->network.virtual_ip && members > 1)
    context->warn2("without --virtual-ip, kubectl depends on board-1",
                   "Without a virtual IP, the cluster's address works only while board-1 runs.");
  if (!request->address && blank[0].is_card())
    context->warn2(
        "the boards keep their DHCP addresses for good; reserve them in the router",
        "The boards keep their present addresses for good. Reserve them in your router.");
  const auto boards = CO_TRY(co_await agree_on_boards(context, request, &found, wanted));
  CO_TRY(write_cluster(context->world, init, plan));
  CO_TRY(log_in_at_home(*context));
  for (const Profile& worker : workers) CO_TRY(record_board(*context, worker));
  co_return by_name(wanted, boards);
}

/// A command that is run again may repeat --workers and --witness, but cannot change the roles.
Result<> check_recorded_roles(const Context& context, const protocol::Adopt& request,
                              const Cluster& found, const std::vector<Member>& wanted) {
  std::map<BoardRole, std::size_t> counts;
  for (const auto& [name, address] : recorded_boards(context))
    ++counts[role_of(context, found, name)];
  const std::string witness = lower(request.witness.value_or(""));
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
  if ((request.witness && witness_differs) ||
      (request.workers && std::cmp_not_equal(*request.workers, counts[BoardRole::worker]))) {
    return refuse(
        {.field = request.witness && witness_differs ? "witness" : "workers",
         .reason = "An earlier attempt has given the boards other roles. Choose those again, or "
                   "write the cards again."},
        "{} has other roles than --witness or --workers; `tripod board add` adds a board to its "
        "cluster",
        context.home());
  }
  return {};
}

/// The folder is of `tripod init`, or of an adoption that was interrupted.
Task<Result<Adoption>> plan_from_folder(Context* context, const protocol::Adopt* request) {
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
      if (found.spares.empty()) context->warn(name + " does not answer");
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
          {.reason = std::format("{0} has been a member before. Open the console of another board, "
                                 "and replace {0} there.",
                                 name)},
          "{0} has been a member before; use `tripod board replace {0}` or `tripod recover`", name);
    wanted.push_back({.name = name, .address = address, .role = role});
  }
  CO_TRY(check_recorded_roles(*context, *request, found, wanted));
  if (wanted.empty()) {
    if (!found.spares.empty()) context->progress("a blank board is left; see `tripod board add`");
    context->progress("all its boards are adopted, and stay as they are; see `tripod config set`");
    co_return Adoption();
  }
  if (found.members.empty() && has_recorded_id(*context)) {
    context->warn2(
        "the cluster of this folder has run before, but does not answer. This starts an "
        "empty one with the same keys, so its old boards must stay off",
        "This cluster has run before, but does not answer. This starts an empty one with the same "
        "keys, so its old boards must stay off.");
  }
  const auto boards = CO_TRY(co_await agree_on_boards(context, request, &found, wanted));
  co_return by_name(wanted, boards);
}

Explanation explain_earlier_value(const protocol::RequestField& field, const std::string& value) {
  std::string remedy = value.empty() ? "Leave this empty" : "Enter " + value;
  if (field.is_switch()) remedy = "Change this back";
  return {.field = std::string(field.name),
          .reason = std::format("An earlier attempt has made the keys with another value here. {}, "
                                "or write the cards again.",
                                remedy)};
}

/// The set-up page sends all fields with each attempt, but only those that made the keys count.
Result<> check_same_setup(const Context& context, protocol::Adopt request, bool has_keys) {
  os::Storage& storage = context.world.storage;
  const std::string file = context.home() + ".flags.json";
  json::Value first = management::read_record(storage, file);
  if (has_keys && first.is_null())
    return refuse("a restore has begun on this board; run it again, or rewrite the cards");
  std::string differing;
  Explanation shown;
  const protocol::RequestFields fields = protocol::fields_of(request);
  for (const std::string_view name : setup_flags) {
    const protocol::RequestField* field = protocol::find_flag(fields, name);
    CHECK(field != nullptr, name);
    const std::string given = join(field->texts(), ",");
    if (!has_keys) json::set(first, {name}, json::Value(given));
    const std::string value = text_at(first, name);
    if (ini::split_list(value) == ini::split_list(given)) continue;
    if (differing.empty()) shown = explain_earlier_value(*field, value);
    differing += std::format("\n  {}: {}", name, value.empty() ? "not set" : value);
  }
  if (!differing.empty()) {
    return refuse(
        std::move(shown),
        "an earlier attempt has made the keys; rewrite the cards, or enter its values again:{}",
        differing);
  }
  return management::write_private(storage, file, json::serialize(first));
}

/// Leaves the boards that are to become workers in `workers`.
Task<Result<Cluster>> start_members(Context* context, const protocol::Adopt* request,
                                    std::vector<NewWorker>* workers) {
  const std::string home = context->home();
  context->begin_step("Checking the boards");
  const bool has_keys = context->world.storage.exists(home + "/admin.conf");
  if (context->checkpoint.is_on_board()) CO_TRY(check_same_setup(*context, *request, has_keys));
  auto planning =
      has_keys ? plan_from_folder(context, request) : plan_new_cluster(context, request);
  const Adoption adoption = CO_TRY(co_await std::move(planning));
  context->console.expect_steps(adoption.workers.empty() ? 3 : 4);
  context->begin_step("Giving the boards their keys");
  const std::string credentials =
      CO_TRY(console_for_new_cluster(*context, request->console_credentials_file, {}));
  std::vector<Change> changes;
  for (const auto& [name, board] : adoption.members) {
    Profile profile{.settings_file = std::format("{}/{}/tripod.ini", home, name),
                    .data_dir = management::data_folder};
    CO_TRY(load_folder(*context, home + "/" + name, profile));
    add_console(profile, credentials);
    Change change = CO_TRY(
        co_await prepare_board(context, board, std::move(profile), "keep", request->settings));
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
  context->begin_step("Starting the boards");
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
          {.reason = std::format(
               "The cluster runs, but the blank board at {} is gone. Add the workers under Boards.",
               board.host)},
          "the cluster runs, but the blank board for {} is gone from {}; `tripod board add` adds "
          "the workers",
          planned.name, board.host);
    workers->push_back({planned, board});
  }
  co_return cluster;
}

}  // namespace

Command discover(Context* context, protocol::Discover) {
  if (const auto known = context->log_in(); !known && context->options.kubeconfig) CO_TRY(known);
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

Command adopt(Context* context, protocol::Adopt request) {
  if (context->options.dir.value_or("").empty())
    co_return refuse("--dir: expected the folder for the cluster's keys");
  const std::string home = context->home();
  std::vector<NewWorker> workers;
  auto starting = boards_of_own_change(*context).empty()
                      ? start_members(context, &request, &workers)
                      : resume_adoption(context, &workers);
  const Cluster cluster = CO_TRY(co_await std::move(starting));
  context->begin_step("Waiting for the cluster to answer");
  const Session entry = CO_TRY(context->session(context->admin.host, context->admin.port));
  CO_TRY(
      co_await retry(context, context->timeout, [&] { return ask(entry, "GET", "/version", {}); }));
  if (!workers.empty()) context->begin_step("Adding the workers");
  CO_TRY(co_await add_workers(context, &cluster, workers, request.settings, Drain::evict));
  const std::string text = context->words(
      std::format("The cluster is ready at {0}. Keep {1}: it has the keys.\n  export "
                  "KUBECONFIG={1}/admin.conf",
                  context->admin.server, home),
      std::format("The cluster is ready. Its console is at {}.", console_url(context->admin.host)));
  co_return Output{text + "\n", json::Object{{"server", context->admin.server},
                                             {"kubeconfig", home + "/admin.conf"}}};
}

}  // namespace tripod::operations
