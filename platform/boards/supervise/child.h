#pragma once
// A child process of process 1: started with its output and its heartbeats on pipes, bounded in
// memory; and the reaping of all children, adopted orphans included.

#include <string>
#include <vector>

#include "platform/base/result.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

/// The descriptor on which a started child finds the pipe for its heartbeats.
inline constexpr int heartbeat_descriptor = 3;

struct ChildSpec {
  std::string program;
  std::vector<std::string> arguments;  // without the program's name
  std::uint64_t memory_bytes_max = 0;  // 0: no limit
  /// When memory runs out it is the first to be killed, so that the board stays up; or the last,
  /// where there are pods to kill.
  bool killed_last = false;
  bool inherits_limits = false;  // of open files, and its rank when memory runs out
  /// About ten times the CPU weight of a kernel thread. Those do the I/O of pods, and no cgroup
  /// limits them.
  bool high_cpu_weight = false;
  int input = -1;               // a descriptor for its standard input
  Bytes input_text = {};        // or else what it reads there
  bool has_connection = false;  // or else a socket to its parent, which only a Launcher makes
};

struct Child {
  int pid = 0;
  Descriptor output;     // standard output and error; non-blocking
  Descriptor heartbeat;  // what it writes to heartbeat_descriptor; non-blocking
};

/// Memory is bounded by a cgroup of its own where cgroup2 is mounted, else by its address space.
Result<Child> start_child(const ChildSpec& spec);

struct ChildEnd {
  int pid = 0;
  int exit_code = 0;              // when it ended by itself
  int signal = 0;                 // 0: it ended by itself
  std::string text;               // "exit code 70", "signal 11 (Segmentation fault)"
  bool is_out_of_memory = false;  // the kernel killed it for that; only a Launcher tells
};

/// It told why in its last lines, and starting it again or anew with the machine does not help: a
/// configuration it cannot use, a port in use (exit code 1), data that are lost (exit_data_lost).
bool ended_with_reason(const ChildEnd& end);

/// Children that have ended since the last call.
std::vector<ChildEnd> reap_children();

void signal_child(int pid, int number);
/// SIGKILL to every other process of the machine. For process 1 alone.
void kill_all_others();
/// Also those that have ended and are not reaped yet.
bool has_children();
/// How often the kernel has killed the child for want of memory, since boot.
std::uint64_t out_of_memory_kills();

}  // namespace tripod::boards
