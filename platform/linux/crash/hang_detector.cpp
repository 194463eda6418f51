#include "platform/linux/crash/hang_detector.h"

#include <signal.h>

#include <cstdlib>

#include "platform/base/check.h"

namespace tripod::linux_os {
namespace {

constexpr std::chrono::seconds sample_interval{1};

Duration time_of(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

}  // namespace

bool HangRule::hangs(const Sample& sample) {
  if (!sample.turn || sample.turn != last_.turn) turn_began_ = sample.cpu;
  if (!sample.work || sample.work != last_.work) work_began_ = sample.cpu;
  last_ = sample;
  return sample.cpu - turn_began_ >= turn_cpu_max || sample.cpu - work_began_ >= work_cpu_max;
}

HangDetector::HangDetector(CrashFile* file) : file_(file) {
  CHECK(pthread_getcpuclockid(pthread_self(), &loop_clock_) == 0);
  thread_ = std::thread([this] { watch(); });
}

HangDetector::~HangDetector() {
  {
    const std::scoped_lock lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void HangDetector::watch() {
  HangRule rule;
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, sample_interval, [this] { return stopping_; })) {
    HangRule::Sample sample{.cpu = time_of(loop_clock_)};
    if (limits_turns_) sample.turn = turns_.load();
    if (file_ != nullptr) sample.work = file_->loop_work();
    if (rule.hangs(sample)) {
      if (file_ != nullptr) file_->record_exit(os::ExitCause::hang);
      constexpr std::string_view message = "fatal: the event loop hangs\n";
      std::ignore = ::write(STDERR_FILENO, message.data(), message.size());
      // On the loop's thread, so that the backtrace shows where it hangs.
      pthread_kill(loop_thread_, SIGABRT);
      std::this_thread::sleep_for(sample_interval);
      std::abort();
    }
    if (file_ != nullptr) file_->update_oom_kills();
  }
}

}  // namespace tripod::linux_os
