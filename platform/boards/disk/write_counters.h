#pragma once
// The kernel's counters of written bytes. Calls block.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace tripod::boards {

struct DiskCounter {
  std::string name;    // "mmcblk0"
  std::string device;  // "179:0"
  std::uint64_t written_bytes = 0;
};

/// None for a disk that is gone.
std::optional<DiskCounter> read_disk_counter(const std::string& name);
/// False for loop devices, mappings and other disks that only pass their writes on.
bool is_physical_disk(const std::string& name);
/// The disk that holds `path`, below any partition or mapping. Empty if there is none.
std::string disk_of(const std::string& path);

/// What the process and its ended children have sent to any disk.
std::optional<std::uint64_t> process_written_bytes(int pid);
/// The folder of a control group with its counters of I/O, in either version.
std::string io_group_folder(const std::string& group);
/// By device. Version 1 counts only what a process writes directly or syncs.
std::map<std::string, std::uint64_t> group_written_bytes(const std::string& folder);

struct FileSize {
  std::uint64_t inode = 0;  // stays when the file is renamed
  std::uint64_t bytes = 0;
};
std::optional<FileSize> read_file_size(const std::string& path);

}  // namespace tripod::boards
