#pragma once
// What confines a backup job and the programs that it starts. Each call acts on this process, until
// it ends. Calls block, and need root.

#include <cstdint>
#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

struct JobLimits {
  std::uint64_t memory_bytes = 0;
  std::string data_dir;
  std::uint64_t disk_bytes_per_second = 0;  // on the disk of `data_dir`; 0: no limit
};
/// Joins a control group with these limits and a low CPU weight. All such jobs share it.
Result<> enter_limited_group(const JobLimits& limits);

/// While it lives, this process is in a control group without those limits.
class LiftedLimits {
 public:
  LiftedLimits();
  LiftedLimits(const LiftedLimits&) = delete;
  LiftedLimits& operator=(const LiftedLimits&) = delete;
  ~LiftedLimits();
};

/// Gives the calling thread private mounts, and in them an empty `folder` in memory.
Result<> use_scratch_folder(const std::string& folder);

/// Appends the boot id to the host name. restic sends SIGHUP to the process number in a lock of
/// its own host, and after a reboot another process has that number.
Result<> use_host_name_of_boot();

}  // namespace tripod::boards
