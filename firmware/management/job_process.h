#pragma once
// A child of the supervisor that prints a line for each step of its work. It is a process of its
// own, so its memory and a file server that hangs do not touch the supervisor. Loop thread only.

#include "firmware/management/protocol.h"
#include "platform/boards/supervise/child.h"
#include "platform/os/board.h"

namespace tripod::management {

class JobProcess {
 public:
  /// A job may take hours. One that prints nothing for `silence_max` is stuck.
  JobProcess(os::World world, std::string program, Duration silence_max)
      : world_(world), program_(std::move(program)), silence_max_(silence_max) {}

  /// Fails with `conflict` while one runs. The job reads `input` from its standard input.
  Result<> start(std::vector<std::string> arguments, BytesView input = {});
  /// To be called now and then. Reads the output, and kills a job that is stuck.
  void poll();
  /// True if that was the job.
  bool on_child_end(const boards::ChildEnd& end);
  void kill(std::string reason);
  /// Of the job that runs, or else of the last one.
  const JobReport& report() const { return report_; }

 private:
  void read_output();

  os::World world_;
  std::string program_;
  Duration silence_max_;
  boards::Child child_;
  MonotonicTime printed_;
  std::string output_tail_;
  std::string kill_reason_;
  JobReport report_;
};

}  // namespace tripod::management
