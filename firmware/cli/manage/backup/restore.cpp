// `tripod restore`: a backup onto the boards of its cluster, or onto blank ones.

#include "firmware/appliance/boot/drop_ins.h"
#include "firmware/cli/commands/pki.h"
#include "firmware/cli/manage/backup/backup_file.h"
#include "firmware/cli/manage/client/steps.h"
#include "firmware/cli/manage/commands.h"

namespace tripod::cli::manage {
namespace {

constexpr std::size_t backup_bytes_max = std::size_t{1} << 31;

Result<Backup> open_backup(const Context& context) {
  const std::string& file = context.flags.plain()[0];
  const std::string passphrase =
      TRY(read_passphrase(context.world, context.flags.get("passphrase-file")));
  Bytes content = TRY(context.world.storage.read_file(file, backup_bytes_max));
  auto backup = decode_backup(context.world, std::move(content), passphrase);
  if (!backup) return wrap(file, backup.error());
  const auto key = context.world.storage.read_file(context.home() + "/pki/ca.key", 1 << 20);
  if (key && *key != backup->authorities.kubernetes.pair().key_pem)
    return refuse(
        "{} has other authorities than the backup, which is of another cluster or older than "
        "`tripod certs rotate`. It needs a new folder, and blank boards (`tripod board reset`)",
        context.home());
  return backup;
}

Result<> write_home(const Context& context, const Backup& backup, const std::string& kubeconfig) {
  TRY(backup.authorities.write(context.world, context.home() + "/pki/"));
  TRY(appliance::back_up(context.world.storage, context.admin.server_file, kubeconfig));
  return management::write_private(context.world.storage, context.admin.server_file, kubeconfig);
}

Task<Result<std::vector<Board>>> agree_on_targets(Context* context, const Backup* backup) {
  std::vector<Member> wanted;
  for (const Profile& profile : backup->site.profiles) {
    const node::Config config = CO_TRY(profile.config());
    wanted.push_back({.name = config.name, .address = config.apiserver.options.advertise_address});
  }
  const Cluster found = co_await survey(context, Browse::always);
  for (const Board& board : found.boards) {
    if (board.answers() && !std::ranges::contains(wanted, board.name, &Member::name))
      co_return refuse("{} is not in the backup; switch it off or reset it first", board.label());
  }
  auto boards = CO_TRY(assign_boards(*context, found, wanted));
  std::string plan = std::format("The cluster goes back to its state and settings of {}, on:",
                                 to_rfc3339(backup->time));
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (!boards[i].is_card() && boards[i].prefix_of(wanted[i].address).empty())
      co_return refuse("{} does not have {}; give the present addresses by --address",
                       wanted[i].name, wanted[i].address);
    CO_TRY(co_await check_address_free(context, wanted[i].address, boards));
    plan += std::format("\n  {} at {}: {}", wanted[i].name, wanted[i].address, describe(boards[i]));
  }
  CO_TRY(context->confirm(plan));
  co_return boards;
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

}  // namespace

Command restore(Context* context) {
  if (context->flags.get("dir").empty())
    co_return refuse("--dir: expected the folder for the cluster's keys");
  const os::World& world = context->world;
  const std::string home = context->home();
  Backup backup = CO_TRY(open_backup(*context));
  Site& site = backup.site;
  CO_TRY(relocate(*context, site, backup.authorities, "new"));
  const std::string kubeconfig =
      CO_TRY(log_in_as(*context, backup.authorities, site.server, "kubernetes-admin"));
  context->admin.server_file = home + "/admin.conf";
  const json::Value result =
      json::Object{{"server", site.server}, {"kubeconfig", home + "/admin.conf"}};
  if (context->flags.on("keys-only")) {
    CO_TRY(write_home(*context, backup, kubeconfig));
    co_return Output{
        "The backup is whole. " + home + " has its authorities and a new admin.conf.\n", result};
  }
  const auto boards = CO_TRY(co_await agree_on_targets(context, &backup));
  CO_TRY(write_home(*context, backup, kubeconfig));
  if (!world.storage.exists(home + "/pki/update.pub"))
    CO_TRY(make_update_key(world, home + "/pki"));
  const Bytes update_key = CO_TRY(world.storage.read_file(home + "/pki/update.pub", 4096));
  // With another cluster id, restored boards and those with the old data refuse each other.
  const std::string token = std::format("restored-{:016x}", world.entropy.next());
  std::vector<Change> changes;
  for (std::size_t i = 0; i < boards.size(); ++i) {
    Profile& profile = site.profiles[i];
    profile.files[profile.data_dir + "/pki/update.pub"] = update_key;
    CO_TRY(profile.set("etcd.initial-cluster-token", token));
    CO_TRY(co_await keep_hardware(context, boards[i], &profile));
    Change change = CO_TRY(co_await prepare_board(context, boards[i], profile, "restore"));
    progress(change.board.name + ": sending the snapshot");
    CO_TRY(co_await upload_snapshot(context, change.board, backup.snapshot_gz));
    changes.push_back(std::move(change));
  }
  const Cluster restored = CO_TRY(co_await start_together(context, std::move(changes)));
  CO_TRY(co_await announce(context, &restored, &site));
  co_return Output{
      std::format("The cluster is restored at {}.\n  export KUBECONFIG={}/admin.conf\n",
                  site.server, home),
      result};
}

}  // namespace tripod::cli::manage
