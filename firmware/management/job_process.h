#pragma once
// A child of the supervisor that prints a line for each step of its work. It is a process of its
// own, so its memory and a file server that hangs do not touch the supervisor. Loop thread only.

#include "firmware/management/protocol.h"
#include "platform/boards/supervise/launcher.h"
#include "platform/os/board.h"

namespace tripod::management {

class JobProcess {
 public:
  /// A job may take hours. One that prints nothing for `silence_max` is stuck.
  JobProcess(os::World world, boards::Launcher& launcher, std::string program, Duration silence_max,
             std::function<void()> on_end = {})
      : world_(world),
        launcher_(launcher),
        program_(std::move(program)),
        silence_max_(silence_max),
        on_end_(std::move(on_end)) {}

  /// Fails with `conflict` while one runs. The job reads `input` from its standard input.
  Result<> start(std::vector<std::string> arguments, BytesView input = {});
  /// To be called now and then. Kills a job that is stuck.
  void poll();
  void kill(std::string reason);
  /// Sends SIGINT, which a job may catch in order to clean up.
  void interrupt(std::string reason);
  /// Of the job that runs, or else of the last one.
  const JobReport& report() const { return report_; }

 private:
  void on_output(BytesView more);
  void on_end(const boards::ChildEnd& end);

  os::World world_;
  boards::Launcher& launcher_;
  std::string program_;
  Duration silence_max_;
  std::function<void()> on_end_;
  std::unique_ptr<boards::ChildHandle> child_;
  MonotonicTime printed_;
  std::string output_tail_;
  std::string kill_reason_;
  JobReport report_;
};

}  // namespace tripod::management
