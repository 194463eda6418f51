#pragma once
// The part of the claim job that gives a claim other data, and sets its own aside
// (protocol/replaced_data.h). Data without a record are reported as data without a claim, and never
// expire. So a job that is killed between two steps loses nothing. Calls block.

#include "firmware/backup/restic/claim_job.h"

namespace tripod::operations {

std::string download_id_of(const Claim& claim);
std::string download_folder_of(const Claim& claim);
/// It exists only when the download is whole, and on the disk.
std::string downloaded_files_of(const Claim& claim);

/// Fills in the claim, the disk and the times.
Result<> record_replaced_data(const ClaimJob& job, protocol::ReplacedData data, Duration lifetime);
Result<> delete_replaced_data(const ClaimJob& job, const protocol::ReplacedData& data);
Result<> discard_download(const ClaimJob& job);
/// The containers of a pod that was deleted without a grace period outlive it for a moment.
Task<Result<>> await_folder_unused(const ClaimJob* job);

// These are the actions of ClaimRequest.

Result<ClaimResult> discard_claim_data(const ClaimJob& job);
Result<ClaimResult> swap_claim_folder(const ClaimJob& job);
Result<ClaimResult> keep_replicated_copy(const ClaimJob& job);
Result<ClaimResult> copy_back_replicated(const ClaimJob& job);

}  // namespace tripod::operations
