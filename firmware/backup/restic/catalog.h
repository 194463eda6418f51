#pragma once
// The backups among the snapshots of a repository (README.md), and what they have of a claim. Pure.

#include "firmware/backup/stored_backup.h"
#include "firmware/protocol/claims.h"
#include "platform/base/time.h"

namespace tripod::operations {

inline constexpr const char* state_snapshot_path = "/tripod-cluster.backup";
/// The tag of a claim's snapshot whose files are not of one moment.
inline constexpr std::string_view inconsistent_tag = "inconsistent";
/// With a name behind it, for each namespace of a state snapshot.
inline constexpr std::string_view namespace_tag = "namespace=";

/// From the worst to the best. In an `empty` snapshot, no file has a byte. A `shrunk` one has lost
/// nearly all that earlier ones have, which only history_of() can tell.
enum class SnapshotQuality : std::uint8_t { empty, shrunk, inconsistent, good };

struct RepositorySnapshot {
  std::string id;
  std::string backup;  // its name
  std::string path;
  std::int64_t size_bytes = 0;
  bool is_repaired = false;  // `restic repair snapshots` has cut damaged data out of it
  std::size_t claims = 0;    // of a state snapshot: how many snapshots of claims a whole one has
  bool is_incomplete = false;
  std::int64_t sequence = 0;
  // Of a claim's snapshot:
  std::string volume = {};  // empty from release 0.3.0
  SnapshotQuality quality = SnapshotQuality::good;
  // Of a state snapshot. Release 0.3.0 has recorded none.
  std::vector<std::string> namespaces = {};
  std::vector<std::string> apart_claims = {};  // as in StoredBackup
  bool is_grouped = false;
};
using RepositorySnapshots = std::vector<RepositorySnapshot>;

/// The flags of `restic backup` for a snapshot of that backup.
std::vector<std::string> snapshot_flags(const std::string& backup);
std::vector<std::string> claim_snapshot_flags(const std::string& backup, const std::string& volume);
/// Those that a state snapshot has besides.
std::vector<std::string> state_snapshot_flags(std::size_t claims, const StoredBackup& backup);
/// The arguments that print the state of that cluster with the latest date.
std::vector<std::string> latest_state_arguments(const std::string& prefix);
/// The arguments that list the snapshots for parse_snapshots().
std::vector<std::string> snapshot_list_arguments();
/// Leaves out the snapshots that tripod has not made.
Result<RepositorySnapshots> parse_snapshots(std::string_view printed);

/// Null without one.
const RepositorySnapshot* find_snapshot(const RepositorySnapshots& snapshots,
                                        std::string_view backup, std::string_view path);
/// Those with a state snapshot, the newest first.
std::vector<StoredBackup> backups_in(const RepositorySnapshots& snapshots, WallTime now);
std::vector<StoredBackup> backups_of_cluster(std::vector<StoredBackup> backups,
                                             std::string_view prefix);

/// The snapshots of that claim in those backups, in their order, without repaired ones. An empty
/// `volume` also means earlier claims of the same name.
RepositorySnapshots history_of(const RepositorySnapshots& snapshots,
                               const std::vector<StoredBackup>& backups, std::string_view path,
                               std::string_view volume = "");
/// The first one of the highest quality.
std::optional<RepositorySnapshot> best_of(const RepositorySnapshots& history);
/// The best snapshot of that volume, or of an earlier claim of that name if the volume never had
/// more than a trace of that claim's data.
std::optional<RepositorySnapshot> best_snapshot(const RepositorySnapshots& snapshots,
                                                const std::vector<StoredBackup>& backups,
                                                const protocol::Claim& claim);
/// The newest of those backups that has a good snapshot of the claim, of the same moment as the
/// other claims of its pod. Empty if there is none.
std::string last_backup_together(const RepositorySnapshots& snapshots,
                                 const std::vector<StoredBackup>& backups,
                                 const protocol::Claim& claim);
/// Of the best snapshots that other volumes have at that path, the one with the most data.
std::optional<RepositorySnapshot> largest_of_other_volumes(const RepositorySnapshots& snapshots,
                                                           const std::vector<StoredBackup>& backups,
                                                           std::string_view path,
                                                           std::string_view volume);

}  // namespace tripod::operations
