// Whether each claim has its data, and whether backups have them.

#include "firmware/health/diagnose.h"
#include "firmware/health/inventory.h"
#include "firmware/health/rules/rules.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

using protocol::Claim;

Remedy annotate_claim(const std::string& claim, std::string_view name, std::string_view value,
                      std::string_view purpose) {
  const std::string name_space = claim.substr(0, claim.find('/'));
  return remedy::external(
      std::format("kubectl annotate --overwrite {} {} {}={}",
                  name_space == ".retained" ? "pv" : "-n " + name_space + " pvc",
                  claim.substr(claim.find('/') + 1), name, value),
      std::format("ask whoever manages the application to {}", purpose));
}

void check_claim_folder(const ClusterFacts& facts, const InventoryEntry& entry, Problems& found) {
  const Claim& claim = entry.claim;
  const BoardFacts* board = facts.find(claim.node);
  const std::string backup = entry.last_good_backup();
  if (entry.presence == Presence::missing) {
    const bool has_repository = std::ranges::any_of(facts.boards, [](const BoardFacts& each) {
      return each.status.backup_scope == protocol::BackupScope::local_and_replicated;
    });
    found.push_back(
        {CheckId::claim_folder_missing,
         {board != nullptr ? claim.node : "", claim.claim},
         board != nullptr
             ? std::format("its folder on {} is gone", claim.node)
             : std::format("its folder is on {}, which has left the cluster", claim.node),
         {has_repository ? remedy::restore_lost_claim(claim.claim, backup)
                         : remedy::advice("the backup target does not hold it; restore it from a "
                                          "repository of restic that does"),
          remedy::advice("or delete the claim and its pods, to start with an empty one")}});
  }
  if (!entry.is_foreign) return;
  const protocol::FolderOrigin& origin = entry.folder->origin;
  found.push_back({CheckId::claim_folder_foreign,
                   {claim.node, claim.claim},
                   std::format("its folder on {} was restored from {} for another cluster, or "
                               "before this one's last restore",
                               claim.node, origin.backup),
                   {remedy::restore_claim(claim.claim, backup).after("if its files are old"),
                    remedy::back_up_now().after("if they are the right ones")}});
}

void check_orphaned_folder(const Inventory& inventory, const BoardFacts& board,
                           const std::string& path, Problems& found) {
  std::string message = "a folder belongs to no claim, and backups leave it out";
  for (const InventoryEntry& entry : inventory.entries) {
    if (!entry.claim.path.starts_with(path.substr(0, path.rfind('/') + 1))) continue;
    message = std::format("an earlier folder of {} may have data that are newer than any backup",
                          entry.claim.claim);
  }
  const std::string& data_dir = board.folders.data_dir;
  Remedy removal = path.starts_with(data_dir + "/volumes/")
                       ? remedy::remove_from_disk(board.name, path.substr(data_dir.size() + 1))
                       : remedy::advice("delete it");
  found.push_back(with_cause({CheckId::data_without_claim,
                              {board.name},
                              std::move(message),
                              {std::move(removal).after("if you do not need it")}},
                             path));
}

/// None while the cluster has no backups at all, which is a problem of its own.
std::optional<protocol::BackupScope> scope_of_backups(const ClusterFacts& facts, WallTime now) {
  for (const BoardFacts& board : facts.boards) {
    if (!board.is_removed && board.status.backup_interval_s) return board.status.backup_scope;
  }
  if (facts.last_backup(now).time.empty()) return std::nullopt;
  return protocol::BackupScope::replicated;
}

}  // namespace

Problems diagnose_backup_scope(const protocol::ClaimListing& listing, protocol::BackupScope scope) {
  std::vector<std::string> own;
  std::vector<std::string> others;
  for (const Claim& claim : listing.claims) {
    if (is_left_out(claim, scope))
      (claim.kind == Claim::Kind::other ? others : own).push_back(claim.claim);
  }
  Problems found;
  if (!own.empty()) {
    const bool is_off = scope == protocol::BackupScope::none;
    found.push_back(
        {CheckId::backup_skips_claims,
         {},
         std::format("backups have no files of {}, because {}", join(own, ", "),
                     is_off ? "they are set to leave out volumes"
                            : "only a repository of restic holds local-path claims"),
         {is_off ? remedy::set_setting("backup.volumes", "true", "include volumes in backups")
                 : remedy::choose_setting("backup.target", "restic:TARGET",
                                          "choose a target with restic"),
          annotate_claim(own.front(), protocol::backup_annotation, "false",
                         "exclude the claim from backups")
              .after("or accept that for each claim")}});
  }
  if (!others.empty()) {
    found.push_back(
        {CheckId::backup_skips_claims,
         {},
         std::format(
             "backups have no files of {}, because the class is neither local-path nor replicated",
             join(others, ", ")),
         {annotate_claim(others.front(), protocol::backup_annotation, "false",
                         "exclude the claim from backups")
              .after("back each up where it is stored, then")}});
  }
  return found;
}

std::optional<Problem> diagnose_claim_backup(const protocol::ClaimBackup& saved) {
  using Outcome = protocol::ClaimBackup::Outcome;
  const std::string good = saved.last_good.empty() ? "no backup has a good snapshot"
                                                   : "the last good one is " + saved.last_good;
  if (saved.outcome == Outcome::emptied) {
    return Problem{CheckId::claim_emptied,
                   {"", saved.claim},
                   "the last backup found it empty or nearly so, but earlier ones have data under "
                   "that name; " +
                       good,
                   {remedy::restore_claim(saved.claim, saved.last_good)
                        .after("if those are lost, stop its pods, then"),
                    remedy::back_up_now().after("if it has them again"),
                    annotate_claim(saved.claim, protocol::may_be_empty_annotation, "true",
                                   "mark the claim as one that may be empty")
                        .after("if that is intended")}};
  }
  if (saved.outcome != Outcome::inconsistent) return std::nullopt;
  return Problem{
      CheckId::claim_not_consistent,
      {"", saved.claim},
      std::format("its last backup is not consistent{}, because {}; {}",
                  saved.is_apart ? " with the other claims of its pod" : "", saved.detail, good),
      {annotate_claim(saved.claim, protocol::pause_annotation, "DURATION",
                      "allow backups a longer pause for the claim")
           .after("if the pause was too short"),
       remedy::back_up_now().after("or fix that cause, or stop its pods; then")}};
}

void check_claims(const ClusterFacts& facts, WallTime now, Problems& found) {
  const protocol::ClaimListing* listing = facts.claims();
  if (listing == nullptr) return;
  const Inventory inventory = inventory_of(facts, *listing, now);
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.claim.kind == Claim::Kind::local) check_claim_folder(facts, entry, found);
    if (!entry.backup || entry.claim.is_excluded) continue;
    const bool is_restored = entry.folder && !entry.folder->is_empty &&
                             !entry.folder->origin.backup.empty() &&
                             entry.folder->origin.version.id != entry.backup->folder_id;
    if (entry.backup->outcome == protocol::ClaimBackup::Outcome::emptied &&
        (entry.claim.may_be_empty || is_restored))
      continue;
    if (auto problem = diagnose_claim_backup(*entry.backup)) found.push_back(std::move(*problem));
  }
  for (const OrphanedFolder& orphan : inventory.orphans) {
    // Another cluster on the same machine may use it.
    const BoardFacts* board = facts.find(orphan.board);
    if (!board->status.shared_machine) check_orphaned_folder(inventory, *board, orphan.path, found);
  }
  for (const BoardFacts& board : facts.boards) {
    if (board.folders.error.empty()) continue;
    found.push_back(with_cause({CheckId::facts_missing,
                                {board.name},
                                "the folders of its claims cannot be listed",
                                {remedy::show_kernel_log(board.name).after("check its disk")}},
                               board.folders.error));
  }
  for (const std::string& sentence : listing->invalid_annotations)
    found.push_back({CheckId::claim_annotation_invalid,
                     {},
                     sentence,
                     {remedy::external("kubectl annotate --overwrite",
                                       "ask whoever manages the application to correct it")
                          .after("with a valid value")}});
  for (const protocol::ClassChange& change : listing->class_changes) {
    if (change.is_running) continue;
    found.push_back(
        {CheckId::claim_not_replicated,
         {"", change.claim},
         "it is still on one board, because its change to replicated has failed: " + change.failure,
         {remedy::replicate_claim(change.claim),
          remedy::cancel_class_change(change.claim).after("if you no longer want that")}});
  }
  if (const auto scope = scope_of_backups(facts, now))
    std::ranges::move(diagnose_backup_scope(*listing, *scope), std::back_inserter(found));
}

}  // namespace tripod::health
