#pragma once
// The shell scripts that run in a transfer pod, for GNU's tools and for busybox. Pure.
//
// A script for a claim takes the claim's folder as $1. It prints its result as the last line of
// stderr, because stdout may carry an archive. The lines before it are warnings.

#include "firmware/migration/transfer/archive_inspector.h"
#include "firmware/migration/transfer/transfer_pod.h"

namespace tripod::operations {

/// The script has done its work, but a file changed while tar read it.
inline constexpr int exit_files_changed = 100;
/// The claim's archive no longer begins with the bytes that were downloaded.
inline constexpr int exit_prefix_differs = 101;
/// The pod may not read some files. The script has printed their paths.
inline constexpr int exit_unreadable = 102;
/// A download resumes at a multiple of this.
inline constexpr std::uint64_t resume_block_bytes = 64 * 1024;

std::string tool_probe_script();
Result<TransferTools> read_tool_probe(const ExecResult& probe);
/// What the pod's checksum program prints for these bytes.
std::string checksum_line(const TransferTools& tools, const ArchiveSummary& bytes);

/// Its result is the used KiB, and then other text.
std::string measure_script();
/// Its result is "empty" or "used".
std::string emptiness_script();
std::string erase_script();

// The result of the following is the checksum of the whole archive.

std::string checksum_script(const TransferTools& tools);
/// Prints the archive without `prefix`. It then waits for a line on stdin, because Kubernetes can
/// drop the output that is still on its way when a command exits.
std::string download_script(const TransferTools& tools, const ArchiveSummary& prefix);
std::string upload_script(const TransferTools& tools, std::uint64_t size_bytes);

}  // namespace tripod::operations
