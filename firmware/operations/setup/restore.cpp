// `tripod restore`: a backup onto the boards of its cluster, or onto blank ones.

#include <algorithm>
#include <ranges>

#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/consoles/local_ca.h"
#include "firmware/backup/backup_file.h"
#include "firmware/backup/restore/restore_folders.h"
#include "firmware/etcd/server/origin/bootstrap.h"
#include "firmware/operations/cluster/address.h"
#include "firmware/operations/cluster/tokens.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/pki.h"
#include "firmware/operations/provisioning/problems.h"
#include "firmware/operations/provisioning/relocate.h"
#include "firmware/operations/provisioning/steps.h"
#include "firmware/operations/setup/foreign_snapshot.h"
#include "firmware/operations/setup/restore_plan.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"

namespace tripod::operations {
namespace {

using SavedVolumes = std::vector<SavedVolume>;

Result<Backup> open_backup(const Context& context, const protocol::Restore& request,
                           BackupReader& reader) {
  auto backup = reader.read_cluster(context.world);
  if (!backup) return backup;
  const auto key = context.world.storage.read_file(context.home() + "/pki/ca.key", 1 << 20);
  if (!key && key.error() != ErrorCode::not_found) return explain({.field = "dir"}, key.error());
  if (!key || *key == backup->authorities.kubernetes.pair().key_pem) return backup;
  if (request.keys_only)
    return refuse({.field = "dir"}, "{} has other CAs than the backup; expected a new folder",
                  context.home());
  return refuse(
      {.field = "FILE|TARGET",
       .remedies =
           {remedy::recover().after("if a board still has the data of the present cluster"),
            remedy::with_placeholder(protocol::ResetBoard{.board = "BOARD"}, "erase a board"),
            remedy::with_placeholder(protocol::Install{.unclaimed = true}, "make it blank")
                .after("if it is a machine with the package, before a restart of its service")}},
      "the folder of the keys has other CAs than the backup, which is of another cluster or older "
      "than a rotation of the CAs. It needs a new folder, and blank boards");
}

/// Returns the text of the new kubeconfig.
Result<std::string> log_in_with(Context& context, const Backup& backup) {
  std::string kubeconfig =
      TRY(log_in_as(context, backup.authorities, backup.site.server, "kubernetes-admin"));
  context.admin.server_file = context.home() + "/admin.conf";
  return kubeconfig;
}

Result<> write_kubeconfig(const Context& context, const std::string& kubeconfig) {
  TRY(management::back_up(context.world.storage, context.admin.server_file, kubeconfig));
  return management::write_private(context.world.storage, context.admin.server_file, kubeconfig);
}

/// Returns the replicated ones. Of a repository, only --keys-only reads the files here.
Task<Result<SavedVolumes>> check_saved_volumes(Context* context, const protocol::Restore* request,
                                               const BackupSource* source, BackupReader* reader) {
  if (request->no_volumes) co_return SavedVolumes();
  Result<SavedVolumes> saved = reader->check_volumes();
  if (const RepositorySource* repository = source->repository.get(); repository && saved) {
    for (const Claim& claim : repository->backup.index.claims) {
      if (claim.kind == Claim::Kind::replicated)
        saved->push_back({claim.volume, claim.claim, 0, "", claim.error});
    }
    if (request->keys_only) {
      const Result<> read = co_await repository->backup.check_files(context, &repository->restic);
      if (!read) saved = std::unexpected(read.error());
    }
  }
  if (saved) co_return saved;
  co_return refuse({.field = "FILE|TARGET", .override_flag = "no-volumes"},
                   "{}; the rest can be restored without the volumes", saved.error().message);
}

/// Where these boards read the files of claims. None if they read no files.
Result<std::set<std::string>> repository_targets(const protocol::Restore& request,
                                                 const BackupSource& source,
                                                 const std::vector<Board>& boards) {
  const RepositorySource* repository = source.repository.get();
  std::set<std::string> targets;
  if (repository == nullptr || repository->backup.index.claims.empty() || request.no_volumes)
    return targets;
  for (const Board& board : boards) targets.insert(TRY(repository->access_for(board)).target);
  return targets;
}

/// The claims of the running cluster that are not replicated, and that the backup lacks.
Task<TextList> find_unsaved_folders(Context* context, Cluster found, const BackupSource* source) {
  const Inventory inventory = co_await take_inventory_or_folders(context, &found);
  const std::vector<Claim> saved =
      source->repository ? source->repository->backup.index.claims : std::vector<Claim>();
  std::vector<std::string> unsaved;
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.claim.kind != Claim::Kind::replicated &&
        !std::ranges::contains(saved, entry.claim.volume, &Claim::volume))
      unsaved.push_back(entry.claim.claim);
  }
  for (const health::OrphanedFolder& orphan : inventory.orphans) {
    if (!found.has_quorum() && !std::ranges::contains(saved, orphan.path, &Claim::path))
      unsaved.push_back(printable(orphan.path));
  }
  co_return unsaved;
}

/// The restored boards get the secrets that they had, which may have been changed since.
void warn_of_old_secrets(const Context& context, const BackupSource& source) {
  const RepositorySource* repository = source.repository.get();
  if (repository == nullptr || !repository->configured) return;
  const RepositoryAccess& old = *repository->configured;
  const RepositoryAccess& given = repository->access;
  TextList settings;
  if (old.passphrase != given.passphrase) settings.emplace_back("backup.passphrase-file=@FILE");
  if (trim(old.credentials) != trim(given.credentials))
    settings.push_back(std::format("backup.{}-credentials-file=@FILE",
                                   old.target.starts_with("restic:s3:") ? "s3" : "rest"));
  if (old.target != given.target || settings.empty()) return;
  context.warn("the cluster has the secrets of the backup again, which are not those that you gave",
               {.remedies = {remedy::with_placeholder(protocol::SetConfig{.settings = settings},
                                                      "set up backups again")
                                 .after("if they are out of date")}});
}

/// A backup has no settings of workers. One that runs finds its cluster again by itself.
void report_workers(const Context& context, const protocol::Restore& request,
                    const Cluster& restored, Output& output) {
  std::set<std::string> missing;
  for (const Board& board : restored.boards) {
    if (board.is_worker() && !board.is_ready()) missing.insert(board.name);
  }
  for (const Board& board : restored.copies) {
    if (board.is_worker() && !board.is_ready()) missing.insert(board.name);
    if (!board.is_worker() || !board.is_ready() || missing.erase(board.name) == 0) continue;
    output.text += std::format("The worker {} stays with the original cluster.\n", board.name);
    output.remedies.push_back(remedy::remove_board(board.name));
  }
  for (const std::string& name : missing) {
    output.text += std::format(
        "The worker {} has not come to this cluster. Replace it, by itself or by a blank board.\n",
        name);
    output.remedies.push_back(remedy::replace_board(name));
  }
  if (std::ranges::any_of(restored.boards, &Board::is_worker) &&
      std::ranges::any_of(request.settings, is_for_workers))
    context.warn("workers keep their settings",
                 {.remedies = {remedy::choose_setting("SECTION.KEY", "VALUE", "change them")}});
}

/// Where the cluster was when the backup was made.
struct Origin {
  std::vector<std::string> addresses;
  std::string virtual_ip;
};

Result<Origin> origin_of(const Site& site) {
  Origin origin{.virtual_ip = site.virtual_ip};
  for (const Profile& profile : site.profiles)
    origin.addresses.push_back(TRY(profile.config()).address());
  return origin;
}

/// A new folder and new addresses are how a restore is rehearsed.
bool may_mean_copy(const Context& context, const protocol::Restore& request) {
  return request.address && !has_recorded_id(context) && recorded_boards(context).empty();
}

/// The boards that may be overwritten, and the blank ones.
Task<Result<Cluster>> find_targets(Context* context, const protocol::Restore* request,
                                   std::vector<std::string> addresses) {
  // Not the kubeconfig's server: a copy elsewhere may still have the original's virtual IP.
  for (const auto& [name, address] : recorded_boards(*context)) addresses.push_back(address);
  if (context->options.boards) addresses.clear();
  context->board_addresses = addresses;
  Cluster found = co_await survey(context, Browse::always);
  // A running cluster elsewhere is not meant when there are blank boards for the copy.
  const bool is_elsewhere = found.doubt == Doubt::elsewhere ||
                            (context->expected_ids.empty() && !context->options.boards &&
                             std::ranges::none_of(found.boards, [&](const Board& board) {
                               return std::ranges::contains(addresses, board.address);
                             }));
  if (is_elsewhere && !found.spares.empty())
    co_return Cluster{.spares = found.spares, .foreign = found.foreign, .copies = found.boards};
  if (may_mean_copy(*context, *request) && !context->options.boards && found.has_quorum() &&
      !found.spares.empty())
    co_return refuse({.field = "address"},
                     "the cluster runs at these addresses. A copy needs other ones; to overwrite "
                     "the cluster, name its boards");
  if (found.doubt != Doubt::none)
    found = CO_TRY(co_await survey_without_doubt(context, Browse::always));
  if (request->dry_run) co_return found;
  co_return co_await lock_boards(context, std::move(found), Browse::always);
}

/// A board of the original cluster that runs, and that the restore leaves alone.
Task<std::optional<Board>> find_original(Context* context, const protocol::Restore* request,
                                         const Cluster* found, Origin origin) {
  for (const Board& board : found->copies) {
    if (board.answers() && !board.is_worker() && may_mean_copy(*context, *request)) co_return board;
  }
  std::set<std::string> addresses(origin.addresses.begin(), origin.addresses.end());
  for (const auto& [name, address] : recorded_boards(*context)) addresses.insert(address);
  for (const std::string& address : addresses) {
    if (std::ranges::contains(found->boards, address, &Board::address)) continue;
    const Board board = co_await inspect(context, address);
    if (!board.name.empty() && !board.is_worker()) co_return board;
  }
  co_return std::nullopt;
}

/// A copy must take nothing from its original. Returns a note about what they still share.
Result<std::string> check_copy(const Context& context, const protocol::Restore& request,
                               const Site& site, const Origin& origin, const Board& original) {
  const std::string runs = std::format("the original cluster runs at {}", original.host);
  const bool is_its_folder =
      context.expected_ids.contains(original.status.cluster_id) ||
      std::ranges::contains(recorded_boards(context) | std::views::values, original.address);
  if (is_its_folder)
    return refuse({.field = "dir"}, "{}, and this is its folder; a copy needs a new one", runs);
  if (!site.virtual_ip.empty() && site.virtual_ip == origin.virtual_ip)
    return refuse({.field = "virtual-ip"}, "{} and has {}; a copy needs another virtual IP", runs,
                  site.virtual_ip);
  Profile profile = site.profiles.front();
  TRY(assign_all(context, profile, request.settings));
  const node::Config config = TRY(site.profiles.front().config());
  if (!config.controller_manager.load_balancer_pool.empty() && !request.network.load_balancer_pool)
    return refuse({.field = "load-balancer-pool"},
                  "{} and announces its pool; a copy needs other addresses for applications", runs);
  std::string note =
      as_sentence(runs) + " The copy runs the same pods, with the same shares and credentials.";
  if (!TRY(profile.config()).backup.target.empty())
    note += " It writes backups of its own to the same target, and removes none of the original's.";
  return note;
}

/// A DNS name leads to the original, so a copy is reached by its address.
Result<> replace_server_name(Site& site) {
  auto server = node::parse_endpoint(site.server);
  if (!server || boards::parse_ip(server->host)) return {};
  const Origin copy = TRY(origin_of(site));
  const std::string& shared = copy.virtual_ip;
  server->host = shared.empty() ? copy.addresses.front() : shared.substr(0, shared.find('/'));
  site.server = node::url_of(*server);
  return {};
}

/// The id that the restored members will compute.
Result<std::string> planned_id(const Profile& profile) {
  const node::Config config = TRY(profile.config());
  const etcd::ClusterPlan plan = TRY(etcd::plan_cluster(config.etcd.options));
  return std::format("{:016x}", plan.cluster);
}

struct RestorePlan {
  std::vector<Board> boards;  // in the order of the site's profiles
  std::vector<Member> left_out;
  Plan plan = {};
};

/// `facts` has the boards that were found, and the members of the backup.
Task<Result<RestorePlan>> plan_for_boards(Context* context, const protocol::Restore* request,
                                          Site* site, const BackupSource* source,
                                          RestoreFacts facts, Origin origin) {
  CO_TRY(choose_restore_targets(*request, *site, facts));
  CO_TRY(check_own_board_votes(*context, facts.wanted, facts.boards));
  if (const auto original = co_await find_original(context, request, &facts.found, origin)) {
    facts.copy_note = CO_TRY(check_copy(*context, *request, *site, origin, *original));
    CO_TRY(replace_server_name(*site));
  }
  facts.repository_targets = CO_TRY(repository_targets(*request, *source, facts.boards));
  facts.unsaved_folders = co_await find_unsaved_folders(context, facts.found, source);
  Plan plan = CO_TRY(plan_restore(facts));
  for (const Member& member : facts.wanted)
    CO_TRY(explain({.field = "address"},
                   co_await check_address_free(context, member.address, facts.boards)));
  if (site->virtual_ip != origin.virtual_ip)
    CO_TRY(explain({.field = "virtual-ip"},
                   co_await check_virtual_ip_free(context, site->virtual_ip, facts.boards)));
  const std::string notice = console_notice(
      *context, node::parse_endpoint(site->server).value_or(node::EtcdServer()).host);
  if (!notice.empty()) plan.notes.emplace_back(trim(notice));
  co_return RestorePlan{facts.boards, facts.left_out, std::move(plan)};
}

Task<Result<RestorePlan>> observe_restore(Context* context, const protocol::Restore* request,
                                          Backup* backup, const BackupSource* source,
                                          const SavedVolumes* saved, Origin origin) {
  std::vector<Member> wanted;
  std::vector<std::string> addresses;
  for (Profile profile : backup->site.profiles) {
    CO_TRY(assign_all(*context, profile, request->settings));
    const node::Config config = CO_TRY(checked_config(profile));
    addresses.push_back(config.address());
    wanted.push_back(
        {.name = config.name, .address = addresses.back(), .role = config.board_role()});
  }
  context->begin_step("Checking the boards");
  const Cluster found = CO_TRY(co_await find_targets(context, request, addresses));
  const RestoreFacts facts{
      .backup_time = backup->time, .saved = *saved, .found = found, .wanted = wanted};
  auto plan = co_await plan_for_boards(context, request, &backup->site, source, facts, origin);
  if (!plan) co_return offer_recovery(found, plan.error());
  co_return plan;
}

/// A board that has settings keeps those about its own hardware.
Task<Result<>> keep_hardware(Context* context, Board board, Profile* profile) {
  if (board.name.empty()) co_return Result<>{};
  const auto now = CO_TRY(co_await fetch_profile(context, board)).config();
  if (!now) co_return Result<>{};
  for (const auto& [name, value] : {std::pair("board.data-disk", now->board.data_disk),
                                    std::pair("board.interface", now->board.interface)}) {
    CO_TRY(
        profile->set(name, value.empty() ? std::nullopt : std::optional<std::string_view>(value)));
  }
  co_return Result<>{};
}

/// Gives the boards their settings and the snapshot, and waits until they are ready.
Task<Result<Cluster>> restore_members(Context* context, const protocol::Restore* request,
                                      Backup* backup, const BackupSource* source,
                                      std::vector<Board> boards, std::string kubeconfig) {
  const os::World& world = context->world;
  const std::string home = context->home();
  context->begin_work(
      "restore",
      {.description =
           "the restore is incomplete, so the boards may not agree on the cluster's state",
       .remedies = {remedy::advice("run it again to finish it")}});
  CO_TRY(backup->authorities.write(world, home + "/pki/"));
  Profile first = backup->site.profiles.front();
  CO_TRY(assign_all(*context, first, request->settings));
  const bool has_local_names = CO_TRY(first.config()).controller_manager.ingress.has_local_names;
  CO_TRY(restore_local_ca(*context, backup->site.profiles, has_local_names));
  if (!world.storage.exists(home + "/pki/update.pub"))
    CO_TRY(make_update_key(world, home + "/pki"));
  const Bytes update_key = CO_TRY(world.storage.read_file(home + "/pki/update.pub", 4096));
  // With another cluster id, restored boards and those with the old data refuse each other.
  const std::string token = std::format("restored-{:016x}", world.entropy.next());
  const std::string credentials = CO_TRY(console_for_new_cluster(
      *context, request->console_credentials_file, backup->site.profiles.front()));
  std::vector<Change> changes;
  std::vector<Board> blank;
  for (std::size_t i = 0; i < boards.size(); ++i) {
    Profile& profile = backup->site.profiles[i];
    profile.files[profile.data_dir + "/pki/update.pub"] = update_key;
    add_console(profile, credentials);
    const bool votes = CO_TRY(profile.config()).has(node::Role::etcd);
    if (votes) CO_TRY(profile.set("etcd.initial-cluster-token", token));
    CO_TRY(co_await keep_hardware(context, boards[i], &profile));
    Change change = CO_TRY(co_await prepare_board(context, boards[i], profile,
                                                  votes ? "restore" : "wipe", request->settings));
    context->begin_step("Sending the backup to " + change.board.name);
    if (votes) {
      context->progress(change.board.name + ": sending the snapshot");
      CO_TRY(co_await upload_snapshot(context, change.board, backup->snapshot_gz));
    }
    if (boards[i].name.empty()) blank.push_back(change.board);
    changes.push_back(std::move(change));
  }
  // An API server must not fill its caches from the members of before.
  std::ranges::stable_partition(changes, [](const Change& each) { return each.data == "restore"; });
  // A blank board shows its folders only to its owner.
  if (source->repository && !request->keep_folders && !request->no_volumes)
    CO_TRY(co_await set_foreign_folders_aside(context, &source->repository->backup, blank));
  CO_TRY(write_kubeconfig(*context, kubeconfig));
  // If this is interrupted, some boards have the old id and some the new one.
  context->expected_ids.insert(CO_TRY(planned_id(changes.front().next)));
  CO_TRY(record_cluster(*context, context->expected_ids));
  context->begin_step("Starting the boards");
  co_return co_await start_together(context, std::move(changes));
}

Task<Result<>> forget_boards(Context* context, const Cluster* restored,
                             std::vector<Member> left_out, Output* output) {
  for (const Member& member : left_out) {
    const Session session = CO_TRY(restored->api(*context));
    CO_TRY(co_await remove_node(session, member.name));
    protocol::ReplaceBoard replacement{.board = member.name, .address = member.address};
    if (member.role != BoardRole::member) replacement.role = member.role;
    output->text += member.name + " was left out.\n";
    output->remedies.push_back(
        remedy::ready_to_run(replacement, "add it again").after("once a blank board runs"));
  }
  co_return Result<>{};
}

/// The target may have a newer backup by the time that the restore is resumed.
Result<> save_plan(Context& context, const protocol::Restore& request, const RestorePlan& plan,
                   const Site& site, const BackupSource& source) {
  json::Array left_out;
  for (const Member& member : plan.left_out) {
    left_out.push_back(json::Object{{"name", member.name},
                                    {"address", member.address},
                                    {"witness", member.role == BoardRole::witness},
                                    {"role", name_of_role(member.role)}});
  }
  const bool is_file = source.label == request.source;
  return context.checkpoint.save("restore", json::Object{{"server", site.server},
                                                         {"backup", is_file ? "" : source.label},
                                                         {"leftOut", std::move(left_out)}});
}

/// It has no boards unless the board that runs the restore has restarted as a member.
RestorePlan recall_plan(const Context& context, Site& site) {
  RestorePlan plan{boards_of_own_change(context), {}};
  if (plan.boards.empty()) return plan;
  const json::Value saved = context.checkpoint.recall("restore");
  site.server = text_at(saved, "server");
  for (const json::Value& each : json::items_of(saved, "leftOut")) {
    plan.left_out.push_back(
        {.name = text_at(each, "name"),
         .address = text_at(each, "address"),
         .role = json::get_bool(each, "witness") ? BoardRole::witness : BoardRole::member});
    if (const json::Value* role = json::find(each, "role"))
      json::read_fields(*role, plan.left_out.back().role);
  }
  return plan;
}

/// The snapshot of an etcd that does not run on boards is for etcd's own tools.
Result<Output> restore_keys(Context& context, const protocol::Restore& request, Backup& backup,
                            const std::string& kubeconfig, json::Object result) {
  const std::string home = context.home();
  const bool writes_snapshot = !has_voter(backup.site);
  if (request.dry_run)
    return dry_run_output(
        {.action =
             std::format("This writes the backup's CAs{} and a new kubeconfig into the "
                         "folder, and changes no board.",
                         writes_snapshot ? ", its snapshot of etcd, its boards' files" : "")});
  TRY(backup.authorities.write(context.world, home + "/pki/"));
  TRY(restore_local_ca(context, backup.site.profiles, /*must_exist=*/false));
  TRY(write_kubeconfig(context, kubeconfig));
  const char* verdict = request.no_volumes ? "" : "The backup is whole. ";
  Output output{verdict + home + " has its CAs and a new admin.conf.\n", result};
  if (!writes_snapshot) return output;
  const std::string file = TRY(write_foreign_snapshot(context, backup));
  output.text += std::format("{} is its snapshot of the external etcd.\n", file);
  output.remedies = {
      remedy::external(
          std::format("etcdutl snapshot restore {} --bump-revision 1000000000 --mark-compacted",
                      file),
          "restore it on each member")
          .after("on each member, with its own name and URLs")};
  const std::string boards = TRY(write_saved_boards(context, backup));
  output.text += std::format("{} has the settings and keys of its boards.\n", boards);
  json::set(output.json, {"snapshot"}, json::Value(file));
  json::set(output.json, {"boardsFolder"}, json::Value(boards));
  return output;
}

}  // namespace

Command restore(Context* context, protocol::Restore request) {
  CO_TRY(context->need_home());
  const os::World& world = context->world;
  const std::string home = context->home();
  const std::string passphrase =
      CO_TRY(read_passphrase(world, request.target.passphrase_file.value_or("")));
  if (const std::string chosen = text_at(context->checkpoint.recall("restore"), "backup");
      !chosen.empty())
    request.backup = chosen;
  context->begin_step("Reading the backup");
  const BackupSource source = CO_TRY(
      co_await open_source(context, request.source, nullptr, &request.target, request.backup));
  context->progress("checking " + source.label);
  BackupReader reader(context->world.storage, source.path, passphrase);
  Backup backup = CO_TRY(open_backup(*context, request, reader));
  const SavedVolumes saved =
      CO_TRY(co_await check_saved_volumes(context, &request, &source, &reader));
  Site& site = backup.site;
  if (source.repository) source.repository->note_settings(site.profiles.front());
  const Origin origin = CO_TRY(origin_of(site));
  CO_TRY(relocate(*context, site, backup.authorities, "new", request.address, request.network));
  std::string kubeconfig = CO_TRY(log_in_with(*context, backup));
  CO_TRY(expect_recorded_cluster(*context));
  const auto result = [&] {
    return json::Object{{"server", site.server}, {"kubeconfig", home + "/admin.conf"}};
  };
  if (request.keys_only) co_return restore_keys(*context, request, backup, kubeconfig, result());
  CO_TRY(check_has_voter(request, site));
  RestorePlan plan = recall_plan(*context, site);
  const bool is_resumed = !plan.boards.empty();
  if (!is_resumed) {
    plan = CO_TRY(co_await observe_restore(context, &request, &backup, &source, &saved, origin));
    context->confirmed_id.clear();  // the restore makes a new one
    if (request.dry_run) co_return dry_run_output(plan.plan);
    CO_TRY(co_await context->confirm(plan.plan));
    CO_TRY(save_plan(*context, request, plan, site, source));
  }
  if (context->admin.server != site.server) kubeconfig = CO_TRY(log_in_with(*context, backup));
  auto starting =
      is_resumed ? wait_for_members(context, plan.boards)
                 : restore_members(context, &request, &backup, &source, plan.boards, kubeconfig);
  Cluster restored = CO_TRY(co_await std::move(starting));
  context->begin_step("Bringing back addresses, workers and volumes");
  CO_TRY(co_await announce(context, &restored, &site));
  restored = co_await wait_for_workers(context, std::move(restored));
  Output output{
      context->checkpoint.is_on_board()
          ? "The cluster is restored.\n"
          : std::format("The cluster is restored at {}.\n  export KUBECONFIG={}/admin.conf\n",
                        site.server, home),
      result()};
  warn_of_old_secrets(*context, source);
  report_workers(*context, request, restored, output);
  CO_TRY(co_await forget_boards(context, &restored, plan.left_out, &output));
  context->end_work("restore");
  co_return co_await restore_volumes({context, &restored, &source, &reader, saved, plan.left_out,
                                      std::move(output), request.no_volumes, request.keep_folders,
                                      request.with.has_value()});
}

}  // namespace tripod::operations
