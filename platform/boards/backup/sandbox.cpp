#include "platform/boards/backup/sandbox.h"

#include <sched.h>
#include <unistd.h>

#include <format>

#include "platform/base/text.h"
#include "platform/boards/containers/groups.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/host.h"
#include "platform/boards/system/mounts.h"

namespace tripod::boards {
namespace {

constexpr const char* limited_job_group = "/tripod-backup";
constexpr const char* unlimited_job_group = "/tripod-backup-pause";

}  // namespace

Result<> enter_limited_group(const JobLimits& limits) {
  const std::string group = limited_job_group;
  if (TRY(os::empty_if_missing(names_in("/sys/fs/cgroup"))).empty())
    return fail(ErrorCode::unsupported, "there are no control groups");
  TRY(bound_group(group, {.cpu_shares = 256, .memory_bytes = limits.memory_bytes}));
  TRY(join_group(group));
  const std::string device = PodGround().disk(limits.data_dir).device;
  if (device.empty()) return {};
  return limit_io_of_group(group, device, limits.disk_bytes_per_second);
}

LiftedLimits::LiftedLimits() {
  if (!os::empty_on_error(names_in("/sys/fs/cgroup")).empty() &&
      bound_group(unlimited_job_group, {.cpu_shares = 4096}))
    std::ignore = join_group(unlimited_job_group);
}

LiftedLimits::~LiftedLimits() {
  std::ignore = join_group(limited_job_group);
}

Result<> use_scratch_folder(const std::string& folder) {
  TRY(use_private_mounts());
  return mount({.device = "tmpfs", .point = folder, .type = "tmpfs", .options = "mode=0755"});
}

Result<> use_host_name_of_boot() {
  const Bytes host = TRY(read_text("/proc/sys/kernel/hostname"));
  const Bytes boot = TRY(read_text("/proc/sys/kernel/random/boot_id"));
  const std::string name = std::format("{:.50}-{:.8}", trim(host), boot);
  if (::unshare(CLONE_NEWUTS) != 0 || ::sethostname(name.data(), name.size()) != 0)
    return os_failure("setting a private host name");
  return {};
}

}  // namespace tripod::boards
