#include "firmware/backup/restore/restore_folders.h"

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/backup/restore/restore_files.h"
#include "firmware/claims/volumes/room.h"

namespace tripod::operations {
namespace {

using health::Lineage;

Result<Claim> saved_files_of(const VolumeRestore& restore, const Claim& claim) {
  if (restore.source->repository) return restore.source->repository->backup.find(claim.volume);
  return refuse("a backup file has no files of local-path claims");
}

void report_existing_folder(VolumeRestore& restore, const Claim& claim,
                            const protocol::ClaimFolder& folder) {
  const Result<Claim> saved = saved_files_of(restore, claim);
  if (!saved || saved->is_excluded)
    return restore.report(
        claim.claim, RestoreOutcome::kept,
        "the backup has no files of it; its folder is there, and is left as it is");
  const RepositoryBackup& backup = restore.source->repository->backup;
  const Lineage lineage = health::lineage_of(folder.origin, *saved, backup.name);
  const std::string origin = "its folder " + health::describe_lineage(lineage, folder.origin);
  const bool is_emptied =
      folder.is_empty &&
      find_snapshot(backup.snapshots, backup.name, saved->snapshot_path())->quality !=
          SnapshotQuality::empty;
  if (!is_emptied && (lineage == Lineage::same || lineage == Lineage::restored))
    return restore.report(claim.claim, RestoreOutcome::kept,
                          origin + ", and keeps what was written since");
  restore.report(
      claim.claim, RestoreOutcome::undecided,
      std::format("{}. It is left as it is. For the backup's files instead, stop its pods first",
                  is_emptied ? "its folder is empty, but the backup has data"
                             : origin + ", so it may be older than the backup"));
  restore.advise(claim, false);
  if (!restore.keeps_folders && (is_emptied || lineage == Lineage::other))
    restore.output.exit_code = 1;
}

bool is_node_left_out(const VolumeRestore& restore, const std::string& node) {
  if (std::ranges::contains(restore.left_out, node, &Member::name)) return true;
  const auto board = std::ranges::find(restore.cluster->boards, node, &Board::name);
  if (board == restore.cluster->boards.end() || board->answers() ||
      restore.cluster->stranded_worker(node) != nullptr)
    return false;
  return restore.leaves_absent_workers_out ||
         std::ranges::contains(restore.cluster->copies, node, &Board::name);
}

/// --with names all boards that are left, but a worker may be merely off.
Task<void> ask_about_absent_workers(VolumeRestore* restore, const Inventory* inventory) {
  std::string lines;
  for (const InventoryEntry& entry : inventory->entries) {
    const Claim& claim = entry.claim;
    if (claim.kind == Claim::Kind::local && is_node_left_out(*restore, claim.node) &&
        saved_files_of(*restore, claim) &&
        !std::ranges::contains(restore->left_out, claim.node, &Member::name) &&
        !std::ranges::contains(restore->cluster->copies, claim.node, &Board::name))
      lines += std::format("\n  {} on {}", claim.claim, claim.node);
  }
  if (lines.empty() || restore->skips_data) co_return;
  const Plan plan{
      .action = "This moves these claims to other boards, with the backup's files:" + lines,
      .notes = {
          "They are on workers that do not answer, where their folders may have survived with "
          "newer data. To wait for the workers instead, answer no."}};
  restore->leaves_absent_workers_out = (co_await restore->context->confirm(plan)).has_value();
}

/// Reports the claim, unless its folder is to be restored. Then it returns the saved files.
std::optional<Claim> triage_claim(VolumeRestore& restore, const InventoryEntry& entry) {
  const Claim& claim = entry.claim;
  if (entry.folder) {
    report_existing_folder(restore, claim, *entry.folder);
    return std::nullopt;
  }
  const Result<Claim> saved = saved_files_of(restore, claim);
  const bool is_gone = entry.presence == Presence::missing || is_node_left_out(restore, claim.node);
  if (!is_gone && (!saved || !restore.cluster->find(claim.node))) {
    restore.report(
        claim.claim, RestoreOutcome::undecided,
        std::format("{} cannot be asked, so its folder may have survived with newer data; {}",
                    claim.node,
                    saved ? "start that board if you can, and then restore the claim"
                          : saved.error().message));
    if (saved && !saved->is_excluded && !restore.skips_data) restore.output.exit_code = 1;
  } else if (restore.skips_data) {
    restore.report(claim.claim, RestoreOutcome::skipped, "its files were not restored");
  } else if (!saved) {
    restore.report(claim.claim,
                   claim.is_excluded ? RestoreOutcome::unsaved : RestoreOutcome::failed,
                   "its folder is gone, and " + saved.error().message);
  } else {
    return *saved;
  }
  restore.advise(claim, true);
  return std::nullopt;
}

Task<Result<>> restore_folder_on(VolumeRestore* restore, Board board, Claim claim) {
  Context* context = restore->context;
  const RepositorySource* repository = restore->source->repository.get();
  const Claim saved = CO_TRY(saved_files_of(*restore, claim));
  const bool moves = board.name != claim.node;
  const protocol::ClaimFolder* found = health::find_folder(board.folders, claim.path);
  if (found != nullptr && moves && !restore->keeps_folders) {
    const Lineage lineage = health::lineage_of(found->origin, saved, repository->backup.name);
    if (lineage != Lineage::same && lineage != Lineage::restored)
      CO_TRY(co_await set_folder_aside(context, board, claim));
  }
  const bool is_restored = CO_TRY(co_await restore_claim_folder(context, board, claim, repository,
                                                                saved, ExistingFolder::keep));
  if (moves) {
    const Session session = CO_TRY(restore->cluster->api(*context));
    CO_TRY(co_await move_local_volume(context, session, claim.volume, board.name));
  }
  if (is_restored) restore->report_restored(claim.claim, saved, board.name);
  if (!is_restored)
    report_existing_folder(*restore, claim, found != nullptr ? *found : protocol::ClaimFolder());
  co_return Result<>{};
}

/// The claims that one namespace had on one node. They stay together for its pods.
struct LostClaims {
  std::vector<Claim> lost = {};  // with the `used_bytes` of the backup
  std::int64_t used_bytes = 0;
  bool is_pinned = false;  // some of its folders are, or may be, on its board
};

Task<void> restore_claim_group(VolumeRestore* restore, const Cluster* cluster, LostClaims group) {
  const Claim& first = group.lost.front();
  // An earlier run may have moved them already.
  std::vector<std::string> preferred{first.node};
  for (const Board& each : cluster->boards) {
    if (health::find_folder(each.folders, first.path) != nullptr) preferred.push_back(each.name);
  }
  Result<Board> board = cluster->find(first.node);
  if (!board || (board->is_ready() && !group.is_pinned)) {
    Result<Board> chosen =
        co_await choose_board_by_room(restore->context, cluster, group.lost, preferred);
    if (chosen || !board) board = std::move(chosen);
  }
  for (const Claim& claim : group.lost) {
    Result<> done = board.transform([](const Board&) {});
    if (done) done = co_await restore_folder_on(restore, *board, claim);
    if (done) continue;
    restore->report(claim.claim, RestoreOutcome::failed, done.error().message);
    restore->advise(claim, true);
  }
}

}  // namespace

AsidePlan plan_setting_aside(const RepositoryBackup& backup, const std::vector<Board>& boards) {
  AsidePlan aside{
      {.action = "These blank boards still have folders of claims:",
       .notes = {"They are renamed, not deleted, and the claims get the backup's files. "
                 "To use these folders instead, answer no."}}};
  for (const Board& board : boards) {
    const protocol::FolderReport& report = board.folders;
    std::uint64_t needed_bytes = 0;
    for (const Claim& saved : backup.index.claims) {
      const protocol::ClaimFolder* folder = health::find_folder(report, saved.path);
      if (folder == nullptr || saved.is_excluded || !saved.error.empty()) continue;
      const Lineage lineage = health::lineage_of(folder->origin, saved, backup.name);
      // Such a folder may be better than what would take its place.
      const std::uint64_t with_it = needed_bytes + static_cast<std::uint64_t>(saved.used_bytes);
      if (lineage == Lineage::same || !backup.caveat(saved).empty() ||
          std::cmp_greater(with_it, room_for_files(board, saved.path)))
        continue;
      needed_bytes = with_it;
      aside.folders.emplace_back(board, saved);
      aside.plan.action += std::format("\n  {}: the folder of {} {}", board.name, saved.claim,
                                       health::describe_lineage(lineage, folder->origin));
    }
  }
  return aside;
}

Task<Result<>> set_foreign_folders_aside(Context* context, const RepositoryBackup* backup,
                                         std::vector<Board> boards) {
  for (Board& board : boards)
    board.folders = co_await list_folders(context, board, backup->index.claims);
  const AsidePlan aside = plan_setting_aside(*backup, boards);
  if (aside.folders.empty()) co_return Result<>{};
  // A script lacks the answer, which is what the error says.
  const std::string override_flag = context->console.is_interactive() ? "keep-folders" : "";
  CO_TRY(explain({.override_flag = override_flag}, co_await context->confirm(aside.plan)));
  for (const auto& [board, claim] : aside.folders)
    CO_TRY(co_await set_folder_aside(context, board, claim));
  co_return Result<>{};
}

Task<Result<>> set_folders_aside_before_joining(Context* context, Cluster cluster, Board board) {
  std::erase_if(cluster.boards, [&](const Board& each) { return each.name == board.name; });
  const Result<ClaimListing> listing = co_await list_claims(context, &cluster);
  if (!listing) co_return Result<>{};  // `tripod status` reports such a folder, too
  board.folders = co_await list_folders(context, board, listing->claims);
  board.status.cluster_id = cluster.id;
  cluster.boards.push_back(board);
  const Inventory inventory =
      health::inventory_of(facts_of(cluster), *listing, context->world.clock.wall_now());
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.claim.node != board.name || !entry.is_foreign || entry.last_good_backup().empty())
      continue;
    const std::string question = std::format(
        "This machine has a folder of {} that was restored from {} for another cluster. It is "
        "renamed, not deleted. To let the claim use it instead, answer no.",
        entry.claim.claim, entry.folder->origin.backup);
    if (!co_await context->confirm({question})) continue;
    CO_TRY(co_await set_folder_aside(context, board, entry.claim));
    context->warn(
        entry.claim.claim + " has no files until it is restored",
        {.remedies = {remedy::restore_lost_claim(entry.claim.claim, entry.last_good_backup())
                          .after("afterwards")}});
  }
  co_return Result<>{};
}

Task<Result<>> restore_folders(VolumeRestore* restore) {
  Context* context = restore->context;
  Cluster cluster = *restore->cluster;
  // The boards list their volumes only a moment after their start.
  const Inventory inventory = CO_TRY(
      co_await retry(context, context->timeout, [&] { return take_inventory(context, &cluster); }));
  co_await ask_about_absent_workers(restore, &inventory);
  std::map<std::pair<std::string, std::string>, LostClaims> by_place;
  for (const InventoryEntry& entry : inventory.entries) {
    const Claim& claim = entry.claim;
    if (claim.kind == Claim::Kind::other && !claim.is_excluded)
      restore->report(claim.claim, RestoreOutcome::unsaved,
                      "no backup has its data, because it is neither local-path nor replicated");
    if (claim.kind != Claim::Kind::local) continue;
    LostClaims& group = by_place[{claim.node, claim.name_space()}];
    if (entry.presence != Presence::missing) group.is_pinned = true;
    const std::optional<Claim> saved = triage_claim(*restore, entry);
    if (!saved) continue;
    group.lost.push_back(claim);
    group.lost.back().used_bytes = saved->used_bytes;
    group.used_bytes += saved->used_bytes;
  }
  std::vector<LostClaims> groups;
  for (auto& [place, group] : by_place) {
    if (!group.lost.empty()) groups.push_back(std::move(group));
  }
  // A board's own claims get its room first, and then the largest of those that move.
  std::ranges::stable_sort(groups, std::greater(), [&](const LostClaims& group) {
    return std::pair(cluster.find(group.lost.front().node).has_value(), group.used_bytes);
  });
  for (const LostClaims& group : groups) co_await restore_claim_group(restore, &cluster, group);
  const Inventory after = (co_await take_inventory(context, &cluster)).value_or(inventory);
  for (const health::OrphanedFolder& orphan : after.orphans)
    restore->output.text += std::format("warning: {} on {} has data, and belongs to no claim\n",
                                        printable(orphan.path), orphan.board);
  co_return Result<>{};
}

}  // namespace tripod::operations
