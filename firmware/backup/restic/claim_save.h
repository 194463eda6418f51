#pragma once
// The part of the claim job that reads a claim's files into the repository.

#include "firmware/backup/restic/claim_job.h"

namespace tripod::operations {

/// For each claim without an error, the backup then has exactly one snapshot. Unless its files were
/// observed to be of one moment, it has `inconsistent_tag`, and the outcome says why. Claims that
/// cannot be saved as of the same moment are saved one after another, and their outcomes say so.
Task<Result<ClaimResult>> save_claim_files(const ClaimJob* job, const Restic* restic);

/// ClaimRequest::Action::snapshot
Task<Result<ClaimResult>> snapshot_claims(const ClaimJob* job);

}  // namespace tripod::operations
