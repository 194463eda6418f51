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
      return refuse({.field = "address"}, "{} has no address that it could keep; expected one",
                    describe(board));
  }
  return explain({.field = "address"}, plan_boards(request.address.value_or(join(current, ",")),
                                                   blank.size(), boards_max));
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
                             .topology = request.topology,
                             .network = completed_by_lease(request.network, blank[0])};
  if (!request.service_cidr.empty()) init.service_cidr = request.service_cidr;
  for (const PlannedBoard& each : members)
    init.addresses.push_back(std::format("{}/{}", each.ip, each.prefix_length));
  for (const auto& [flag, value] : protocol::to_command_line(init).flags) {
    if (printable(value) != value || value.contains('\n'))
      return refuse({.field = flag}, "expected one line");
  }
  init.dir = context.home();
  return init;
}

/// Whether every board accepts its settings with the command's assignments.
Result<> check_assignments(const Context& context, const TextList& settings,
                           const ClusterPlan& plan) {
  for (const std::string& setting : settings) {
    if (!plan.etcd_servers.empty() && !is_for_role(BoardRole::apiserver, setting))
      return refuse("{}: no board runs etcd", setting.substr(0, setting.find('=')));
  }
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

Result<> log_in_at_home(Context& context) {
  const std::string file = context.home() + "/admin.conf";
  auto config = TRY(kube::Kubeconfig::load(context.world.storage, std::span(&file, 1)));
  TRY(context.use_credentials(std::move(config)));
  return expect_recorded_cluster(context);
}

/// The keys and settings of a new cluster, for its folder.
struct NewFiles {
  protocol::InitCluster request;
  ClusterPlan cluster;
  std::vector<Profile> workers;
};

struct Adoption {
  Plan plan = {};
  std::map<std::string, Board> members = {};  // by the name that each gets
  std::vector<NewWorker> workers = {};
  std::optional<NewFiles> files = {};  // unless the folder has them
};

/// Decides who becomes what.
Task<Result<Adoption>> choose_boards(Context* context, const protocol::Adopt* request,
                                     const Cluster* found, std::vector<Member> wanted) {
  auto boards = CO_TRY(assign_boards({request->with}, *found, wanted));
  CO_TRY(assign_witness(*request, wanted, boards));
  CO_TRY(explain({.field = "with"}, check_own_board_votes(*context, wanted, boards)));
  Adoption adoption{CO_TRY(plan_adoption({*found, wanted, boards, has_recorded_id(*context)}))};
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    CO_TRY(co_await check_address_free(context, wanted[i].address, boards));
    if (wanted[i].role == BoardRole::worker) {
      adoption.workers.push_back({wanted[i], boards[i]});
    } else {
      adoption.members[wanted[i].name] = boards[i];
    }
  }
  const std::string& known = context->admin.host;
  const std::string notice = console_notice(
      *context, known.empty() ? request->network.virtual_ip.value_or(wanted[0].address) : known);
  if (!notice.empty()) adoption.plan.notes.emplace_back(trim(notice));
  co_return adoption;
}

/// It exists while write_files() has not ended. No board has got anything from the folder then.
std::string incomplete_marker(const Context& context) {
  return context.home() + "/.incomplete";
}

/// admin.conf comes last, so a folder that has it is whole.
Result<> write_files(Context& context, const NewFiles& files) {
  os::Storage& storage = context.world.storage;
  TRY(management::write_private(storage, incomplete_marker(context), ""));
  for (const Profile& worker : files.workers) {
    const std::string name = TRY(worker.config()).name;
    TRY(management::write_private(storage, std::format("{}/{}/tripod.ini", context.home(), name),
                                  worker.settings));
  }
  TRY(write_cluster(context.world, files.request, files.cluster));
  TRY(storage.remove_file(incomplete_marker(context)));
  return log_in_at_home(context);
}

Result<Profile> profile_at_home(const Context& context, const std::string& name) {
  const std::string folder = context.home() + "/" + name;
  Profile profile{.settings_file = folder + "/tripod.ini", .data_dir = management::data_folder};
  TRY(load_folder(context, folder, profile));
  return profile;
}

/// A folder without admin.conf may still have CAs, which a new cluster would take over. That is
/// right for those of `tripod pki init`, and wrong for those of another cluster.
Task<Result<>> check_keys_unused(const Context* context) {
  const std::string home = context->home();
  const auto keys = Authorities::read(context->world, home + "/pki/");
  const auto has = [&](const char* file) { return context->world.storage.exists(home + file); };
  if (!keys && has("/pki/ca.crt") && has("/pki/etcd-ca.crt"))
    co_return explain({.field = "dir"}, keys.error());
  if (!keys) co_return Result<>{};
  Context owner = *context;
  CO_TRY(log_in_as(owner, *keys, "https://unused", "kubernetes-admin"));
  owner.admin.host.clear();
  owner.admin.server_file = home + "/admin.conf";
  // The boards may be off. Only a set-up on a board knows that it has not handed out their files.
  const bool is_on_board = owner.checkpoint.is_on_board();
  if (!has_recorded_id(owner) && (recorded_boards(owner).empty() || is_on_board ||
                                  owner.world.storage.exists(incomplete_marker(owner)))) {
    const Cluster found = co_await survey(&owner, Browse::always);
    if (found.boards.empty() && found.copies.empty()) co_return Result<>{};
  }
  if (is_on_board)
    co_return refuse({.remedies = {remedy::advice("write its card again")}},
                     "an earlier attempt has left the keys of another cluster on this board");
  co_return refuse(
      {.field = "dir",
       .remedies = {remedy::add_board().after("if the old cluster is to get a board"),
                    remedy::advice(std::format(
                        "to finish its adoption, copy its kubeconfig to {}/admin.conf", home)),
                    remedy::advice("if no board has ever got these files, delete the folder")}},
      "{} has the keys of a cluster, but no admin.conf. A new cluster needs a new folder", home);
}

Task<Result<Adoption>> plan_new_cluster(Context* context, const protocol::Adopt* request) {
  CO_TRY(check_server_names(*context, request->names));
  CO_TRY(co_await check_keys_unused(context));
  const Cluster found = co_await survey(context, Browse::always);
  auto blank = CO_TRY(chosen_spares({request->with}, found));
  if (blank.empty()) {
    co_return refuse({.field = "boards"},
                     "no unclaimed board found. A new card needs a minute for its first start. "
                     "Where mDNS does not pass, name the boards' addresses{}",
                     found.unreachable);
  }
  const std::size_t members = blank.size() - CO_TRY(count_workers(*context, *request, blank));
  CO_TRY(order_for_witness(*request, blank, members));
  const auto planned = CO_TRY(plan_addresses_of(*request, blank));
  const auto init =
      CO_TRY(init_request(*context, *request, blank, std::span(planned).first(members)));
  ClusterPlan plan = CO_TRY(plan_cluster(context->world, init));
  plan.more_board_lines = CO_TRY(lease_lines(*request, blank));
  CO_TRY(check_assignments(*context, request->settings, plan));
  std::vector<Member> wanted;
  wanted.reserve(planned.size());
  for (std::size_t i = 0; i < planned.size(); ++i) {
    wanted.push_back({.name = i < members ? plan.boards[i].name
                                          : std::format("board-{}", i + 1 - plan.etcd_boards),
                      .address = planned[i].ip,
                      .role = i < members ? plan.role_of(i) : BoardRole::worker});
  }
  const auto workers =
      CO_TRY(plan_workers(*context, request->settings, plan, std::span(wanted).subspan(members)));
  const std::string virtual_ip = request->network.virtual_ip.value_or("");
  CO_TRY(explain({.field = "virtual-ip"}, check_host_address(*context, virtual_ip, blank)));
  CO_TRY(co_await check_virtual_ip_free(context, virtual_ip, {}));
  if (plan.etcd_servers.empty() &&
      std::ranges::count_if(wanted, protocol::votes, &Member::role) < 3)
    context->warn("with fewer than three boards that vote, the loss of one stops the cluster");
  if (members - plan.etcd_boards == 1 && request->topology.is_external())
    context->warn("with one API server, the loss of its board stops the cluster");
  if (!request->network.virtual_ip && members - plan.etcd_boards > 1)
    context->warn("without a virtual IP, the cluster's address works only while board-1 runs",
                  {.field = "virtual-ip"});
  if (!request->address && blank[0].is_card())
    context->warn("the boards keep their DHCP addresses for good; reserve them in the router");
  Adoption adoption = CO_TRY(co_await choose_boards(context, request, &found, wanted));
  adoption.files = NewFiles{init, plan, workers};
  co_return adoption;
}

/// A command that is run again may repeat --workers and --witness, but cannot change the roles.
Result<> check_recorded_roles(const Context& context, const protocol::Adopt& request,
                              const Cluster& found, const std::vector<Member>& wanted) {
  std::map<BoardRole, std::size_t> counts;
  for (const auto& [name, address] : recorded_boards(context))
    ++counts[role_of(context, found, name)];
  if ((request.topology.topology || request.topology.is_external()) &&
      request.topology.is_external() != (counts[BoardRole::apiserver] > 0))
    return refuse({.field = "topology"},
                  "the folder has the files of the other topology; expected a new folder");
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
         .remedies = {remedy::add_board().after("if the cluster is to get another board")}},
        "an earlier attempt has given the boards other roles; choose those again");
  }
  return {};
}

/// recorded_boards() leaves out a board whose settings cannot be read.
Result<> check_recorded_settings(const Context& context) {
  os::Storage& storage = context.world.storage;
  const auto recorded = recorded_boards(context);
  for (const std::string& name : TRY(storage.list(context.home()))) {
    if (recorded.contains(name) || !storage.exists(context.home() + "/" + name + "/tripod.ini"))
      continue;
    const Profile profile = TRY(profile_at_home(context, name));
    TRY(profile.config());
  }
  return {};
}

/// The folder is of `tripod init`, or of an adoption that was interrupted.
Task<Result<Adoption>> plan_from_folder(Context* context, const protocol::Adopt* request) {
  context->progress(std::format("{} has a cluster's files already: they count in place of flags",
                                context->home()));
  CO_TRY(log_in_at_home(*context));
  CO_TRY(check_recorded_settings(*context));
  const Cluster found = CO_TRY(co_await survey_without_doubt(context, Browse::always));
  std::vector<Member> wanted;
  for (const auto& [name, address] : recorded_boards(*context)) {
    if (found.find(name)) continue;
    const BoardRole role = role_of(*context, found, name);
    if (!protocol::votes(role)) {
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
          {.remedies = {found.has_quorum() ? remedy::replace_board(name) : remedy::recover()}},
          "{} has been a member before", name);
    // Before any board is claimed.
    Profile profile = CO_TRY(profile_at_home(*context, name));
    CO_TRY(assign_all(*context, profile, request->settings));
    CO_TRY(checked_config(profile));
    wanted.push_back({.name = name, .address = address, .role = role});
  }
  CO_TRY(check_recorded_roles(*context, *request, found, wanted));
  if (wanted.empty()) {
    if (!found.spares.empty()) context->progress("a blank board is left; see `tripod board add`");
    context->progress("all its boards are adopted, and stay as they are; see `tripod config set`");
    co_return Adoption{{.action = "All boards are adopted already."}};
  }
  co_return co_await choose_boards(context, request, &found, wanted);
}

/// The set-up page sends all fields with each attempt, but only those that made the keys count.
Result<> check_same_setup(const Context& context, protocol::Adopt request, bool has_keys) {
  os::Storage& storage = context.world.storage;
  const std::string file = context.home() + ".flags.json";
  json::Value first = management::read_record(storage, file);
  if (has_keys && first.is_null())
    return refuse("a restore has begun on this board; run it again, or rewrite the cards");
  std::string differing;
  ErrorDetails details;
  const protocol::RequestFields fields = protocol::fields_of(request);
  for (const std::string_view name : setup_flags) {
    const protocol::RequestField* field = protocol::find_flag(fields, name);
    CHECK(field != nullptr, name);
    const std::string given = join(field->texts(), ",");
    if (!has_keys) json::set(first, {name}, json::Value(given));
    const std::string value = text_at(first, name);
    if (ini::split_list(value) == ini::split_list(given)) continue;
    if (differing.empty()) details.field = name;
    differing += std::format("\n  {}: {}", name, value.empty() ? "not set" : value);
  }
  if (!differing.empty())
    return refuse(
        details,
        "an earlier attempt has made the keys; rewrite the cards, or enter its values again:{}",
        differing);
  if (request.dry_run) return {};
  return management::write_private(storage, file, json::serialize(first));
}

Task<Result<Adoption>> observe_adoption(Context* context, const protocol::Adopt* request) {
  context->begin_step("Checking the boards");
  const bool has_keys = context->world.storage.exists(context->home() + "/admin.conf");
  if (context->checkpoint.is_on_board()) CO_TRY(check_same_setup(*context, *request, has_keys));
  auto planning =
      has_keys ? plan_from_folder(context, request) : plan_new_cluster(context, request);
  co_return co_await std::move(planning);
}

/// Leaves the boards that are to become workers in `workers`.
Task<Result<Cluster>> start_members(Context* context, const protocol::Adopt* request,
                                    std::vector<NewWorker>* workers) {
  const Adoption adoption = CO_TRY(co_await observe_adoption(context, request));
  if (!adoption.members.empty() || !adoption.workers.empty()) {
    CO_TRY(co_await context->confirm(adoption.plan));
    context->begin_work(
        "adopt",
        {.description = "the adoption is incomplete, and the boards keep what they have got",
         .remedies = {remedy::advice("run it again to finish it")}});
  }
  if (adoption.files) CO_TRY(write_files(*context, *adoption.files));
  context->console.expect_steps(adoption.workers.empty() ? 3 : 4);
  context->begin_step("Giving the boards their keys");
  const std::string credentials =
      CO_TRY(console_for_new_cluster(*context, request->console_credentials_file, {}));
  std::vector<Change> changes;
  for (const auto& [name, board] : adoption.members) {
    Profile profile = CO_TRY(profile_at_home(*context, name));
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
      co_return refuse({.remedies = {remedy::add_board()}},
                       "the cluster runs, but the blank board for {} is gone from {}", planned.name,
                       board.host);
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
  CO_TRY(context->need_home());
  const std::string home = context->home();
  if (request.dry_run) {
    const Adoption adoption = CO_TRY(co_await observe_adoption(context, &request));
    context->confirmed_id.clear();
    co_return dry_run_output(adoption.plan);
  }
  std::vector<NewWorker> workers;
  auto starting = boards_of_own_change(*context).empty()
                      ? start_members(context, &request, &workers)
                      : resume_adoption(context, &workers);
  const Cluster cluster = CO_TRY(co_await std::move(starting));
  context->begin_step("Waiting for the cluster to answer");
  const Session entry = CO_TRY(context->session(context->admin.host, context->admin.port));
  // A list needs a quorum. The boards of an earlier run have not been waited for.
  kube::Client client = entry.client();
  CO_TRY(co_await retry(context, context->timeout,
                        [&] { return list_objects(client, resources::namespaces); }));
  if (!workers.empty()) context->begin_step("Adding the workers");
  CO_TRY(co_await add_workers(context, &cluster, workers, request.settings, Drain::evict));
  context->end_work("adopt");
  // A board that sets itself up keeps the keys.
  const std::string text = context->checkpoint.is_on_board()
                               ? std::format("The cluster is ready. Its console is at {}.",
                                             console_url(context->admin.host))
                               : std::format(
                                     "The cluster is ready at {0}. Keep {1}: it has the keys.\n  "
                                     "export KUBECONFIG={1}/admin.conf",
                                     context->admin.server, home);
  co_return Output{text + "\n", json::Object{{"server", context->admin.server},
                                             {"kubeconfig", home + "/admin.conf"}}};
}

}  // namespace tripod::operations
