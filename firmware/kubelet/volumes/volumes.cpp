#include "firmware/kubelet/volumes/volumes.h"

#include <algorithm>
#include <format>

#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/plugins/paths.h"
#include "firmware/kubelet/pods/steps.h"
#include "firmware/kubelet/volumes/csi/csi.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "firmware/kubelet/volumes/nfs.h"
#include "firmware/kubelet/volumes/replicated.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/os/mount_options.h"

namespace tripod::kubelet {
namespace {

constexpr Duration server_patience = std::chrono::seconds(5);
constexpr std::string_view unusable_volumes = "Unable to attach or mount volumes";

/// What a hostPath asks to be there, and may ask to be made.
Task<Result<>> check_host_path(Commons* commons, std::string path, std::string type) {
  const std::string kind = CO_TRY(co_await run_job(commons, {JobVerb::kind_of, path}));
  // Without a type Docker's way is kept: a folder is made.
  if (kind.empty() && (type.empty() || type.ends_with("OrCreate"))) {
    const bool file = type == "FileOrCreate";
    CO_TRY(co_await run_job(commons, {.verb = file ? JobVerb::make_file : JobVerb::make_folder,
                                      .path = path,
                                      .mode = file ? 0644U : 0755U}));
    co_return Result<>{};
  }
  constexpr std::pair<std::string_view, std::string_view> kinds[] = {
      {"DirectoryOrCreate", "directory"},
      {"Directory", "directory"},
      {"FileOrCreate", "file"},
      {"File", "file"},
      {"Socket", "socket"},
      {"CharDevice", "character"},
      {"BlockDevice", "block"}};
  for (const auto& [name, wanted] : kinds) {
    if (type == name && kind != wanted)
      co_return fail(ErrorCode::invalid,
                     std::format("hostPath type check failed: {} is not a {}", path, wanted));
  }
  co_return Result<>{};
}

bool is_mounted_writable(const json::Value& pod, std::string_view volume) {
  return std::ranges::any_of(members_of(pod), [&](const Member& member) {
    return std::ranges::any_of(json::items_of(member.spec, "volumeMounts"), [&](const auto& mount) {
      return json::get_string(mount, "name") == volume && !json::get_bool(mount, "readOnly");
    });
  });
}

/// On the lane: its volumes were set up before, by an earlier process since the last boot.
bool has_sandbox(const Commons& commons, const json::Value& pod) {
  return !commons.ground.kind_of(commons.run_folder(kube::uid_of(pod)) + "/record").empty();
}

/// For metrics: "kubernetes.io/emptyDir".
std::string plugin_of(const json::Value& volume) {
  for (const auto& field : volume.get_object())
    if (field.key() != "name")
      return std::format("kubernetes.io/{}", std::string_view(field.key()));
  return {};
}

/// Tries the versions in turn. Of several refusals the first is told.
Task<Result<>> mount_first(Commons* commons, std::vector<os::FileSystem> versions,
                           std::string point) {
  Result<> first;
  for (const os::FileSystem& what : versions) {
    const auto mounted = co_await run_job(commons, {.verb = JobVerb::mount,
                                                    .path = point,
                                                    .source = what.source,
                                                    .detail = what.type,
                                                    .options = what.options});
    if (mounted) co_return Result<>{};
    if (mounted.error() == ErrorCode::timeout || mounted.error() == ErrorCode::cancelled)
      co_return std::unexpected(mounted.error());
    if (first) first = std::unexpected(mounted.error());
  }
  co_return first;
}

/// Returns the mount point. Pods that use the same device share its file system in the kernel.
Task<Result<std::string>> mount_device(Commons* commons, kube::ObjectPtr pod, std::string name,
                                       const json::Value* persistent, bool may_format) {
  const std::string sandbox = commons->run_folder(kube::uid_of(*pod));
  std::string point = std::format("{}/volumes/{}", sandbox, name);
  const auto mounted =
      co_await commons->on_lane([&] { return commons->ground.mounts_below(sandbox); });
  if (std::ranges::contains(mounted, point)) co_return point;
  os::FileSystem device{
      .type = std::string(json::get_string(*persistent, "spec", "local", "fsType")),
      .source = std::string(json::get_string(*persistent, "spec", "local", "path"))};
  if (device.type.empty()) device.type = "ext4";
  for (const json::Value& options : json::items_of(*persistent, "spec", "mountOptions")) {
    for (const std::string_view option : split(json::as_string(options), ','))
      device.options.emplace_back(option);
  }
  if (may_format) device.options.emplace_back(os::format_if_blank);
  CO_TRY(co_await mount_first(commons, {device}, point));
  co_return point;
}

Result<> check_volume_mode(const json::Value& pod, std::string_view volume, bool is_block) {
  const char* wrong_list = is_block ? "volumeMounts" : "volumeDevices";
  for (const Member& member : members_of(pod)) {
    for (const json::Value& use : json::items_of(member.spec, wrong_list)) {
      if (json::get_string(use, "name") != volume) continue;
      return fail(
          ErrorCode::invalid,
          std::format("{}: volume {} has volumeMode {}, but is specified in {}", unusable_volumes,
                      volume, is_block ? "Block" : "Filesystem", wrong_list));
    }
  }
  return {};
}

/// A pod with a nodeName has not passed the scheduler. Another node has other data at that path.
Task<Result<>> check_node_affinity(Commons* commons, const json::Value* persistent) {
  const json::Value* required = json::find(*persistent, "spec", "nodeAffinity", "required");
  if (required == nullptr) co_return Result<>{};
  const auto node =
      co_await commons->api.get(kube::resources::nodes, {}, commons->options.node_name);
  if (!node) co_return fail(ErrorCode::unavailable, node.error().message);
  if (kube::allows_node(required, *node)) co_return Result<>{};
  co_return fail(ErrorCode::denied,
                 std::format("the nodeAffinity of persistent volume {} does not allow this node",
                             kube::name_of(*persistent)));
}

/// A pod keeps the replicated volumes that it has got while it waits for the next one. So two pods
/// on two boards must ask in the same order.
std::vector<const json::Value*> in_claim_order(const json::Array& volumes) {
  std::vector<const json::Value*> ordered;
  for (const json::Value& volume : volumes) ordered.push_back(&volume);
  std::ranges::stable_sort(ordered, {}, [](const json::Value* volume) {
    return json::get_string(*volume, "persistentVolumeClaim", "claimName");
  });
  return ordered;
}

/// False if only one pod may have it, and another does. The scheduler misses pods with a nodeName.
/// A pod that has run with it keeps it: release 0.4.0 let such pods share it.
bool take_volume(Commons& commons, const json::Value& pod, const json::Value& volume) {
  if (!std::ranges::contains(json::items_of(volume, "spec", "accessModes"), "ReadWriteOncePod",
                             json::as_string))
    return true;
  const auto has_run = [&](std::string_view list) {
    return std::ranges::any_of(json::items_of(pod, "status", list), [](const json::Value& each) {
      return !json::get_string(each, "containerID").empty();
    });
  };
  const std::string name(kube::name_of(volume));
  const auto [first, last] = commons.exclusive_users.equal_range(name);
  if (std::any_of(first, last, [&](const auto& user) { return user.second == kube::uid_of(pod); }))
    return true;
  if (first != last && !has_run("containerStatuses") && !has_run("initContainerStatuses"))
    return false;
  commons.exclusive_users.emplace(name, kube::uid_of(pod));
  return true;
}

}  // namespace

std::string PodVolumes::path_of(std::string_view volume) const {
  const auto found = paths_.find(volume);
  return found == paths_.end() ? files_.path_of(volume) : found->second;
}

bool PodVolumes::is_written(const json::Value& pod, std::string_view volume) const {
  return !is_read_only(volume) && is_mounted_writable(pod, volume);
}

Task<Result<>> PodVolumes::prepare(kube::ObjectPtr pod, bool resync_csi) {
  const json::Array* volumes = json::get_array(*pod, "spec", "volumes");
  if (volumes == nullptr) co_return Result<>{};
  const Result<> files = co_await files_.update(pod);
  if (!files && !resync_csi) co_return files;
  const std::set<std::string_view> used = used_volumes(*pod);
  for (const json::Value* next : in_claim_order(*volumes)) {
    const json::Value& volume = *next;
    const std::string_view name = json::get_string(volume, "name");
    if (comes_from_api(volume)) {
      // As in the original. This program writes there as root, so no container may put links there.
      read_only_.emplace(name);
      continue;
    }
    // An emptyDir is always made, for the ephemeral containers that may come.
    if (!used.contains(name) && json::find(volume, "emptyDir") == nullptr) continue;
    if (paths_.contains(name) && !(resync_csi && of_csi_.contains(name))) continue;
    const MonotonicTime began = commons_.world.clock.now();
    auto there = co_await prepare_one(pod, &volume);
    commons_.metrics->volume_mounted(plugin_of(volume), began, there.has_value());
    if (there) continue;
    const std::string message =
        std::format("MountVolume.SetUp failed for volume \"{}\" : {}", name, there.error().message);
    if (!resync_csi || there.error() == ErrorCode::cancelled)
      co_return fail(there.error().code, message);
    commons_.note(*pod, kube::EventType::warning, "FailedMount", message);
  }
  co_return files;
}

Task<Result<>> PodVolumes::prepare_one(kube::ObjectPtr pod, const json::Value* volume) {
  std::string name(json::get_string(*volume, "name"));
  if (json::find(*volume, "emptyDir") != nullptr) co_return co_await make_empty(pod, volume);
  if (const json::Value* source = json::find(*volume, "hostPath"))
    co_return co_await find_on_host(pod, std::move(name), source, false);
  if (json::find(*volume, "image") != nullptr) co_return Result<>{};  // comes with each container
  if (const json::Value* source = json::find(*volume, "nfs"))
    co_return co_await mount_nfs(pod, std::move(name), source, nullptr);
  if (const json::Value* source = json::find(*volume, "csi"))
    co_return co_await mount_csi(pod, std::move(name), source, nullptr);
  if (json::get_bool(*volume, "persistentVolumeClaim", "readOnly")) read_only_.insert(name);
  const std::string_view claim = json::get_string(*volume, "persistentVolumeClaim", "claimName");
  if (!claim.empty())
    co_return co_await find_claimed(pod, std::move(name), std::string(claim), false);
  if (json::find(*volume, "ephemeral") != nullptr) {
    std::string own = std::format("{}-{}", kube::name_of(*pod), name);
    co_return co_await find_claimed(pod, std::move(name), std::move(own), true);
  }
  co_return fail(
      ErrorCode::unsupported,
      std::format("the volume plugin {} is not supported by this node", plugin_of(*volume)));
}

Task<Result<>> PodVolumes::make_empty(kube::ObjectPtr pod, const json::Value* volume) {
  const std::string name(json::get_string(*volume, "name"));
  const std::string volumes = commons_.disk_folder(kube::uid_of(*pod)) + "/volumes";
  const std::string folder = std::format("{}/{}", volumes, name);
  const bool in_memory = json::get_string(*volume, "emptyDir", "medium") == "Memory";
  if (const std::string_view medium = json::get_string(*volume, "emptyDir", "medium");
      !medium.empty() && !in_memory)
    co_return fail(ErrorCode::unsupported,
                   std::format("the medium {} is not supported by this node", medium));
  const auto size = kube::Quantity::parse(json::get_string(*volume, "emptyDir", "sizeLimit"));
  const std::uint64_t bytes_max =
      size ? static_cast<std::uint64_t>(size->value())
           : pod_limits(*pod, commons_.options, commons_.machine).memory_bytes;
  const os::FileOwner owner = volume_owner(*pod);
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    // Its containers run, and may have given it another mode or owner.
    if (has_sandbox(commons_, *pod) &&
        std::ranges::contains(TRY(os::empty_if_missing(commons_.ground.names_in(volumes))), name))
      return {};
    TRY(commons_.ground.make_folder(folder, 0777, {}));
    // The path at which log shippers and backup agents look for it.
    const std::string by_kind = volumes + "/kubernetes.io~empty-dir";
    TRY(commons_.ground.make_folder(by_kind, 0755, {}));
    TRY(commons_.ground.link("../" + name, std::format("{}/{}", by_kind, name)));
    if (in_memory) TRY(commons_.ground.mount_memory(folder, bytes_max));
    return commons_.ground.make_folder(
        folder, (in_memory ? 01777U : 0777U) | (has_fs_group(*pod) ? 02000U : 0U), owner);
  }));
  paths_[name] = folder;
  co_return Result<>{};
}

Task<Result<>> PodVolumes::find_on_host(kube::ObjectPtr pod, std::string name,
                                        const json::Value* source, bool is_claimed) {
  const std::string path = to_node_path(commons_.options, json::get_string(*source, "path"));
  const std::string type(json::get_string(*source, "type"));
  const char* made = type == "FileOrCreate"                        ? "file"
                     : type.empty() || type == "DirectoryOrCreate" ? "directory"
                                                                   : "";
  const bool is_persistent = CO_TRY(co_await persist_host_path(&commons_, path, made));
  CO_TRY(co_await check_host_path(&commons_, path, type));
  const bool is_time_zone = path == "/etc/localtime" || path == "/etc/timezone";  // only read
  if (is_claimed) {
    CO_TRY(co_await keep_volume_on_disk(&commons_, path, !is_time_zone && is_written(*pod, name)));
  } else if (!is_persistent && !is_time_zone && is_mounted_writable(*pod, name)) {
    commons_.note(
        *pod, kube::EventType::warning, "HostPathInMemory",
        std::format("{} is in this node's memory: what is written there is lost at a reboot",
                    path));
  }
  paths_[std::move(name)] = path;
  co_return Result<>{};
}

Task<Result<>> PodVolumes::find_local(kube::ObjectPtr pod, std::string name,
                                      const json::Value* persistent) {
  const std::string path(json::get_string(*persistent, "spec", "local", "path"));
  CO_TRY(co_await persist_host_path(&commons_, path, ""));
  const std::string kind = CO_TRY(co_await run_job(&commons_, {JobVerb::kind_of, path}));
  if (kind.empty()) co_return fail(ErrorCode::not_found, path + " does not exist");
  if (is_block(name) && kind != "block") {
    co_return fail(
        ErrorCode::unsupported,
        std::format("{}: volumeMode is Block, but {} is no block device", unusable_volumes, path));
  }
  CO_TRY(co_await keep_volume_on_disk(&commons_, path, is_written(*pod, name)));
  std::string source = path;
  if (kind == "block" && !is_block(name))
    source = CO_TRY(co_await mount_device(&commons_, pod, name, persistent, !is_read_only(name)));
  CO_TRY(co_await share_volume(pod, path, source,
                               (kind == "directory" || source != path) && takes_fs_group(name)));
  if (source == path && !json::items_of(*persistent, "spec", "mountOptions").empty()) {
    commons_.note(
        *pod, kube::EventType::warning, "MountOptionsIgnored",
        std::format("{} is not mounted by this node, so its mountOptions have no effect", path));
  }
  const bool is_folder = kind == "directory" || source != path;
  paths_[name] = std::move(source);
  if (!is_folder) co_return Result<>{};
  co_return co_await bind_for_backups(pod, std::move(name),
                                      std::string(kube::name_of(*persistent)));
}

Task<Result<>> PodVolumes::mount_replicated(kube::ObjectPtr pod, std::string name,
                                            const json::Value* persistent) {
  if (commons_.replicated == nullptr)
    co_return fail(ErrorCode::unsupported,
                   "replicated volumes need a board with the roles etcd and apiserver");
  if (is_block(name))
    co_return fail(ErrorCode::unsupported, "a replicated volume is no block device");
  if (json::get_bool(*persistent, "spec", "csi", "readOnly")) read_only_.insert(name);
  std::string path = CO_TRY(co_await commons_.replicated->acquire(
      std::string(kube::replicated::volume_of(*persistent)), std::string(kube::uid_of(*pod))));
  CO_TRY(co_await share_volume(pod, path, path, takes_fs_group(name)));
  paths_[std::move(name)] = std::move(path);
  co_return Result<>{};
}

Task<Result<>> PodVolumes::share_volume(kube::ObjectPtr pod, std::string path, std::string folder,
                                        bool is_writable) {
  // The files of a running database must keep their modes.
  const bool is_in_use = co_await commons_.on_lane([&] { return has_sandbox(commons_, *pod); }) ||
                         commons_.volume_users.contains(path);
  if (!is_in_use && is_writable) CO_TRY(co_await apply_fs_group(&commons_, pod, folder));
  commons_.volume_users.emplace(path, kube::uid_of(*pod));
  co_return Result<>{};
}

Task<Result<>> PodVolumes::mount_nfs(kube::ObjectPtr pod, std::string name,
                                     const json::Value* source, const json::Value* persistent) {
  const NfsShare share = read_nfs_share(
      *source,
      persistent == nullptr ? nullptr : json::get_array(*persistent, "spec", "mountOptions"));
  const std::string place = commons_.run_folder(kube::uid_of(*pod));
  const std::string point = std::format("{}/volumes/{}", place, name);
  const auto mounted =
      co_await commons_.on_lane([&] { return commons_.ground.mounts_below(place); });
  if (!std::ranges::contains(mounted, point)) {
    const os::World world = commons_.world;
    const auto ips = CO_TRY(co_await async::resolve(world.network, share.server));
    if (ips.empty()) co_return fail(ErrorCode::not_found, share.server + " has no address");
    // The kernel waits minutes for a server that is away. This tells the user in seconds.
    const os::Address address{ips.front(), share.port()};
    if (auto there = co_await async::with_timeout(world.clock, server_patience,
                                                  async::connect(world.network, address));
        !there)
      co_return wrap("the NFS server at " + address.to_string() + " does not answer",
                     there.error());
    CO_TRY(co_await mount_first(&commons_, nfs_mounts(share, address.ip), point));
  }
  if (share.read_only) read_only_.insert(name);
  paths_[std::move(name)] = point;
  co_return Result<>{};
}

Task<Result<>> PodVolumes::mount_csi(kube::ObjectPtr pod, std::string name,
                                     const json::Value* source, const json::Value* persistent,
                                     const json::Value* claim) {
  if (json::get_bool(*source, "readOnly")) read_only_.insert(name);
  Csi::Order order{.pod = std::move(pod),
                   .name = persistent == nullptr ? name : std::string(kube::name_of(*persistent)),
                   .source = source,
                   .persistent = persistent,
                   .read_only = is_read_only(name),
                   .claim = claim,
                   .resync = of_csi_.contains(name),
                   .exceeds_limit = &exceeds_attach_limit_};
  std::string path = CO_TRY(co_await commons_.csi->publish(std::move(order)));
  of_csi_.insert(name);
  paths_[std::move(name)] = std::move(path);
  co_return Result<>{};
}

/// Of the kinds of persistent volumes: NFS, CSI, and those that are folders of this machine.
Task<Result<>> PodVolumes::find_claimed(kube::ObjectPtr pod, std::string name, std::string claim,
                                        bool is_ephemeral) {
  auto found = co_await commons_.api.get(kube::resources::claims,
                                         std::string(kube::namespace_of(*pod)), claim);
  if (!found) co_return fail(ErrorCode::unavailable, found.error().message);
  if (const auto owner = kube::controller_of(*found);
      is_ephemeral && (!owner || owner->uid != kube::uid_of(*pod)))
    co_return fail(ErrorCode::denied,
                   std::format("claim \"{}\" was not created for this pod", claim));
  if (!kube::class_change::pending_volume(*found).empty() &&
      !co_await commons_.on_lane([&] { return has_sandbox(commons_, *pod); }))
    co_return fail(ErrorCode::unavailable,
                   std::format("claim \"{}\" is being copied to a replicated volume", claim));
  // The scheduler may have placed the pod just before the hold.
  if (kube::is_claim_held(*found) &&
      !co_await commons_.on_lane([&] { return has_sandbox(commons_, *pod); }))
    co_return fail(ErrorCode::unavailable,
                   std::format("claim \"{}\" is held for a restore or a copy", claim));
  if (kube::annotation(*found, kube::keep_modes_annotation) == "true")
    with_kept_modes_.insert(name);
  claims_[name] = claim;
  const std::string volume(json::get_string(*found, "spec", "volumeName"));
  if (volume.empty() || json::get_string(*found, "status", "phase") != "Bound")
    co_return fail(ErrorCode::unavailable, std::format("claim \"{}\" is not bound", claim));
  auto bound = co_await commons_.api.get(kube::resources::volumes, {}, volume);
  if (!bound) co_return fail(ErrorCode::unavailable, bound.error().message);
  if (json::get_string(*bound, "spec", "volumeMode") == "Block") block_.insert(name);
  CO_TRY(check_volume_mode(*pod, name, is_block(name)));
  if (!take_volume(commons_, *pod, *bound) &&
      !co_await commons_.on_lane([&] { return has_sandbox(commons_, *pod); }))
    co_return fail(ErrorCode::unavailable,
                   "volume uses the ReadWriteOncePod access mode and is already in use by another "
                   "pod");
  if (const json::Value* source = json::find(*bound, "spec", "nfs")) {
    CO_TRY(co_await mount_nfs(pod, name, source, &*bound));
    co_return co_await bind_for_backups(pod, std::move(name), volume);
  }
  if (!kube::replicated::volume_of(*bound).empty()) {
    CO_TRY(co_await mount_replicated(pod, name, &*bound));
    co_return co_await bind_for_backups(pod, std::move(name), volume + "/mount");  // as of CSI
  }
  if (const json::Value* source = json::find(*bound, "spec", "csi"))
    co_return co_await mount_csi(pod, std::move(name), source, &*bound, &*found);
  if (!co_await commons_.on_lane([&] { return has_sandbox(commons_, *pod); }))
    CO_TRY(co_await check_node_affinity(&commons_, &*bound));
  if (const json::Value* source = json::find(*bound, "spec", "hostPath"))
    co_return co_await find_on_host(pod, std::move(name), source, true);
  if (json::get_string(*bound, "spec", "local", "path").empty()) {
    co_return fail(ErrorCode::unsupported,
                   std::format("persistent volume {} is of a kind that is not supported by this "
                               "node",
                               volume));
  }
  co_return co_await find_local(pod, std::move(name), &*bound);
}

Task<Result<>> PodVolumes::bind_for_backups(kube::ObjectPtr pod, std::string name,
                                            std::string path) {
  const Result<> bound = co_await bind_claim(&commons_, std::string(kube::uid_of(*pod)),
                                             path_of(name), std::move(path));
  if (!bound) paths_.erase(name);  // it is tried again
  co_return bound;
}

}  // namespace tripod::kubelet
