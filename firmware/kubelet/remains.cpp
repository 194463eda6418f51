#include "firmware/kubelet/remains.h"

#include <format>

#include "firmware/kubelet/devices/device_plugins.h"
#include "firmware/kubelet/devices/dra.h"
#include "firmware/kubelet/sandbox/users.h"
#include "firmware/kubelet/starter.h"
#include "firmware/kubelet/volumes/csi/csi.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "firmware/kubelet/volumes/replicated.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t path_bytes_max = 4096;

/// `logs`: ".../NAMESPACE_POD_UID". The links to them are called "POD_NAMESPACE_...".
Result<> remove_logs(const Commons& commons, const std::string& logs) {
  os::PodGround& ground = commons.ground;
  std::ignore = ground.remove_tree(logs);
  const auto parts = split(std::string_view(logs).substr(logs.rfind('/') + 1), '_');
  if (parts.size() != 3) return {};
  const std::string prefix = std::format("{}_{}_", parts[1], parts[0]);
  const std::string folder = commons.log_link_folder();
  for (const std::string& name : TRY(os::empty_if_missing(ground.names_in(folder)))) {
    const std::string link = std::format("{}/{}", folder, name);
    if (name.starts_with(prefix) && ground.kind_of(link).empty())
      std::ignore = ground.remove_tree(link);
  }
  return {};
}

/// The file that names a pod's log folder is not synced, so a power cut may leave it empty.
Result<> find_and_remove_logs(const Commons& commons, const std::string& uid) {
  const std::string& folder = commons.options.log_folder;
  for (const std::string& name : TRY(os::empty_if_missing(commons.ground.names_in(folder))))
    if (name.ends_with("_" + uid)) TRY(remove_logs(commons, std::format("{}/{}", folder, name)));
  return {};
}

}  // namespace

Task<void> remove_run(Commons* commons, std::string pod_uid, std::string id) {
  async::Oneshot<void> removed;
  commons->containers.remove(commons->container_folder(id),
                             [removed](Result<> done) mutable { removed.set(std::move(done)); });
  std::ignore = co_await removed.uncancellable();
  if (pod_uid.empty()) co_return;
  const std::string root = Starter::root_folder(*commons, pod_uid, id);
  std::ignore = co_await commons->images.remove_root(root);
  std::ignore = co_await commons->on_lane([&] {
    std::ignore = commons->ground.remove_tree(commons->container_folder(id) + "/config.json");
    std::ignore = commons->ground.remove_tree(reachable_folder(*commons, pod_uid, id));
    return commons->ground.remove_tree(root);
  });
  commons->memory_budget.release(pod_uid, {MemoryBudget::Use::container, id});
}

Task<Result<>> sweep_roots(Commons* commons, std::set<std::string> living) {
  const std::string pods = commons->options.folder + "/pods";
  os::PodGround& ground = commons->ground;
  const os::Listing dead = co_await commons->on_lane([&]() -> os::Listing {
    std::vector<std::string> found;
    for (const std::string& uid : TRY(os::empty_if_missing(ground.names_in(pods)))) {
      const std::string folder = std::format("{}/{}/containers", pods, uid);
      for (const std::string& name : TRY(os::empty_if_missing(ground.names_in(folder)))) {
        std::string root = std::format("{}/{}", folder, name);
        if (!living.contains(root)) found.push_back(std::move(root));
      }
    }
    return found;
  });
  if (!dead) co_return std::unexpected(dead.error());
  for (const std::string& root : *dead) {
    std::ignore = co_await commons->images.remove_root(root);
    std::ignore = co_await commons->on_lane([&] { return ground.remove_tree(root); });
  }
  co_return Result<>();
}

Task<Result<std::set<std::string>>> uids_with_folders(Commons* commons) {
  co_return co_await commons->on_lane([&]() -> Result<std::set<std::string>> {
    std::set<std::string> uids;
    for (const std::string* folder : {&commons->options.folder, &commons->options.run_folder})
      for (std::string& uid :
           TRY(os::empty_if_missing(commons->ground.names_in(*folder + "/pods"))))
        uids.insert(uid);
    return uids;
  });
}

Task<Result<>> release_from_plugins(Commons* commons, std::string uid) {
  if (commons->replicated != nullptr) commons->replicated->release(uid);
  commons->device_plugins->release(uid);
  CO_TRY(co_await commons->dra->release(uid));
  co_return co_await commons->csi->release(uid);
}

/// The folder on the disk goes last: it leads to the rest.
Task<Result<>> sweep_pod(Commons* commons, std::string uid) {
  Result<> unmounted = co_await unmount_volumes(commons, uid);
  if (unmounted)
    unmounted = co_await remove_with_mounts(commons, commons->disk_folder(uid) + "/volumes");
  if (!unmounted && unmounted.error() == ErrorCode::cancelled)
    co_return unmounted;  // the next server goes on
  Result<> logs_removed;
  const Result<> swept = co_await commons->on_lane([&]() -> Result<> {
    os::PodGround& ground = commons->ground;
    std::ignore = ground.remove_tree(reachable_folder(*commons, uid));
    std::ignore = ground.remove_place(commons->run_folder(uid));
    std::ignore = ground.remove_tree(commons->run_folder(uid));
    for (const char* quality : {"", "burstable/", "besteffort/"})
      TRY(ground.remove_group(std::format("{}/{}pod{}", commons->all_pods_group(), quality, uid)));
    const std::string folder = commons->disk_folder(uid);
    const auto logs = ground.read_piece(folder + "/logs", 0, path_bytes_max);
    if (logs && logs->bytes.starts_with(commons->options.log_folder + "/"))
      logs_removed = remove_logs(*commons, logs->bytes);
    else
      logs_removed = find_and_remove_logs(*commons, uid);
    return ground.remove_tree(folder);
  });
  // Logs do not hold up the end of a pod.
  if (!logs_removed)
    commons->log.warn("logs of a pod are left", LogField("why", logs_removed.error().message));
  co_return swept;
}

}  // namespace tripod::kubelet
