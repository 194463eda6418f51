#pragma once
// The part of the claim job that reads a claim's files into the repository.

#include "firmware/backup/restic/claim_job.h"

namespace tripod::operations {

/// On success, the backup has exactly one snapshot of the claim. Unless its files were observed to
/// be of one moment, it has `inconsistent_tag`, and the result says why.
Task<Result<ClaimResult>> save_claim_files(const ClaimJob* job, const Restic* restic);

}  // namespace tripod::operations
