#pragma once
// os::CrashRecord in a memory-mapped file on a tmpfs. The kernel keeps what was written to it,
// however the process ends.

#include <pthread.h>

#include <array>
#include <atomic>
#include <memory>
#include <optional>

#include "platform/base/result.h"
#include "platform/linux/descriptor.h"
#include "platform/os/crash_record.h"

namespace tripod::linux_os {

class CrashFile final : public os::CrashRecord {
 public:
  /// Opens or creates `name` in /run, or else in /dev/shm. The caller is the loop thread.
  static Result<std::unique_ptr<CrashFile>> open_on_tmpfs(const std::string& name);
  /// Fails if another process has the file open, or another user owns it.
  static Result<std::unique_ptr<CrashFile>> open(std::string path);
  /// Records a clean stop. Removes the file unless it has notes.
  ~CrashFile() override;

  /// From now on, fatal signals are recorded before they end the process. One file per process.
  void record_fatal_signals();
  /// The process is about to end for this reason. Only the first call counts. Async-signal-safe.
  void record_exit(os::ExitCause cause);
  /// Remembers how many processes the kernel has killed for lack of memory. If the next process
  /// finds a higher count, it takes a SIGKILL for one of those. Any thread.
  void update_oom_kills();
  /// A number that changes with each outermost work of the loop thread; none between them.
  std::optional<std::uint32_t> loop_work() const;

  const os::LastExit& last_exit() const override { return last_exit_; }
  void begin(std::string_view work) override;
  void end() override;
  std::string current() const override;
  std::string notes() const override;
  void save_notes(std::string_view text) override;

 private:
  static constexpr std::uint32_t threads_max = 5;  // the work of further threads is not recorded
  struct Layout;

  CrashFile(std::string path, Descriptor file, Layout* layout);
  os::LastExit read_last_exit() const;
  /// The index of the calling thread; threads_max if it has none.
  std::uint32_t find_thread() const;

  std::string path_;
  Descriptor file_;  // holds the lock
  Layout* layout_;
  std::array<std::atomic<pthread_t>, threads_max> threads_{};  // the loop thread is first
  os::LastExit last_exit_;
};

}  // namespace tripod::linux_os
