#include "firmware/kubelet/volumes/volumes.h"

#include <algorithm>
#include <format>

#include "firmware/kube/values/quantity.h"
#include "firmware/kubelet/volumes/csi/csi.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "firmware/kubelet/volumes/nfs.h"

namespace tripod::kubelet {
namespace {

/// Where a pod's files are: the new ones beside the old ones, and one link that leads to those that
/// count. The containers see all of them change at once.
constexpr std::string_view current = "..data";

constexpr Duration server_patience = std::chrono::seconds(5);

os::FileOwner owner_of(const json::Value& pod) {
  const auto group = json::get_int(pod, "spec", "securityContext", "fsGroup");
  return {.user = 0, .group = static_cast<std::uint32_t>(group.value_or(0))};
}

std::uint64_t hash_of(const std::vector<VolumeFile>& files) {
  std::uint64_t hash = fnv1a("");
  for (const VolumeFile& file : files)
    hash = fnv1a(
        std::format("{}\n{}\n{}\n{}", file.path, file.mode, file.content.size(), file.content),
        hash);
  return hash;
}

Result<> write_files(os::PodGround& ground, const std::string& folder, std::uint64_t hash,
                     const std::vector<VolumeFile>& files, os::FileOwner owner) {
  const std::string version = std::format("..{:016x}", hash);
  const std::string inside = std::format("{}/{}", folder, version);
  TRY(ground.make_folder(folder, owner.group != 0 ? 02755 : 0755, owner));
  TRY(ground.make_folder(inside, 0755, owner));
  for (const VolumeFile& file : files) {
    if (const std::size_t slash = file.path.rfind('/'); slash != std::string::npos) {
      TRY(ground.make_folder(std::format("{}/{}", inside, file.path.substr(0, slash)), 0755,
                             owner));
    }
    const unsigned mode = file.mode | (owner.group != 0 ? 0440U : 0U);
    TRY(ground.write_file(std::format("{}/{}", inside, file.path), file.content, mode, owner));
  }
  TRY(ground.link(version, std::format("{}/{}", folder, current)));
  std::set<std::string> names;
  for (const VolumeFile& file : files) names.insert(file.path.substr(0, file.path.find('/')));
  for (const std::string& name : names) {
    TRY(ground.link(std::format("{}/{}", current, name), std::format("{}/{}", folder, name)));
  }
  for (const std::string& name : ground.names_in(folder)) {
    if (name != current && name != version && !names.contains(name))
      TRY(ground.remove_tree(std::format("{}/{}", folder, name)));
  }
  return {};
}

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

}  // namespace

std::string PodVolumes::path_of(std::string_view volume) const {
  const auto found = paths_.find(volume);
  return found == paths_.end() ? "" : found->second;
}

Task<Result<>> PodVolumes::prepare(kube::ObjectPtr pod) {
  const json::Array* volumes = json::get_array(*pod, "spec", "volumes");
  if (volumes == nullptr) co_return Result<>{};
  Objects objects;
  Tokens tokens;
  for (const json::Value& volume : *volumes) {
    if (!comes_from_api(volume)) continue;
    add_references(volume, objects, tokens);
    may_change_ = true;
  }
  objects = CO_TRY(
      co_await read_objects(&commons_, std::string(kube::namespace_of(*pod)), std::move(objects)));
  CO_TRY(co_await fill_tokens(pod, &tokens));
  for (const json::Value& volume : *volumes) {
    auto there = co_await prepare_one(pod, &volume, &objects, &tokens);
    if (!there) {
      co_return fail(there.error().code,
                     std::format("MountVolume.SetUp failed for volume \"{}\" : {}",
                                 json::get_string(volume, "name"), there.error().message));
    }
  }
  co_return Result<>{};
}

Task<Result<>> PodVolumes::prepare_one(kube::ObjectPtr pod, const json::Value* volume,
                                       const Objects* objects, const Tokens* tokens) {
  std::string name(json::get_string(*volume, "name"));
  if (comes_from_api(*volume)) {
    const PodFacts facts{
        .pod = *pod, .ips = {}, .host_ips = {}, .allocatable = &commons_.allocatable};
    auto files = CO_TRY(files_of(*volume, facts, *objects, *tokens));
    co_return co_await write(pod, std::move(name), std::move(files));
  }
  if (!path_of(name).empty()) co_return Result<>{};
  if (json::find(*volume, "emptyDir") != nullptr) co_return co_await make_empty(pod, volume);
  if (json::find(*volume, "hostPath") != nullptr) co_return co_await find_on_host(volume);
  if (json::find(*volume, "image") != nullptr) co_return Result<>{};  // comes with each container
  if (const json::Value* source = json::find(*volume, "nfs"))
    co_return co_await mount_nfs(pod, std::move(name), source, nullptr);
  if (const json::Value* source = json::find(*volume, "csi"))
    co_return co_await mount_csi(pod, std::move(name), source, nullptr);
  if (json::get_bool(*volume, "persistentVolumeClaim", "readOnly")) read_only_.insert(name);
  const std::string_view claim = json::get_string(*volume, "persistentVolumeClaim", "claimName");
  if (!claim.empty()) co_return co_await find_claimed(pod, std::move(name), std::string(claim));
  if (json::find(*volume, "ephemeral") != nullptr) {
    std::string own = std::format("{}-{}", kube::name_of(*pod), name);
    co_return co_await find_claimed(pod, std::move(name), std::move(own));
  }
  co_return fail(ErrorCode::unsupported, "this kind of volume is not supported by this node");
}

/// Tokens are renewed when a fifth of their time is left.
Task<Result<>> PodVolumes::fill_tokens(kube::ObjectPtr pod, Tokens* tokens) {
  for (auto& [wish, text] : *tokens) {
    Token& own = tokens_[wish];
    const WallTime now = commons_.world.clock.wall_now();
    if (own.text.empty() || now >= own.renew_at) {
      json::Value request = json::Object();
      if (!wish.audience.empty())
        json::set(request, {"spec", "audiences"}, json::Array{json::String(wish.audience)});
      json::set(request, {"spec", "expirationSeconds"}, json::Value(wish.lifetime_s));
      json::set(request, {"spec", "boundObjectRef"},
                json::Object{{"apiVersion", "v1"},
                             {"kind", "Pod"},
                             {"name", kube::name_of(*pod)},
                             {"uid", kube::uid_of(*pod)}});
      std::string account(json::get_string(*pod, "spec", "serviceAccountName"));
      if (account.empty()) account = "default";
      auto made = co_await commons_.api.create_subresource(
          kube::resources::service_accounts, std::string(kube::namespace_of(*pod)),
          std::move(account), "token", std::move(request));
      if (!made) co_return fail(ErrorCode::unavailable, made.error().message);
      own.text = json::get_string(*made, "status", "token");
      const auto ends = parse_rfc3339(json::get_string(*made, "status", "expirationTimestamp"));
      own.renew_at = now + (ends.value_or(now) - now) * 4 / 5;
    }
    text = own.text;
  }
  co_return Result<>{};
}

Task<Result<>> PodVolumes::write(kube::ObjectPtr pod, std::string name,
                                 std::vector<VolumeFile> files) {
  const std::uint64_t hash = co_await commons_.on_lane([&] { return hash_of(files); });
  if (const auto before = written_.find(name); before != written_.end() && before->second == hash)
    co_return Result<>{};
  const std::string folder =
      std::format("{}/volumes/{}", commons_.run_folder(kube::uid_of(*pod)), name);
  CO_TRY(co_await commons_.on_lane(
      [&] { return write_files(commons_.ground, folder, hash, files, owner_of(*pod)); }));
  written_[name] = hash;
  paths_[name] = folder;
  co_return Result<>{};
}

Task<Result<>> PodVolumes::make_empty(kube::ObjectPtr pod, const json::Value* volume) {
  const std::string name(json::get_string(*volume, "name"));
  const std::string folder =
      std::format("{}/volumes/{}", commons_.disk_folder(kube::uid_of(*pod)), name);
  const bool in_memory = json::get_string(*volume, "emptyDir", "medium") == "Memory";
  const auto size = kube::Quantity::parse(json::get_string(*volume, "emptyDir", "sizeLimit"));
  const std::uint64_t bytes_max = size ? static_cast<std::uint64_t>(size->value()) : 0;
  const os::FileOwner owner = owner_of(*pod);
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    TRY(commons_.ground.make_folder(folder, 0777, {}));
    if (in_memory) TRY(commons_.ground.mount_memory(folder, bytes_max));
    return commons_.ground.make_folder(folder, owner.group != 0 ? 02777 : 0777, owner);
  }));
  paths_[name] = folder;
  co_return Result<>{};
}

Task<Result<>> PodVolumes::find_on_host(const json::Value* volume) {
  const std::string path(json::get_string(*volume, "hostPath", "path"));
  const std::string type(json::get_string(*volume, "hostPath", "type"));
  CO_TRY(co_await check_host_path(&commons_, path, type));
  paths_[std::string(json::get_string(*volume, "name"))] = path;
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
                                     const json::Value* source, const json::Value* persistent) {
  if (json::get_bool(*source, "readOnly")) read_only_.insert(name);
  Csi::Order order{.pod = std::move(pod),
                   .name = persistent == nullptr ? name : std::string(kube::name_of(*persistent)),
                   .source = source,
                   .persistent = persistent,
                   .read_only = is_read_only(name)};
  std::string path = CO_TRY(co_await commons_.csi->publish(std::move(order)));
  paths_[std::move(name)] = std::move(path);
  co_return Result<>{};
}

/// Of the kinds of persistent volumes: NFS, CSI, and those that are folders of this machine.
Task<Result<>> PodVolumes::find_claimed(kube::ObjectPtr pod, std::string name, std::string claim) {
  auto found = co_await commons_.api.get(kube::resources::claims,
                                         std::string(kube::namespace_of(*pod)), claim);
  if (!found) co_return fail(ErrorCode::unavailable, found.error().message);
  const std::string volume(json::get_string(*found, "spec", "volumeName"));
  if (volume.empty() || json::get_string(*found, "status", "phase") != "Bound")
    co_return fail(ErrorCode::unavailable, std::format("claim \"{}\" is not bound", claim));
  auto bound = co_await commons_.api.get(kube::resources::volumes, {}, volume);
  if (!bound) co_return fail(ErrorCode::unavailable, bound.error().message);
  if (json::get_string(*bound, "spec", "volumeMode") == "Block")
    co_return fail(ErrorCode::unsupported, "block volumes are not supported by this node");
  if (const json::Value* source = json::find(*bound, "spec", "nfs"))
    co_return co_await mount_nfs(pod, std::move(name), source, &*bound);
  if (const json::Value* source = json::find(*bound, "spec", "csi"))
    co_return co_await mount_csi(pod, std::move(name), source, &*bound);
  std::string path(json::get_string(*bound, "spec", "local", "path"));
  if (path.empty()) path = json::get_string(*bound, "spec", "hostPath", "path");
  if (path.empty()) {
    co_return fail(ErrorCode::unsupported,
                   std::format("persistent volume {} is of a kind that is not supported by this "
                               "node",
                               volume));
  }
  const os::FileOwner owner = owner_of(*pod);
  const std::string kind = CO_TRY(co_await run_job(&commons_, {JobVerb::kind_of, path}));
  if (kind.empty()) co_return fail(ErrorCode::not_found, path + " does not exist");
  if (owner.group != 0 && kind == "directory") {
    CO_TRY(co_await run_job(
        &commons_, {.verb = JobVerb::make_folder, .path = path, .mode = 02775, .owner = owner}));
  }
  paths_[std::move(name)] = std::move(path);
  co_return Result<>{};
}

}  // namespace tripod::kubelet
