#pragma once
// Memory that outlives a crash of the process but not a reboot: what each thread is working on, why
// the process ended, and a few notes. Writing to it never touches a disk.

#include <cstdint>
#include <string>
#include <string_view>

namespace tripod::os {

enum class ExitCause : std::uint8_t {
  none,           // a clean stop, or the first start after a boot
  killed,         // SIGKILL for an unknown reason, or fatal()
  out_of_memory,  // SIGKILL while the kernel killed a process for lack of memory
  crash,          // a failed CHECK or allocation, a bad memory access, a stack overflow
  hang,           // the event loop made no progress
};

/// How the previous process ended.
struct LastExit {
  ExitCause cause = ExitCause::none;
  /// The innermost work of the thread that crashed; for the other causes, of the loop thread.
  std::string work;
  /// After out_of_memory: the work of a lane, if one was busy.
  std::string lane_work;
};

class CrashRecord {
 public:
  static constexpr std::size_t work_bytes_max = 1024;  // longer text is cut
  static constexpr std::size_t notes_bytes_max = 16 * 1024;

  virtual ~CrashRecord() = default;
  virtual const LastExit& last_exit() const = 0;

  /// The calling thread works on `work` until the matching end(). Calls nest. Any thread.
  virtual void begin(std::string_view work) = 0;
  virtual void end() = 0;
  /// The innermost work of the calling thread; empty if there is none.
  virtual std::string current() const = 0;

  /// What this or an earlier process saved last. Loop thread only.
  virtual std::string notes() const = 0;
  /// Atomic: after a crash, notes() returns the old text or the new one.
  virtual void save_notes(std::string_view text) = 0;
};

}  // namespace tripod::os
