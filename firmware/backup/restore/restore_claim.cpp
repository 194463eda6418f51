#include "firmware/backup/restore/restore_claim.h"

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/restic/claim_swap.h"
#include "firmware/backup/restore/replacement.h"
#include "firmware/backup/restore/restore_files.h"
#include "firmware/claims/volumes/room.h"
#include "firmware/claims/volumes/volume_plans.h"

namespace tripod::operations {
namespace {

struct ClaimRestore {
  Context* context;
  const Cluster* cluster;
  const Inventory* inventory;
  InventoryEntry entry;
  const RepositorySource* source;
  Claim saved;
  const protocol::RestoreVolume* request;
  Replacement* replacement;
};

Result<InventoryEntry> find_restorable_claim(const Inventory& inventory, std::string_view wanted) {
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.claim.claim != wanted && entry.claim.volume != wanted) continue;
    if (entry.claim.kind != Claim::Kind::other) return entry;
    return refuse("{} is neither of the class local-path nor replicated", entry.claim.claim);
  }
  if (!wanted.contains('/'))
    return refuse({.field = "NAMESPACE/CLAIM"},
                  "there is no bound claim {}; expected NAMESPACE/CLAIM", wanted);
  const protocol::Restore whole{.name_space = std::string(wanted.substr(0, wanted.find('/')))};
  return refuse({.field = "NAMESPACE/CLAIM",
                 .remedies = {remedy::ready_to_run(whole, "restore its namespace")
                                  .after("if it was deleted, choose a backup from before that")}},
                "there is no bound claim {}", wanted);
}

/// Only the inventory knows a last good backup from before the cluster's own restore.
std::optional<std::string> backup_for(const Context& context,
                                      const protocol::RestoreVolume& request,
                                      const InventoryEntry& entry) {
  std::string last_good = entry.last_good_backup();
  if (request.backup || request.source || request.from || !parse_backup_name(last_good) ||
      (!entry.is_foreign &&
       (entry.backup->outcome == protocol::ClaimBackup::Outcome::saved || entry.backup->is_apart)))
    return request.backup;
  if (!entry.is_foreign)
    context.warn(std::format("the backups after {} have no good snapshot of {}", last_good,
                             entry.claim.claim));
  return last_good;
}

/// `facts` has the claim's present data already. `board` is going to read the backup.
Task<Result<Plan>> make_restore_plan(const ClaimRestore* restore, Board board,
                                     ClaimRestoreFacts facts) {
  const RepositoryBackup& backup = restore->source->backup;
  const Claim& saved = restore->saved;
  const RepositoryAccess access = CO_TRY(restore->source->access_for(board));
  if (access.target != restore->source->access.target)
    restore->context->progress("the board will read " + access.target);
  CO_TRY(co_await restore->replacement->observe(&facts));
  facts.saved_claim = saved.claim;
  facts.time = parse_backup_name(backup.name).value().time;
  facts.saved_bytes = saved.used_bytes;
  facts.caveat = backup.caveat(saved);
  const RepositorySnapshot* files =
      find_snapshot(backup.snapshots, backup.name, saved.snapshot_path());
  if (files == nullptr) facts.contents = "none, because it is not backed up";
  if (files != nullptr && files->quality == SnapshotQuality::empty)
    facts.contents = "no data, because it was empty";
  co_return plan_claim_restore(facts, *restore->request);
}

Command report_restored(const ClaimRestore& restore, const std::string& board) {
  const Claim& claim = restore.entry.claim;
  return restore.replacement->finish({std::format("{} is restored on {}\n", claim.claim, board),
                                      json::Object{{"claim", claim.claim},
                                                   {"name", claim.volume},
                                                   {"board", board},
                                                   {"backup", restore.source->backup.name}}});
}

Command restore_replicated_claim(const ClaimRestore* restore) {
  const Claim& claim = restore->entry.claim;
  const VolumeListing listing = CO_TRY(co_await list_volumes(restore->context, restore->cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, claim.volume));
  const Plan plan = CO_TRY(
      co_await make_restore_plan(restore, *restore->cluster->ready_board(), {.volume = volume}));
  if (restore->request->dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await restore->context->confirm(plan));
  CO_TRY(co_await renew_lock(restore->context));
  const std::string board = CO_TRY(co_await restore->replacement->import(
      &listing, volume,
      import_of_files(restore->context, volume, restore->source, restore->saved)));
  co_return co_await report_restored(*restore, board);
}

/// A claim moves only if its folder is out of reach.
Task<Result<Board>> board_for_claim(const ClaimRestore* restore) {
  Claim claim = restore->entry.claim;
  const Result<Board> own = restore->cluster->find(claim.node);
  if (restore->entry.presence != Presence::missing) {
    if (own && !own->is_removed) co_return own;
    if (!restore->request->if_lost)
      co_return refuse(
          {.override_flag = "if-lost"},
          "{} is on {}: {}. Its folder may have survived with newer data. Go on only if that board "
          "is gone for good",
          claim.claim, claim.node, own ? "it has left the cluster" : own.error().message);
  }
  // A pod may mount several claims of its namespace.
  std::vector<std::string> preferred{claim.node};
  for (const InventoryEntry& other : restore->inventory->entries) {
    if (other.folder && other.claim.name_space() == claim.name_space())
      preferred.push_back(other.claim.node);
  }
  if (own && !own->is_removed &&
      (!own->is_ready() || std::ranges::count(preferred, claim.node) > 1))
    co_return own;
  claim.used_bytes = restore->saved.used_bytes;
  co_return co_await choose_board_by_room(restore->context, restore->cluster, {claim}, preferred);
}

Command restore_into_folder(const ClaimRestore* restore) {
  Context* context = restore->context;
  const InventoryEntry& entry = restore->entry;
  const Claim& claim = entry.claim;
  const Board board = CO_TRY(co_await board_for_claim(restore));
  const bool moves = board.name != claim.node;
  ClaimRestoreFacts facts{.board = claim.node,
                          .new_board = board.name,
                          .has_files = entry.folder && !entry.folder->is_empty,
                          .is_out_of_reach = entry.presence == Presence::unknown ||
                                             !restore->cluster->find(claim.node)};
  // Release 0.3.0 does not list its folders.
  if (entry.presence == Presence::unknown) facts.has_files = true;
  if (facts.has_files && !moves) facts.bytes = co_await measure_folder(context, board, claim.path);
  if (!board.status.has(protocol::Capability::replaced_data))
    facts.why_not_kept = board.name + " runs an older release";
  // The rest of a download that was killed is deleted first.
  const std::optional<std::uint64_t> rest =
      co_await measure_folder(context, board, download_folder_of(claim));
  const std::int64_t needed_bytes = std::max<std::int64_t>(
      0, restore->saved.used_bytes - static_cast<std::int64_t>(rest.value_or(0)));
  if (needed_bytes > 0 && !(restore->request->if_lost && facts.has_files))
    facts.lacking_bytes = needed_bytes - room_for_files(board, claim.path);
  facts.side_losses = plan_giving_way(board, needed_bytes, claim.path);
  const Plan plan = CO_TRY(co_await make_restore_plan(restore, board, std::move(facts)));
  if (restore->request->dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  CO_TRY(co_await renew_lock(context));
  if (moves && health::find_folder(board.folders, claim.path) != nullptr)
    CO_TRY(co_await set_folder_aside(context, board, claim));
  const bool is_restored =
      CO_TRY(co_await restore->replacement->pause().during(restore_claim_folder(
          context, board, claim, restore->source, restore->saved,
          restore->request->if_lost || moves ? ExistingFolder::keep : ExistingFolder::replace)));
  if (!is_restored && moves)
    co_return refuse("{} has a folder {} of unknown origin", board.name, claim.path);
  if (!is_restored) co_return report_not_lost(claim.claim, claim.volume, board.name);
  if (moves) {
    const Session session = CO_TRY(restore->cluster->api(*context));
    CO_TRY(co_await move_local_volume(context, session, claim.volume, board.name));
  }
  co_return co_await report_restored(*restore, board.name);
}

}  // namespace

Output report_not_lost(const std::string& claim, const std::string& volume,
                       const std::string& board) {
  return {std::format("{} has data on {}, and is left as it is\n", claim, board),
          json::Object{{"claim", claim}, {"name", volume}, {"board", board}, {"kept", true}}};
}

Command restore_one_claim(Context* context, Cluster cluster,
                          const protocol::RestoreVolume* request) {
  context->begin_step("Reading the backup");
  const Inventory inventory = CO_TRY(co_await take_inventory(context, &cluster));
  const InventoryEntry entry = CO_TRY(find_restorable_claim(inventory, request->claim));
  if (request->if_lost && entry.presence == Presence::present)
    co_return report_not_lost(entry.claim.claim, entry.claim.volume,
                              entry.boards.empty() ? "" : entry.boards.front());
  const Claim wanted = request->from ? Claim{*request->from} : entry.claim;
  const BackupSource source =
      CO_TRY(co_await open_source(context, request->source.value_or(""), &cluster, &request->target,
                                  backup_for(*context, *request, entry), &wanted));
  const RepositoryBackup& backup = source.repository->backup;
  const bool has_volume = std::ranges::contains(backup.index.claims, wanted.volume, &Claim::volume);
  Replacement replacement(context, &cluster, entry.claim.claim, request->stop_pods);
  const ClaimRestore restore{
      context,
      &cluster,
      &inventory,
      entry,
      source.repository.get(),
      CO_TRY(explain({.field = "backup"}, backup.find(has_volume ? wanted.volume : wanted.claim))),
      request,
      &replacement};
  if (restore.saved.is_excluded && !request->if_lost)
    co_return refuse("the backup has no files of {}, because of its annotation {}",
                     restore.saved.claim, backup_annotation);
  co_return co_await (entry.claim.kind == Claim::Kind::local ? restore_into_folder(&restore)
                                                             : restore_replicated_claim(&restore));
}

}  // namespace tripod::operations
