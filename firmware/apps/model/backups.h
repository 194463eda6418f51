#pragma once
// An application's claims, and the backup that has all its data. Pure.

#include "firmware/apps/model/workloads.h"
#include "firmware/health/inventory.h"

namespace tripod::apps {

class BackupIndex {
 public:
  /// `snapshot` outlives it.
  explicit BackupIndex(const Snapshot& snapshot);
  /// Sets the claims and the backup of `app`.
  void describe(const Workload& workload, App& app) const;

 private:
  const health::InventoryEntry* entry_of(const Mount& mount) const;
  Backup backup_of(const Mount& mount) const;
  bool is_old(const std::string& time) const;
  std::string time_of(const std::string& backup) const;

  const Snapshot& snapshot_;
  health::Inventory inventory_;
  std::array<protocol::BackupRecord, 2> records_;  // the last scheduled one, and the last one
};

}  // namespace tripod::apps
