#pragma once
// What remote management needs of Linux besides os::Storage. Calls block.

#include <string>
#include <vector>

#include "platform/boards/system/files.h"

namespace tripod::boards {

struct KernelLog {
  std::string text;
  std::uint64_t next = 0;  // the sequence number to go on with
};
/// The records from sequence number `first` on, as dmesg prints them.
Result<KernelLog> read_kernel_log(std::uint64_t first);

/// Removes `relative` below `folder`. Fails if the way there has a symbolic link or leaves it.
Result<> remove_beneath(const std::string& folder, const std::string& relative);
/// Absolute, without symbolic links; empty if nothing is there.
std::string real_path(const std::string& path);
/// Waits for an exclusive lock, also against other threads. It lasts as long as the descriptor.
Result<Descriptor> lock_path(const std::string& path);

struct FileFacts {
  /// Size, time of the last write and inode. A write changes it, and a fault of the disk does not.
  std::string stamp;
  std::uint64_t bytes = 0;
  unsigned mode = 0;
  std::string target;        // the path itself, or where it leads if it is a symbolic link
  std::uint64_t device = 0;  // of the target's file system
};
/// Fails with `not_found` unless a regular file is there, and with `corrupt` for a damaged inode.
Result<FileFacts> describe_file(const std::string& path);

/// A file without a name, in memory. It lasts as long as the descriptor.
Result<Descriptor> make_memory_file(BytesView content);
/// A path of an open file, for this process and for its children of the same user.
std::string path_of_open_file(const Descriptor& file);
/// The next read of this synced file goes to its disk or server.
void drop_cached_pages(const std::string& path);

/// Whether standard input is a terminal.
bool has_terminal();

/// The IPv4 default route's; empty without one.
std::string default_gateway();
/// What the calling thread mounts from now on is its own, and ends with the process.
Result<> use_private_mounts();
/// This process gets SIGKILL when its parent ends.
void end_with_parent();
/// For ps and the kernel's log; at most 15 bytes. On the main thread, before it starts others.
void set_process_name(const char* name);

/// Runs a shell command on this process's terminal, with `argument` as $1. True: it succeeded.
bool run_shell(const std::string& command, const std::string& argument);

}  // namespace tripod::boards
