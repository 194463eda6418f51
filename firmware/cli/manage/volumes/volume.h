#pragma once
// Replicated volumes as the boards list them, and what follows from that list. Pure.

#include "firmware/cli/manage/client/inventory.h"

namespace tripod::cli::manage {

inline constexpr std::string_view volumes_path = "/tripod/v1/volumes";

struct Volume {
  struct Copy {
    std::string board;
    bool primary = false;
    bool current = false;
  };

  std::string name;
  std::string claim;  // "namespace/name"
  std::int64_t size_bytes = 0;
  std::string state;  // Creating, Healthy, Degraded, Unavailable, Lost, Recovering or Deleting
  std::string message;
  bool mounted = false;
  std::vector<Copy> copies;

  bool has_data() const { return state != "Creating" && state != "Deleting"; }
  bool is_offline() const { return state == "Unavailable" || state == "Lost"; }
  /// Its board; empty without one.
  std::string primary() const;
};
using Volumes = std::vector<Volume>;

/// Of an object with the key "volumes"; ordered by claim.
Volumes parse_volumes(const json::Value& list);
/// Such an object, from the status of the board with the newest state. Null if none has one.
json::Value reported_volumes(const Cluster& cluster);
/// The same for people: until a board is fenced, the cluster still counts on its copies, but a
/// copy on a board that does not answer is not shown as healthy or mounted.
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
/// The board that answers and has a stale replica; empty without one.
std::string promotable_board(const Volume& volume, const Cluster& cluster);

struct SoleCopies {
  std::vector<std::string> claims;
  bool resyncing = true;  // each of them has a stale copy on a board that is up

  /// Fails if there are any.
  Result<> check(std::string_view board) const;
};
/// The volumes whose only current copy is on `board`. While that board is up, copies on boards that
/// are down do not count.
SoleCopies sole_copies(const Volumes& volumes, const Cluster& cluster, std::string_view board);

/// Orders `boards` for an import. First come those with the primaries of the volume's namespace,
/// because a pod may mount several of them; then those with the fewest bytes in primaries.
std::vector<Board> rank_for_import(std::vector<Board> boards, const Volumes& volumes,
                                   const Volume& volume);

}  // namespace tripod::cli::manage
