#pragma once
// Replicated volumes as the boards list them, and what follows from that list. Pure.

#include <set>

#include "firmware/operations/client/inventory.h"

namespace tripod::operations {

inline constexpr std::string_view volumes_path = "/tripod/v1/volumes";

inline std::unexpected<Error> refuse_mounted(std::string_view claim) {
  return refuse("{} is mounted; stop its pods first, for example by `kubectl scale --replicas=0`",
                claim);
}

struct Volume {
  struct Copy {
    std::string board;
    bool primary = false;
    bool current = false;
  };

  struct Warning {
    std::string reason;
    std::string message;
    std::string fix;
  };

  std::string name;
  std::string claim;  // "namespace/name"
  std::int64_t size_bytes = 0;
  std::string state;  // as storage::Health has it; observed_volumes() adds Full
  std::string message;
  bool mounted = false;
  std::vector<Copy> copies;
  std::optional<std::int64_t> used_percent = {};  // while it is mounted
  std::int64_t used_bytes = 0;
  std::vector<Warning> warnings = {};

  bool has_data() const { return state != "Creating" && state != "Deleting"; }
  bool is_offline() const { return state == "Unavailable" || state == "Lost"; }
  Result<> check_unmounted() const { return mounted ? refuse_mounted(claim) : Result<>(); }
  /// Its board; empty without one.
  std::string primary() const;
  std::string name_space() const { return claim.substr(0, claim.find('/')); }
};
using Volumes = std::vector<Volume>;

/// Of an object with the key "volumes"; ordered by claim.
Volumes parse_volumes(const json::Value& list);
/// Such an object, from the status of the board with the newest state. Null if none has one.
json::Value reported_volumes(const Cluster& cluster);
/// The same for people: until a board is fenced, the cluster still counts on its copies, but a
/// copy on a board that does not answer is not shown as healthy or mounted. It has the space
/// used and the warnings, which only the boards with the copies know.
json::Value observed_volumes(const Cluster& cluster);
/// By claim or by name.
Result<Volume> find_volume(const Volumes& volumes, std::string_view wanted);
Table volume_table(const Volumes& volumes);

struct VolumeProblem {
  bool is_error = false;
  std::string message;
  std::string fix;
};
std::optional<VolumeProblem> diagnose_volume(const Volume& volume, const Cluster& cluster);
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

/// The nodes of the unfinished pods that mount the volume. `pods`: the list of its namespace.
std::set<std::string> nodes_of_users(const json::Value& pods, const Volume& volume);

/// Orders `boards` for an import. First come those on which its pods wait. Then come those with the
/// primaries of the volume's namespace, because a pod may mount several of them; then those with
/// the fewest bytes in primaries.
std::vector<Board> rank_for_import(std::vector<Board> boards, const Volumes& volumes,
                                   const Volume& volume, const std::set<std::string>& user_nodes);

}  // namespace tripod::operations
