#pragma once
// The inventory of claims: where the data of each are, where they came from, and which backup has
// them. Backups, restores, the diagnosis and the commands that erase data all read it. Pure.

#include "firmware/health/facts.h"

namespace tripod::health {

/// `unknown`: nobody has looked, for example because the board is off.
enum class Presence : std::uint8_t { unknown, present, missing };
constexpr std::array<std::string_view, 3> names_of(Presence) {
  return {"unknown", "present", "missing"};
}

struct InventoryEntry {
  protocol::Claim claim = {};
  Presence presence = Presence::unknown;
  std::vector<std::string> boards = {};  // that should have its current data
  std::optional<protocol::ClaimFolder> folder = {};
  std::optional<protocol::ClaimBackup> backup = {};
  bool is_foreign = false;  // its folder was restored for another cluster, and not accepted

  std::string last_good_backup() const { return backup ? backup->last_good : ""; }
  static void fields(auto& self, auto visit) {
    visit("claim", self.claim.claim);
    visit("volume", self.claim.volume);
    visit("kind", self.claim.kind);
    visit("excluded", self.claim.is_excluded);
    visit("data", self.presence);
    visit("boards", self.boards);
    visit("folder", self.folder);
    visit("backup", self.backup);
  }
};

/// A folder with files that no claim uses.
struct OrphanedFolder {
  std::string board;
  std::string path;
};

struct Inventory {
  std::vector<InventoryEntry> entries = {};  // ordered by claim
  std::vector<OrphanedFolder> orphans = {};
  std::vector<OrphanedFolder> replaced = {};  // by restores that can still be undone
};

Inventory inventory_of(const ClusterFacts& facts, const protocol::ClaimListing& listing,
                       WallTime now);

/// Both are null if the report lacks it. `path` is that of a claim's folder.
const protocol::ClaimDirectory* find_directory(const protocol::FolderReport& report,
                                               std::string_view path);
const protocol::ClaimFolder* find_folder(const protocol::FolderReport& report,
                                         std::string_view path);

/// How a folder is related to the files that a backup has of its claim.
enum class Lineage : std::uint8_t {
  unknown,
  same,      // the backup was read from it
  restored,  // from that backup, or from a later one of the same folder
  other,
};
Lineage lineage_of(const protocol::FolderOrigin& origin, const protocol::Claim& saved,
                   std::string_view backup);
/// What follows "the folder".
std::string describe_lineage(Lineage lineage, const protocol::FolderOrigin& origin);

/// Whether backups of that scope leave the claim out, although its owner has not asked for that.
bool is_left_out(const protocol::Claim& claim, protocol::BackupScope scope);

}  // namespace tripod::health
