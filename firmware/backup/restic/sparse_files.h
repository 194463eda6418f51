#pragma once
// `restic restore --sparse` makes holes only of long runs of zeros, so a file with many short holes
// would no longer fit where it was.

#include "firmware/backup/restic/claim_job.h"

namespace tripod::operations {

/// If the saved files are larger than the room that they took, writes the largest ones below
/// `folder`, with all their holes. `restic restore` then only checks them, and adds their metadata.
Task<Result<>> write_sparse_files(const ClaimJob* job, const Restic* restic, std::string folder);

}  // namespace tripod::operations
