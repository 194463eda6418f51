#pragma once
// Runs `tripod probe-job`, which tries settings that the board does not have yet. It mounts shares
// and starts restic, so it is a process of its own. Loop thread only.

#include "firmware/management/job_process.h"
#include "platform/async/task.h"
#include "platform/json/json.h"

namespace tripod::management {

inline constexpr std::string_view probe_job_command = "probe-job";
/// The job has timeouts of its own, but a mount can block it.
inline constexpr std::chrono::seconds probe_silence_max{60};

class ProbeRunner {
 public:
  ProbeRunner(os::World world, boards::Launcher& launcher, std::string program)
      : clock_(world.clock), job_(world, launcher, std::move(program), probe_silence_max) {}

  /// Gives `request` to the job, and returns its JobReport once it has ended.
  Task<Result<json::Value>> run(json::Value request);

 private:
  os::Clock& clock_;
  JobProcess job_;
  bool is_awaited_ = false;
};

}  // namespace tripod::management
