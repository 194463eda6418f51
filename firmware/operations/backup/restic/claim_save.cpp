#include "firmware/operations/backup/restic/claim_save.h"

#include "firmware/operations/backup/restic/catalog.h"
#include "platform/boards/backup/local_folder.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/replication/transfer_mount.h"

namespace tripod::operations {

Task<Result<ClaimResult>> save_claim_files(const ClaimJob* job, const Restic* restic) {
  const Claim& claim = job->request.claim;
  std::string folder = claim.path;
  if (!job->is_local()) {
    CO_TRY(boards::replication::mount_snapshot(job->layout(), volume_mount_point()));
    folder = volume_mount_point() + "/data";
  }
  CO_TRY(boards::bind_for_reading(folder, claim.snapshot_path()));
  std::vector<std::string> arguments = claim_snapshot_flags(job->request.backup, claim.volume);
  arguments.insert(arguments.begin(), {"backup", claim.snapshot_path()});
  CO_TRY(co_await restic->run(claim.claim, std::move(arguments)));
  const std::uint64_t used = boards::PodGround().folder_use(claim.snapshot_path()).bytes;
  co_return ClaimResult{.used_bytes = static_cast<std::int64_t>(used)};
}

}  // namespace tripod::operations
