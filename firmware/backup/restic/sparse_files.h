#pragma once
// `restic restore --sparse` makes holes only of long runs of zeros, so a file with many short holes
// would no longer fit where it was.

#include "firmware/backup/restic/claim_job.h"

namespace tripod::operations {

/// If the saved files would not fit into `room_bytes` without their holes, writes the largest ones
/// below `folder`, with all their holes. `restic restore` then only checks them, and adds their
/// metadata. Each costs a start of restic.
Task<Result<>> write_sparse_files(const ClaimJob* job, const Restic* restic, std::string folder,
                                  std::int64_t room_bytes);

/// Makes the holes that `restic restore` has filled, until the files take no more than they did.
Result<> restore_holes(const ClaimJob& job, const std::string& folder);

}  // namespace tripod::operations
