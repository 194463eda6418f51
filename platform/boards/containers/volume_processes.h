#pragma once
// os::VolumeHelper on Linux: each job is a child process of this program. Loop thread only.

#include <list>

#include "platform/linux/loop.h"
#include "platform/os/volume_helper.h"

namespace tripod::boards {

class VolumeProcesses final : public os::VolumeHelper {
 public:
  /// `command`: a program that passes the arguments behind these to run_volume_job().
  VolumeProcesses(linux_os::Loop& loop, std::vector<std::string> command);
  /// No operation may be left. Does not wait for killed processes that the kernel still holds.
  ~VolumeProcesses() override;

  std::unique_ptr<os::Operation> run(os::VolumeJob job, Done done) override;
  /// The same for any program that ends with report_job().
  std::unique_ptr<os::Operation> start(std::vector<std::string> arguments, Done done);

 private:
  struct Process;
  class Running;

  void start_unless_held(Process& process);
  void remove(const Process& process);

  linux_os::Loop& loop_;
  std::vector<std::string> command_;
  std::list<std::shared_ptr<Process>> processes_;  // until they have ended, wanted or not
};

/// All that such a child process does. Returns its exit code.
int run_volume_job(std::span<const std::string> arguments);
/// Prints the result for the parent, and returns the exit code.
int report_job(const Result<std::string>& result);

}  // namespace tripod::boards
