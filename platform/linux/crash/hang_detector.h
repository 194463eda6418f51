#pragma once
// Ends the process when its event loop hangs, so that the supervisor starts it again. Only CPU time
// of the loop thread counts: a process that is stopped, starved or waits for a disk does not hang.

#include <time.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>

#include "platform/base/time.h"
#include "platform/linux/crash/crash_file.h"

namespace tripod::linux_os {

/// Decides from samples of the loop thread whether it hangs. Pure.
class HangRule {
 public:
  /// Shorter than a leader's lease, so that the next leader finds the object in quarantine.
  static constexpr std::chrono::seconds work_cpu_max{5};
  /// Shorter than the time after which process 1 reboots the board, which loses the crash record.
  static constexpr std::chrono::seconds turn_cpu_max{20};

  struct Sample {
    Duration cpu{};
    std::optional<std::uint32_t> turn;  // none while turns may be long
    std::optional<std::uint32_t> work;  // CrashFile::loop_work()
  };
  bool hangs(const Sample& sample);

 private:
  Sample last_;
  Duration turn_began_{};
  Duration work_began_{};
};

class HangDetector {
 public:
  /// Starts a thread that samples the calling thread once a second. `file` may be null.
  explicit HangDetector(CrashFile* file);
  ~HangDetector();
  HangDetector(const HangDetector&) = delete;
  HangDetector& operator=(const HangDetector&) = delete;

  /// From now on turns are limited, too. Starting may take long, for example to replay a log.
  void limit_turns() { limits_turns_ = true; }
  void on_turn() { turns_.fetch_add(1, std::memory_order_relaxed); }

 private:
  void watch();

  CrashFile* file_;
  clockid_t loop_clock_{};
  std::atomic<bool> limits_turns_ = false;
  std::atomic<std::uint32_t> turns_ = 0;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;  // guarded by mutex_
  pthread_t loop_thread_ = pthread_self();
  std::thread thread_;
};

}  // namespace tripod::linux_os
