#include "firmware/health/inventory.h"

#include <format>

#include "firmware/health/volume_view.h"
#include "firmware/protocol/volume_report.h"

namespace tripod::health {
namespace {

using protocol::Claim;

void locate_folder(const ClusterFacts& facts, const protocol::ClaimListing& listing,
                   InventoryEntry& entry) {
  const Claim& claim = entry.claim;
  const auto board = std::ranges::find_if(facts.boards, [&](const BoardFacts& each) {
    return each.name == claim.node && !each.is_removed;
  });
  if (board == facts.boards.end()) {
    // A removed board that still runs can be taken back with its folders.
    if (facts.find(claim.node) == nullptr &&
        std::ranges::contains(listing.absent_nodes, claim.node))
      entry.presence = Presence::missing;
    return;
  }
  if (find_directory(board->folders, claim.path) == nullptr) return;
  const protocol::ClaimFolder* folder = find_folder(board->folders, claim.path);
  entry.presence = folder != nullptr ? Presence::present : Presence::missing;
  if (folder == nullptr) return;
  entry.folder = *folder;
  const protocol::FolderOrigin& origin = folder->origin;
  entry.is_foreign = entry.backup && !entry.backup->folder_id.empty() &&
                     entry.backup->folder_id != origin.version.id && !origin.cluster_id.empty() &&
                     origin.cluster_id != board->status.cluster_id;
}

void locate_copies(const protocol::Volumes& volumes, InventoryEntry& entry) {
  const auto volume = std::ranges::find(volumes, entry.claim.volume, &protocol::Volume::name);
  if (volume == volumes.end()) return;
  for (const protocol::Volume::Copy& copy : volume->copies) {
    if (copy.current) entry.boards.push_back(copy.board);
  }
  if (volume->state == "Lost") entry.presence = Presence::missing;
  if (volume->has_data() && !volume->is_offline() && volume->state != "Recovering")
    entry.presence = Presence::present;
}

/// One folder may have several paths, and boards may share a file system. So this goes by the
/// folder's name and origin.
bool may_be_in_use(const Inventory& inventory, const protocol::ClaimListing& listing,
                   const protocol::ClaimFolder& folder) {
  const auto leads_there =
      [name = folder.path.substr(folder.path.rfind('/') + 1)](const std::string& path) {
        return (path + "/").contains("/" + name + "/");
      };
  return std::ranges::any_of(listing.unclaimed_paths, leads_there) ||
         std::ranges::any_of(inventory.entries, [&](const InventoryEntry& entry) {
           return leads_there(entry.claim.path) &&
                  (!entry.folder || entry.folder->origin.version.id == folder.origin.version.id);
         });
}

}  // namespace

Inventory inventory_of(const ClusterFacts& facts, const protocol::ClaimListing& listing,
                       WallTime now) {
  const protocol::Volumes volumes = protocol::parse_volumes(observed_volumes(facts));
  const protocol::BackupRecord records[] = {facts.last_scheduled_backup(now),
                                            facts.last_backup(now)};
  Inventory inventory;
  for (const Claim& claim : listing.claims) {
    InventoryEntry entry{.claim = claim};
    if (!claim.node.empty()) entry.boards = {claim.node};
    for (const protocol::BackupRecord& record : records) {
      const auto saved =
          std::ranges::find(record.claims, claim.volume, &protocol::ClaimBackup::volume);
      if (!entry.backup && saved != record.claims.end()) entry.backup = *saved;
    }
    if (claim.kind == Claim::Kind::local) locate_folder(facts, listing, entry);
    if (claim.kind == Claim::Kind::replicated) locate_copies(volumes, entry);
    inventory.entries.push_back(std::move(entry));
  }
  for (const BoardFacts& board : facts.boards) {
    // A command would take the name of a replaced board for that of its successor.
    if (std::ranges::count(facts.boards, board.name, &BoardFacts::name) > 1) continue;
    const std::vector<protocol::ReplacedData>& replaced = board.status.disk.replaced;
    for (const protocol::ReplacedData& data : replaced)
      inventory.replaced.push_back({board.name, data.path});
    for (const protocol::ClaimDirectory& directory : board.folders.directories) {
      for (const protocol::ClaimFolder& folder : directory.folders) {
        if (!folder.is_empty && !may_be_in_use(inventory, listing, folder) &&
            !std::ranges::contains(replaced, folder.path, &protocol::ReplacedData::path))
          inventory.orphans.push_back({board.name, folder.path});
      }
    }
  }
  return inventory;
}

const protocol::ClaimDirectory* find_directory(const protocol::FolderReport& report,
                                               std::string_view path) {
  const auto found = std::ranges::find(report.directories, protocol::directory_of_folder(path),
                                       &protocol::ClaimDirectory::path);
  return found == report.directories.end() ? nullptr : &*found;
}

const protocol::ClaimFolder* find_folder(const protocol::FolderReport& report,
                                         std::string_view path) {
  const protocol::ClaimDirectory* directory = find_directory(report, path);
  if (directory == nullptr) return nullptr;
  const auto found = std::ranges::find(directory->folders, path, &protocol::ClaimFolder::path);
  return found == directory->folders.end() ? nullptr : &*found;
}

Lineage lineage_of(const protocol::FolderOrigin& origin, const Claim& saved,
                   std::string_view backup) {
  if (origin.version.continues(saved.folder)) return Lineage::same;
  if (origin.parent.continues(saved.folder) ||
      (origin.backup == backup && origin.volume == saved.volume))
    return Lineage::restored;
  if (!origin.backup.empty()) return Lineage::other;
  return origin.version.id.empty() || saved.folder.id.empty() ? Lineage::unknown : Lineage::other;
}

std::string describe_lineage(Lineage lineage, const protocol::FolderOrigin& origin) {
  if (lineage == Lineage::same) return "is the one that the backup was read from";
  if (!origin.backup.empty()) return "was restored from " + origin.backup;
  return lineage == Lineage::other ? "is not the one that the backup was read from"
                                   : "is not known to be the one that the backup was read from";
}

bool is_left_out(const Claim& claim, protocol::BackupScope scope) {
  using enum protocol::BackupScope;
  if (claim.is_excluded) return false;
  return claim.kind == Claim::Kind::other || scope == none ||
         (claim.kind == Claim::Kind::local && scope == replicated);
}

}  // namespace tripod::health
