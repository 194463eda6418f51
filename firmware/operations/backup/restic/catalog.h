#pragma once
// The backups among the snapshots of a repository (README.md), and which of them stay. Pure.

#include <set>

#include "firmware/operations/backup/stored_backup.h"
#include "platform/base/time.h"

namespace tripod::operations {

inline constexpr const char* state_snapshot_path = "/tripod-cluster.backup";
/// The tag of a claim's snapshot whose files are not of one moment.
inline constexpr std::string_view inconsistent_tag = "inconsistent";

struct RepositorySnapshot {
  std::string id;
  std::string backup;  // its name
  std::string path;
  std::int64_t size_bytes = 0;
  bool is_repaired = false;  // `restic repair snapshots` has cut damaged data out of it
  std::size_t claims = 0;    // of a state snapshot: how many snapshots of claims a whole one has
  bool is_incomplete = false;
};
using RepositorySnapshots = std::vector<RepositorySnapshot>;

/// The flags of `restic backup` for a snapshot of that backup.
std::vector<std::string> snapshot_flags(const std::string& backup);
std::vector<std::string> claim_snapshot_flags(const std::string& backup, const std::string& volume);
/// Those that a state snapshot has besides.
std::vector<std::string> state_snapshot_flags(std::size_t claims, bool is_complete);
/// The arguments that list the snapshots for parse_snapshots().
std::vector<std::string> snapshot_list_arguments();
/// Leaves out the snapshots that tripod has not made.
Result<RepositorySnapshots> parse_snapshots(std::string_view printed);

/// Null without one.
const RepositorySnapshot* find_snapshot(const RepositorySnapshots& snapshots,
                                        std::string_view backup, std::string_view path);
/// Those with a state snapshot, the newest first.
std::vector<StoredBackup> backups_in(const RepositorySnapshots& snapshots);

/// As the flags --keep-last, --keep-daily and so on of `restic forget`, in UTC.
struct RetentionPolicy {
  std::size_t last = 1;
  std::size_t daily = 0;
  std::size_t weekly = 0;
  std::size_t monthly = 0;
};
/// The ids to forget once `newest` is stored. A backup stays if the policy keeps it among all
/// backups of its cluster, or among the complete ones. What failed attempts have left goes.
std::vector<std::string> surplus_snapshots(const RepositorySnapshots& snapshots,
                                           const StoredBackup& newest,
                                           const RetentionPolicy& policy);

}  // namespace tripod::operations
