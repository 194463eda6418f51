#include "firmware/kubelet/volumes/jobs.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/sandbox/users.h"
#include "platform/os/mount_options.h"

namespace tripod::kubelet {
namespace {

constexpr std::chrono::seconds job_patience{120};  // as long as the original waits for a mount
// The kernel detaches a mount at once. Then it says goodbye to the server, which need not succeed.
constexpr std::chrono::seconds unmount_patience{10};

Task<Result<std::string>> run_within(Commons* commons, os::VolumeJob job,
                                     std::chrono::seconds patience) {
  Error late{ErrorCode::timeout,
             std::format("the file system of {} did not answer within {} s",
                         job.source.empty() ? job.path : job.source, patience.count())};
  async::Oneshot<std::string> done;
  os::Clock& clock = commons->world.clock;
  const auto timer = clock.call_at(clock.now() + patience, [&] { done.fail(std::move(late)); });
  const auto running = commons->volume_helper.run(
      std::move(job), [&](Result<std::string> result) { done.set(std::move(result)); });
  co_return co_await done;
}

}  // namespace

Task<Result<std::string>> run_job(Commons* commons, os::VolumeJob job) {
  std::chrono::seconds timeout = job_patience;
  if (job.verb == JobVerb::disk) timeout = std::chrono::seconds(3);
  if (job.verb == JobVerb::set_volume_group || job.verb == JobVerb::delete_volume ||
      job.verb == JobVerb::folder_use || std::ranges::contains(job.options, os::format_if_blank))
    timeout = std::chrono::hours(1);
  if (job.verb == JobVerb::clone_volume) timeout = std::chrono::days(1);
  return run_within(commons, std::move(job), timeout);
}

Task<Result<bool>> persist_host_path(Commons* commons, std::string path, std::string kind) {
  if (!commons->machine.root_in_memory) co_return true;
  const os::VolumeJob job{JobVerb::persist_host_path, path, commons->options.host_path_store, kind};
  const std::string where = CO_TRY(co_await run_job(commons, job));
  co_return where.empty();
}

Task<Result<>> keep_volume_on_disk(Commons* commons, std::string path, bool is_written) {
  const bool is_on_disk = CO_TRY(co_await persist_host_path(commons, path, "volume"));
  if (is_on_disk || !is_written) co_return Result<>{};
  co_return fail(
      ErrorCode::invalid,
      path +
          " is in this node's memory, so a reboot would empty the persistent volume; expected a "
          "new or empty folder outside /dev, /run and /tmp, for example below /mnt");
}

Task<Result<>> apply_fs_group(Commons* commons, kube::ObjectPtr pod, std::string path) {
  const auto group = json::get_int(*pod, "spec", "securityContext", "fsGroup");
  if (!group) co_return Result<>{};
  const os::VolumeJob job{.verb = JobVerb::set_volume_group,
                          .path = path,
                          .detail = std::string(json::get_string(*pod, "spec", "securityContext",
                                                                 "fsGroupChangePolicy")),
                          .owner = {0, static_cast<std::uint32_t>(*group)}};
  CO_TRY(co_await run_job(commons, job));
  co_return Result<>{};
}

std::string claims_folder(const Commons& commons, std::string_view pod_uid) {
  return commons.disk_folder(pod_uid) + "/volumes/kubernetes.io~local-volume";
}

Task<Result<>> bind_claim(Commons* commons, std::string pod_uid, std::string source,
                          std::string name) {
  const std::string folder = claims_folder(*commons, pod_uid);
  const std::string point = std::format("{}/{}", folder, name);
  const auto mounted =
      co_await commons->on_lane([&] { return commons->ground.mounts_below(folder); });
  if (std::ranges::contains(mounted, point)) co_return Result<>{};
  const os::VolumeJob job{
      .verb = JobVerb::mount, .path = point, .source = source, .options = {"bind"}};
  CO_TRY(co_await run_job(commons, job));
  co_return Result<>{};
}

Task<Result<>> remove_with_mounts(Commons* commons, std::string folder) {
  const auto mounts = [&] { return commons->ground.mounts_below(folder); };
  for (auto left = co_await commons->on_lane(mounts); !left.empty();
       left = co_await commons->on_lane(mounts)) {
    // The last job may hang on a mount that it has detached. This one differs, and need not wait.
    const auto done = co_await run_within(
        commons,
        {.verb = JobVerb::remove_tree, .path = folder, .detail = std::to_string(left.size())},
        unmount_patience);
    if (!done && done.error() != ErrorCode::timeout) co_return std::unexpected(done.error());
  }
  co_return co_await commons->on_lane([&] { return commons->ground.remove_tree(folder); });
}

Task<bool> has_answer(Commons* commons, std::string point, std::chrono::seconds timeout) {
  const auto answer = co_await run_within(commons, {JobVerb::disk, std::move(point)}, timeout);
  co_return answer || answer.error() != ErrorCode::timeout;
}

Task<Result<>> unmount_volumes(Commons* commons, std::string pod_uid) {
  CO_TRY(co_await remove_with_mounts(commons, claims_folder(*commons, pod_uid)));
  const std::string place = commons->run_folder(pod_uid);
  const std::string folders[] = {reachable_folder(*commons, pod_uid), place + "/parts",
                                 place + "/volumes"};
  for (const std::string& folder : folders) {
    if (!co_await commons->on_lane([&] { return commons->ground.mounts_below(folder).empty(); }))
      CO_TRY(co_await remove_with_mounts(commons, folder));
  }
  co_return Result<>{};
}

}  // namespace tripod::kubelet
