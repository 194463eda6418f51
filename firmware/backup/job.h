#pragma once
// The operation that makes a scheduled backup. The supervisor runs it as a process of its own.

namespace tripod::operations {

/// Its only argument is the board's tripod.ini.
inline constexpr const char* backup_job_command = "backup-job";

}  // namespace tripod::operations
