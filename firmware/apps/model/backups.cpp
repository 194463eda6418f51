#include "firmware/apps/model/backups.h"

#include "firmware/health/thresholds.h"
#include "firmware/kube/volumes/storage_class.h"

namespace tripod::apps {

BackupIndex::BackupIndex(const Snapshot& snapshot)
    : snapshot_(snapshot),
      records_{snapshot.facts.last_scheduled_backup(snapshot.now),
               snapshot.facts.last_backup(snapshot.now)} {
  if (const protocol::ClaimListing* listing = snapshot.facts.claims())
    inventory_ = health::inventory_of(snapshot.facts, *listing, snapshot.now);
}

/// By the volume, because a new claim may have the name of one that was saved.
const health::InventoryEntry* BackupIndex::entry_of(const Mount& mount) const {
  for (const health::InventoryEntry& entry : inventory_.entries) {
    if (entry.claim.volume == mount.volume) return &entry;
  }
  return nullptr;
}

std::string BackupIndex::time_of(const std::string& backup) const {
  std::string time = snapshot_.time_of_backup ? snapshot_.time_of_backup(backup) : "";
  for (const protocol::BackupRecord& record : records_) {
    if (time.empty() && record.target == backup) time = record.time;
  }
  return time;
}

bool BackupIndex::is_old(const std::string& time) const {
  std::chrono::seconds age_max = health::manual_backup_age_max;
  for (const health::BoardFacts& board : snapshot_.facts.boards) {
    if (const auto interval_s = board.status.backup_interval_s)
      age_max = health::backup_age_max(std::chrono::seconds(*interval_s));
  }
  const auto made = parse_rfc3339(time);
  return !made || std::chrono::abs(snapshot_.now - *made) > age_max;
}

Backup BackupIndex::backup_of(const Mount& mount) const {
  using enum Mount::Kind;
  using State = Backup::State;
  if (mount.kind == host_files || mount.kind == device || mount.kind == unbound ||
      mount.kind == scratch)
    return {};
  if (mount.kind == remote) return {State::excluded};
  if (mount.is_claim && snapshot_.facts.claims() == nullptr) return {State::unknown};
  const health::InventoryEntry* entry = entry_of(mount);
  if (entry == nullptr) return {State::missing};
  if (entry->claim.is_excluded) return {State::excluded};
  if (!entry->backup || entry->backup->last_good.empty()) return {State::missing};
  const bool is_saved =
      entry->backup->outcome == protocol::ClaimBackup::Outcome::saved && !entry->is_foreign;
  const std::string time = time_of(entry->backup->last_good);
  return {is_saved && !is_old(time) ? State::good : State::outdated, time};
}

void BackupIndex::describe(const Workload& workload, App& app) const {
  std::set<std::string> times;
  std::map<std::string, ClaimSummary> claims;
  for (const Mount& mount : workload.mounts) {
    const Backup backup = backup_of(mount);
    app.backup.state = std::max(app.backup.state, backup.state);
    if (backup.state > Backup::State::excluded) times.insert(backup.time);
    if (!mount.is_claim) continue;
    ClaimSummary& summary = claims[mount.name];
    summary.name = kube::split_key(mount.name).second;
    summary.backup = backup;
    if (const kube::ObjectPtr claim = snapshot_[kube::resources::claims].get(mount.name))
      summary.storage_class = kube::storage_class_of(*claim);
    if (!mount.board.empty()) {
      summary.boards.push_back(mount.board);
    } else if (const auto* entry = entry_of(mount);
               entry && mount.kind == Mount::Kind::replicated) {
      summary.boards = entry->boards;
    }
  }
  // The oldest one, and none if some data have none.
  if (!times.empty()) app.backup.time = *times.begin();
  for (auto& [key, summary] : claims) app.claims.push_back(std::move(summary));
}

}  // namespace tripod::apps
