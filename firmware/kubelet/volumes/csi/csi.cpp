#include "firmware/kubelet/volumes/csi/csi.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/plugins/rpc.h"
#include "firmware/kubelet/volumes/csi/expansion.h"
#include "firmware/kubelet/volumes/file_volumes.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "platform/base/hash/sha256.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr kube::Resource attachments{"storage.k8s.io", "v1", "volumeattachments",
                                     "VolumeAttachment", false};
constexpr std::size_t record_bytes_max = 64 * 1024;
constexpr std::chrono::seconds unstage_retry_period{10};

std::string volumes_folder(const Commons& commons, std::string_view pod_uid) {
  return commons.disk_folder(pod_uid) + "/volumes/kubernetes.io~csi";
}

std::string folder_above(const std::string& path) {
  return path.substr(0, path.rfind('/'));
}

csi::Texts texts_of(const json::Object* object) {
  csi::Texts texts;
  if (object == nullptr) return texts;
  for (const auto& entry : *object) texts[entry.key()] = json::as_string(entry.value());
  return texts;
}

std::vector<std::string> list_of(const json::Array* array) {
  std::vector<std::string> list;
  for (std::size_t i = 0; array != nullptr && i < array->size(); ++i)
    list.emplace_back(json::as_string((*array)[i]));
  return list;
}

csi::Texts attributes_of(const json::Value& pod, bool ephemeral) {
  csi::Texts texts;
  for (const auto& [name, value] :
       {std::pair("pod.name", kube::name_of(pod)),
        std::pair("pod.namespace", kube::namespace_of(pod)),
        std::pair("pod.uid", kube::uid_of(pod)),
        std::pair("serviceAccount.name", json::get_string(pod, "spec", "serviceAccountName")),
        std::pair("ephemeral", std::string_view(ephemeral ? "true" : "false"))})
    texts[std::format("csi.storage.k8s.io/{}", name)] = value;
  return texts;
}

/// Whether the node is to give the volume to the pod's fsGroup.
bool wants_group(const csi::Driver& driver, const csi::Volume& volume, std::string_view policy) {
  if (volume.mount_group.empty() || volume.read_only || volume.block || driver.takes_mount_group)
    return false;
  if (policy == "None" || policy == "File") return policy == "File";
  return !volume.file_system.empty() && volume.access_mode.starts_with("ReadWriteOnce");
}

std::string record_of(const csi::Volume& volume) {
  json::Object record;
  record["driverName"] = volume.driver;
  record["volumeHandle"] = volume.handle;
  record["stagingPath"] = volume.staging;
  record["attached"] = volume.attached;
  return json::serialize(record);
}

std::string drivers_folder(const Commons& commons) {
  return commons.options.folder + "/plugins/kubernetes.io/csi";
}

std::optional<csi::Volume> read_record(os::PodGround& ground, const std::string& folder) {
  const auto file = ground.read_piece(folder + "/vol_data.json", 0, record_bytes_max);
  const auto record = json::parse(file ? file->bytes : "");
  if (!record) return std::nullopt;
  return csi::Volume{.driver = std::string(json::get_string(*record, "driverName")),
                     .handle = std::string(json::get_string(*record, "volumeHandle")),
                     .target = {},
                     .staging = std::string(json::get_string(*record, "stagingPath")),
                     .attached = json::get_bool(*record, "attached")};
}

std::string unique_name(const csi::Volume& volume) {
  return std::format("kubernetes.io/csi/{}^{}", volume.driver, volume.handle);
}

std::unexpected<Error> pending(const csi::Volume& volume) {
  return fail(ErrorCode::unavailable,
              std::format("the driver is busy with volume {} for another pod", volume.handle));
}

}  // namespace

Task<Result<>> Csi::restore() {
  auto restored = co_await commons_.on_lane([&]() -> Result<std::map<std::string, csi::Volume>> {
    os::PodGround& ground = commons_.ground;
    const std::string& root = commons_.options.folder;
    for (const char* name : {"/plugins", "/plugins_registry", "/pods"})
      std::ignore = ground.make_folder(root + name, 0750, {});
    std::map<std::string, csi::Volume> found;
    for (const std::string& uid : TRY(os::empty_if_missing(ground.names_in(root + "/pods")))) {
      if (ground.kind_of(commons_.disk_folder(uid)) == "file") continue;
      for (const std::string& name :
           TRY(os::empty_if_missing(ground.names_in(volumes_folder(commons_, uid))))) {
        const std::string folder = std::format("{}/{}", volumes_folder(commons_, uid), name);
        auto volume = read_record(ground, folder);
        if (!volume) continue;
        volume->target = folder + "/mount";
        found[folder + "/mount"] = std::move(*volume);
      }
    }
    for (const std::string& driver :
         os::empty_on_error(ground.names_in(drivers_folder(commons_)))) {
      const std::string folder = std::format("{}/{}", drivers_folder(commons_), driver);
      for (const std::string& name : os::empty_on_error(ground.names_in(folder))) {
        const auto volume = read_record(ground, std::format("{}/{}", folder, name));
        if (volume && !volume->staging.empty()) found[volume->staging] = *volume;
      }
    }
    return found;
  });
  volumes_ = CO_TRY(std::move(restored));
  co_return Result<>();
}

Task<void> Csi::report_use() {
  if (!use_told_) std::ignore = co_await tell_use();
}

Task<Result<>> Csi::tell_use() {
  const auto in_use = [&] {
    std::set<std::string> names;
    for (const auto& [target, volume] : volumes_)
      if (volume.attached) names.insert(unique_name(volume));
    json::Array list;
    for (const std::string& name : names) list.emplace_back(name);
    return json::Value(std::move(list));
  };
  use_told_ = false;
  const std::string& name = commons_.options.node_name;
  auto node = co_await commons_.api.get(kube::resources::nodes, {}, name);
  const json::Value wanted = in_use();
  if (node && !json::equal_semantic(json::find(*node, "status", "volumesInUse"), &wanted)) {
    json::Value change = json::Object();
    json::set(change, {"metadata", "resourceVersion"},
              json::Value(kube::resource_version_of(*node)));
    json::set(change, {"status", "volumesInUse"}, wanted);
    node = co_await commons_.api.patch(kube::resources::nodes, {}, name, kube::PatchType::merge,
                                       std::move(change), "status");
  }
  if (!node) co_return fail(ErrorCode::unavailable, node.error().message);
  use_told_ = wanted == in_use();
  co_return Result<>{};
}

Task<Result<csi::Volume>> Csi::describe(const Order* order, const csi::Driver* driver,
                                        const json::Value* settings) {
  const json::Value& pod = *order->pod;
  const json::Value& source = *order->source;
  const bool ephemeral = order->persistent == nullptr;
  csi::Volume volume{.driver = driver->name,
                     .handle = std::string(json::get_string(source, "volumeHandle")),
                     .access_mode = "ReadWriteOnce",
                     .file_system = std::string(json::get_string(source, "fsType")),
                     .read_only = order->read_only,
                     .attributes = texts_of(json::get_object(source, "volumeAttributes"))};
  if (const auto group = json::get_int(pod, "spec", "securityContext", "fsGroup"))
    volume.mount_group = std::to_string(*group);
  if (json::get_bool(*settings, "spec", "podInfoOnMount"))
    volume.pod_attributes = attributes_of(pod, ephemeral);
  auto modes = list_of(json::get_array(*settings, "spec", "volumeLifecycleModes"));
  if (modes.empty()) modes = {"Persistent"};
  if (const char* mode = ephemeral ? "Ephemeral" : "Persistent";
      !std::ranges::contains(modes, mode)) {
    co_return fail(
        ErrorCode::unsupported,
        std::format("volume mode \"{}\" not supported by driver {}", mode, driver->name));
  }
  if (ephemeral) {
    volume.handle = "csi-" + to_hex(sha256(std::string(kube::uid_of(pod)) + order->name));
    co_return volume;
  }
  const auto access = list_of(json::get_array(*order->persistent, "spec", "accessModes"));
  if (!access.empty()) volume.access_mode = access.front();
  volume.block = json::get_string(*order->persistent, "spec", "volumeMode") == "Block";
  volume.mount_options = list_of(json::get_array(*order->persistent, "spec", "mountOptions"));
  if (driver->stages) {
    volume.staging = std::format("{}/{}/{}/globalmount", drivers_folder(commons_), driver->name,
                                 to_hex(sha256(volume.handle)));
  }
  volume.attached = settings->is_null() || json::get_bool(*settings, "spec", "attachRequired");
  if (!volume.attached) co_return volume;
  const auto attachment = co_await commons_.api.get(
      attachments, {},
      "csi-" + to_hex(sha256(volume.handle + driver->name + commons_.options.node_name)));
  const bool is_current = attachment && !kube::is_deleting(*attachment);
  const bool is_attached = is_current && json::get_bool(*attachment, "status", "attached");
  if (is_current && !is_attached &&
      json::find(*settings, "spec", "nodeAllocatableUpdatePeriodSeconds") &&
      json::get_int(*attachment, "status", "attachError", "errorCode") ==
          std::to_underlying(grpc::StatusCode::resource_exhausted)) {
    drivers_.expire_limits();
    *order->exceeds_limit = true;
    co_return fail(ErrorCode::exhausted, "Node has reached its volume attachment limit");
  }
  if (!is_attached)
    co_return fail(ErrorCode::unavailable, "the volume is not attached to this node yet");
  volume.publish_context = texts_of(json::get_object(*attachment, "status", "attachmentMetadata"));
  co_return volume;
}

Task<Result<csi::Texts>> Csi::secrets(const Order* order, std::string_view field) {
  csi::Texts texts;
  const std::string name(json::get_string(*order->source, field, "name"));
  if (name.empty()) co_return texts;
  std::string_view name_space = json::get_string(*order->source, field, "namespace");
  if (order->persistent == nullptr) name_space = kube::namespace_of(*order->pod);
  const auto secret =
      co_await commons_.api.get(kube::resources::secrets, std::string(name_space), name);
  if (!secret) co_return fail(ErrorCode::unavailable, secret.error().message);
  for (const auto& [key, value] : values_in(*secret, Holder::secret)) texts[key] = value;
  co_return texts;
}

Task<Result<std::string>> Csi::publish(Order order) {
  const std::string uid(kube::uid_of(*order.pod));
  const std::string target = std::format("{}/{}/mount", volumes_folder(commons_, uid), order.name);
  // It goes with the power, as the mount does. So a restart of this program needs no driver.
  const std::string mark = std::format("{}/published-{}", commons_.run_folder(uid), order.name);
  os::PodGround& ground = commons_.ground;
  if (!order.resync && co_await commons_.on_lane([&] { return !ground.kind_of(mark).empty(); }))
    co_return target;
  const csi::Driver driver = CO_TRY(drivers_.find(json::get_string(*order.source, "driver")));
  auto settings = co_await commons_.api.get(csi::csi_drivers, {}, driver.name);
  if (!settings && !settings.error().is_not_found())
    co_return fail(ErrorCode::unavailable, settings.error().message);
  if (!settings) settings = json::Value();
  const bool publishes = !order.resync || json::get_bool(*settings, "spec", "requiresRepublish");
  const bool expands = order.claim != nullptr && !order.read_only &&
                       csi::pending_size_bytes(*order.claim, *order.persistent) > 0;
  if (!publishes && !expands) co_return target;
  csi::Volume volume = CO_TRY(co_await describe(&order, &driver, &*settings));
  volume.target = target;
  if (!busy_.insert(unique_name(volume)).second) co_return pending(volume);
  Result<> mounted;
  if (!order.resync) mounted = co_await mount(&order, &driver, &volume);
  if (mounted && publishes) mounted = co_await call_publish(&order, &driver, volume, &*settings);
  if (mounted && expands) {
    const Result<> grown = co_await expand(&order, &driver, &volume);
    commons_.note(*order.pod, grown ? kube::EventType::normal : kube::EventType::warning,
                  grown ? "FileSystemResizeSuccessful" : "VolumeResizeFailed",
                  std::format("NodeExpandVolume for volume \"{}\": {}", order.name,
                              grown ? "succeeded" : grown.error().message));
  }
  busy_.erase(unique_name(volume));
  CO_TRY(mounted);
  if (order.resync) co_return target;
  if (wants_group(driver, volume, json::get_string(*settings, "spec", "fsGroupPolicy")))
    CO_TRY(co_await apply_fs_group(&commons_, order.pod, target));
  CO_TRY(co_await commons_.on_lane([&] { return ground.write_file(mark, "", 0600, {}); }));
  co_return target;
}

/// It is written down first: the driver is asked to undo every call that it has not refused.
Task<Result<>> Csi::mount(const Order* order, const csi::Driver* driver,
                          const csi::Volume* volume) {
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    os::PodGround& ground = commons_.ground;
    const std::string folder = folder_above(volume->target);
    TRY(ground.make_folder(folder, 0750, {}));
    TRY(ground.write_file(folder + "/vol_data.json", record_of(*volume), 0600, {}));
    // The folder above is asked: the volume may be mounted there already.
    if (volume->staging.empty()) return {};
    const auto names = TRY(os::empty_if_missing(ground.names_in(folder_above(volume->staging))));
    if (std::ranges::contains(names, "globalmount")) return {};
    return ground.make_folder(volume->staging, 0750, {});
  }));
  const auto known = volumes_.find(volume->target);
  const bool was_untouched = known == volumes_.end() || known->second.refused;
  volumes_[volume->target] = *volume;
  if (volume->attached) CO_TRY(co_await tell_use());
  if (volume->staging.empty()) co_return Result<>{};
  const csi::Texts texts = CO_TRY(co_await secrets(order, "nodeStageSecretRef"));
  const Result<Bytes> staged = co_await drivers_.call(driver->endpoint, "NodeStageVolume",
                                                      csi::stage_request(*driver, *volume, texts));
  if (staged) co_return Result<>{};
  volumes_[volume->target].refused = was_untouched && is_final(staged.error());
  co_return std::unexpected(staged.error());
}

Task<Result<>> Csi::call_publish(const Order* order, const csi::Driver* driver, csi::Volume volume,
                                 const json::Value* settings) {
  csi::Texts texts = CO_TRY(co_await secrets(order, "nodePublishSecretRef"));
  json::Object tokens;
  for (const json::Value& request : json::items_of(*settings, "spec", "tokenRequests")) {
    TokenWish wish{std::string(json::get_string(request, "audience"))};
    wish.lifetime_s = json::get_int(request, "expirationSeconds").value_or(wish.lifetime_s);
    json::Value answer = CO_TRY(co_await request_token(&commons_, order->pod, wish));
    tokens[wish.audience] = json::ensure_object(answer, {"status"});
  }
  csi::Texts& carrier = json::get_bool(*settings, "spec", "serviceAccountTokenInSecrets")
                            ? texts
                            : volume.pod_attributes;
  if (!tokens.empty())
    carrier["csi.storage.k8s.io/serviceAccount.tokens"] = json::serialize(tokens);
  CO_TRY(co_await drivers_.call(driver->endpoint, "NodePublishVolume",
                                csi::publish_request(*driver, volume, texts)));
  co_return Result<>{};
}

Task<Result<>> Csi::expand(const Order* order, const csi::Driver* driver,
                           const csi::Volume* volume) {
  if (!driver->expands)
    co_return fail(ErrorCode::unsupported, "the driver does not expand volumes on the node");
  const csi::Texts texts = CO_TRY(co_await secrets(order, "nodeExpandSecretRef"));
  const std::int64_t size = csi::pending_size_bytes(*order->claim, *order->persistent);
  kube::Client& api = commons_.api;
  json::Value claim = *order->claim;
  if (csi::mark_in_progress(claim)) {
    auto written = co_await api.update_status(kube::resources::claims, claim);
    if (!written) co_return fail(ErrorCode::unavailable, written.error().message);
    claim = std::move(*written);
  }
  const Result<Bytes> grown = co_await drivers_.call(
      driver->endpoint, "NodeExpandVolume", csi::expand_request(*driver, *volume, size, texts));
  if (!grown && !is_final(grown.error())) co_return std::unexpected(grown.error());
  json::Value next = grown ? csi::expanded_claim(std::move(claim), *order->persistent)
                           : csi::failed_claim(std::move(claim), size, grown.error(),
                                               commons_.world.clock.wall_now());
  const auto written = co_await api.update_status(kube::resources::claims, std::move(next));
  if (!grown) co_return std::unexpected(grown.error());
  if (!written) co_return fail(ErrorCode::unavailable, written.error().message);
  co_return Result<>{};
}

Task<Result<>> Csi::release(std::string pod_uid) {
  const std::string prefix = volumes_folder(commons_, pod_uid) + "/";
  while (true) {
    const auto found = volumes_.lower_bound(prefix);
    if (found == volumes_.end() || !found->first.starts_with(prefix)) co_return Result<>{};
    const csi::Volume volume = found->second;
    if (!busy_.insert(unique_name(volume)).second) co_return pending(volume);
    const Result<> done = co_await unmount(volume);
    busy_.erase(unique_name(volume));
    CO_TRY(done);
  }
}

bool Csi::is_staged_for_another_pod(const csi::Volume& volume) const {
  return std::ranges::any_of(volumes_, [&](const auto& entry) {
    const csi::Volume& other = entry.second;
    return other.staging == volume.staging && !other.target.empty() &&
           other.target != volume.target && !other.refused;
  });
}

Task<Result<>> Csi::unstage(csi::Volume volume) {
  const csi::Driver driver = CO_TRY(drivers_.find(volume.driver));
  CO_TRY(
      co_await drivers_.call(driver.endpoint, "NodeUnstageVolume",
                             csi::removal_request(volume.handle, driver.own_path(volume.staging))));
  CO_TRY(co_await remove_with_mounts(&commons_, folder_above(volume.staging)));
  volumes_.erase(volume.staging);
  if (volume.attached) use_told_ = false;
  co_return Result<>{};
}

/// The pod may go meanwhile. The node keeps the volume in use, so that it is not detached.
Task<Result<>> Csi::defer_unstage(csi::Volume volume, Error why) {
  commons_.log.warn("a volume stays staged", LogField("volume", volume.handle),
                    LogField("why", why.message));
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    const std::string folder = folder_above(volume.staging);
    TRY(commons_.ground.make_folder(folder, 0750, {}));
    return commons_.ground.write_file(folder + "/vol_data.json", record_of(volume), 0600, {});
  }));
  volume.target.clear();
  volumes_[volume.staging] = volume;
  co_return Result<>{};
}

Task<void> Csi::retry_unstaging() {
  while (co_await async::sleep_for(commons_.world.clock, unstage_retry_period)) {
    std::vector<csi::Volume> deferred;
    for (const auto& [path, volume] : volumes_)
      if (volume.target.empty()) deferred.push_back(volume);
    for (const csi::Volume& volume : deferred) {
      if (!volumes_.contains(volume.staging) || is_staged_for_another_pod(volume) ||
          !busy_.insert(unique_name(volume)).second)
        continue;
      std::ignore = co_await unstage(volume);
      busy_.erase(unique_name(volume));
    }
  }
}

Task<Result<>> Csi::unmount(csi::Volume volume) {
  if (!volume.refused) {
    const csi::Driver driver = CO_TRY(drivers_.find(volume.driver));
    CO_TRY(co_await drivers_.call(
        driver.endpoint, "NodeUnpublishVolume",
        csi::removal_request(volume.handle, driver.own_path(volume.target))));
  }
  const bool is_last = !volume.staging.empty() && !is_staged_for_another_pod(volume);
  if (is_last && !volume.refused) {
    const Result<> unstaged = co_await unstage(volume);
    if (!unstaged) CO_TRY(co_await defer_unstage(volume, unstaged.error()));
  } else if (is_last && !volumes_.contains(volume.staging)) {
    CO_TRY(co_await remove_with_mounts(&commons_, folder_above(volume.staging)));
  }
  CO_TRY(co_await remove_with_mounts(&commons_, folder_above(volume.target)));
  volumes_.erase(volume.target);
  if (volume.attached) use_told_ = false;
  co_return Result<>{};
}

}  // namespace tripod::kubelet
