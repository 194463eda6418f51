#pragma once
// Replicated volumes as the boards list them, and what follows from that list. Pure.

#include <set>

#include "firmware/admin/boards/inventory.h"
#include "firmware/protocol/volume_report.h"

namespace tripod::operations {

inline constexpr std::string_view volumes_path = "/tripod/v1/volumes";

inline std::unexpected<Error> refuse_mounted(std::string_view claim) {
  return refuse({.field = "NAMESPACE/CLAIM"}, "{} is mounted; stop its pods first", claim);
}

inline std::unexpected<Error> refuse_changing_class(const std::string& claim) {
  return refuse({.field = "NAMESPACE/CLAIM", .remedies = {remedy::cancel_class_change(claim)}},
                "{} is changing its class; wait for that, or cancel it", claim);
}

using protocol::parse_volumes;
using protocol::Volume;
using protocol::Volumes;

inline Result<> check_unmounted(const Volume& volume) {
  return volume.mounted ? refuse_mounted(volume.claim) : Result<>();
}

/// Both are those of firmware/health/volume_view.h.
json::Value reported_volumes(const Cluster& cluster);
json::Value observed_volumes(const Cluster& cluster);
/// By claim or by name.
Result<Volume> find_volume(const Volumes& volumes, std::string_view wanted);
Table volume_table(const Volumes& volumes);

/// The stale copies on boards that answer, the newest first.
std::vector<Volume::Copy> stale_copies(const Volume& volume, const Cluster& cluster);

struct SoleCopies {
  std::vector<std::string> claims;
  bool resyncing = true;  // each of them has a stale copy on a board that is up

  /// Fails if there are any.
  Result<> check(std::string_view board) const;
};
/// The volumes whose only current copy is on `board`. While that board is up, copies on boards that
/// are down do not count.
SoleCopies sole_copies(const Volumes& volumes, const Cluster& cluster, std::string_view board);

/// The nodes of the unfinished pods that mount the volume. `pods`: those of its namespace.
std::set<std::string> nodes_of_users(const json::Array& pods, const Volume& volume);

/// Orders `boards` for an import. First come those on which its pods wait. Then come those with the
/// primaries of the volume's namespace, because a pod may mount several of them; then those with
/// the fewest bytes in primaries.
std::vector<Board> rank_for_import(std::vector<Board> boards, const Volumes& volumes,
                                   const Volume& volume, const std::set<std::string>& user_nodes);

}  // namespace tripod::operations
