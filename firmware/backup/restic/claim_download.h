#pragma once
// The part of the claim job that unpacks a snapshot. It does not touch the claim's own data.

#include "firmware/backup/restic/claim_job.h"

namespace tripod::operations {

/// Into the open import of a replicated volume.
Task<Result<ClaimResult>> restore_into_staged_copy(const ClaimJob* job, const Restic* restic);

/// Into download_folder_of() the claim. It stops before the disk runs short. The kubelet deletes a
/// download that is not swapped in soon.
Task<Result<ClaimResult>> download_claim_folder(const ClaimJob* job, const Restic* restic);

}  // namespace tripod::operations
