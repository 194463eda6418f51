#pragma once
// The claims that pods write together, and that a backup therefore saves as of one moment.

#include <map>

#include "firmware/admin/boards/inventory.h"
#include "firmware/backup/restic/claim_job.h"
#include "firmware/backup/volume_transfer.h"

namespace tripod::operations {

using ClaimGroup = std::vector<Claim>;

/// Each claim is in one group, and they keep their order. Two claims are together if a pod on a
/// node may write to both, or each is together with a third. Pure.
std::vector<ClaimGroup> group_by_pods(const std::vector<Claim>& claims, const json::Array& pods);
/// The same for the cluster's pods.
Task<Result<std::vector<ClaimGroup>>> find_claim_groups(Context* context, const Cluster* cluster,
                                                        std::vector<Claim> claims);
/// For a cluster whose pods cannot be listed. Pure.
std::vector<ClaimGroup> group_by_namespace(const std::vector<Claim>& claims);

/// Why one job cannot save claims that are on those boards, one for each. Empty if it can. Pure.
std::string obstacle_to_one_job(const std::vector<Board>& boards);

/// The snapshots of a group's replicated volumes. close() must be awaited before it dies, and
/// keep_open() must be repeated until then.
struct OpenSnapshots {
  std::map<std::string, Transfer> by_volume;

  /// False if the volume was deleted meanwhile.
  Task<Result<bool>> open(Context* context, const Cluster* cluster, Volume volume);
  Task<Result<>> keep_open() const;
  Task<void> close();
};

}  // namespace tripod::operations
