#pragma once
// Copies the files of a claim to and from a tar archive on this computer, through a running
// transfer pod that has mounted the claim. All functions retry after a broken connection, and
// their errors name the claim. Loop thread only.

#include "firmware/migration/transfer/archive_inspector.h"
#include "firmware/migration/transfer/transfer_pod.h"

namespace tripod::operations {

/// An unfinished download has the archive's path with this suffix.
inline constexpr std::string_view partial_download_suffix = ".partial";

struct DownloadOptions {
  std::uint64_t expected_bytes = 0;  // for the time left; 0: not known
  /// Whether a file that changes while GNU tar reads it is a warning. Else it is a `conflict`.
  bool allows_changes = false;
  std::vector<std::string>* losses = nullptr;  // gets the warnings about what the archive lacks
};

/// The bytes that the claim's files take on their disk. Fails with `denied` if GNU find sees files
/// that the pod may not read.
Task<Result<std::uint64_t>> measure_claim(TransferPod* pod, std::string claim);
/// Whether the claim has nothing but lost+found.
Task<Result<bool>> is_claim_empty(TransferPod* pod, std::string claim);

/// Replaces `path` once the archive is verified, synced and read back; inspect_archive() accepts
/// it. Continues an unfinished download if the claim still gives the same first bytes.
Task<Result<ArchiveSummary>> download_claim(TransferPod* pod, std::string claim, std::string path,
                                            DownloadOptions options = {});
/// Whether a download would give this archive again. The pod reads all files, and sends none.
Task<Result<bool>> claim_equals_archive(TransferPod* pod, std::string claim,
                                        ArchiveSummary archive);

/// Deletes all files of the claim, unpacks the archive there, and syncs it. `archive` is from
/// inspect_archive(); the pod must receive exactly those bytes. A retry replaces the pod.
Task<Result<>> upload_claim(TransferPod* pod, std::string claim, std::string path,
                            ArchiveSummary archive);

}  // namespace tripod::operations
