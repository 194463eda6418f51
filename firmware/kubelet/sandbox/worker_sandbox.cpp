// The part of PodWorker that makes a pod's sandbox: its folder, namespaces, address and name files.

#include <format>

#include "firmware/kubelet/making/names.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pod_worker.h"
#include "firmware/kubelet/sandbox/users.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t host_file_bytes_max = 64 * 1024;
constexpr std::uint64_t folder_bytes_max = 64 * 1024 * 1024;
constexpr kube::Resource runtime_classes{"node.k8s.io", "v1", "runtimeclasses", "RuntimeClass",
                                         false};
constexpr std::string_view own_runtime = "crun";

}  // namespace

Task<Result<>> PodWorker::write_names(std::vector<std::string> ips) {
  std::vector<std::string> name_servers = commons_.options.cluster_dns;
  if (name_servers.empty() && uses_cluster_dns(*pod_))
    name_servers = CO_TRY(co_await commons_.network.name_servers());
  const kube::ObjectPtr pinned = pod_;
  const json::Value& pod = *pinned;
  const std::string folder = commons_.run_folder(kube::uid_of(pod));
  const bool on_host = json::get_bool(pod, "spec", "hostNetwork");
  co_return co_await commons_.on_lane([&]() -> Result<> {
    os::PodGround& ground = commons_.ground;
    const auto machines = [&](const char* path) {
      return ground.read_inside("/", path, host_file_bytes_max).value_or("");
    };
    TRY(ground.make_folder(folder, 0711, {}));
    const std::string hosts =
        hosts_text(pod, ips, commons_.options.cluster_domain, machines("etc/hosts"));
    TRY(ground.write_file(folder + "/hosts", hosts, 0644, {}));
    const std::string resolver = resolver_text(pod, name_servers, commons_.options.cluster_domain,
                                               machines(commons_.options.resolv_conf.c_str() + 1));
    TRY(ground.write_file(folder + "/resolv.conf", resolver, 0644, {}));
    const std::string name = on_host ? commons_.world.board.hostname()
                                     : full_host_name_of(pod, commons_.options.cluster_domain);
    return ground.write_file(folder + "/hostname", name + "\n", 0644, {});
  });
}

/// There is but one runtime here, whatever the pod's class calls it.
Task<Result<>> PodWorker::check_runtime() {
  std::string name(json::get_string(*pod_, "spec", "runtimeClassName"));
  if (name.empty()) co_return Result<>{};
  const auto found = co_await commons_.api.get(runtime_classes, {}, std::move(name));
  if (!found) co_return fail(ErrorCode::unavailable, found.error().message);
  const std::string_view handler = json::get_string(*found, "handler");
  if (handler == own_runtime) co_return Result<>{};
  co_return fail(ErrorCode::unsupported,
                 std::format("no runtime for \"{}\" is configured", handler));
}

/// For what lies in memory of a pod. Its containers write to some of these files: the others of the
/// node keep their room.
Task<Result<>> PodWorker::make_folder() {
  const std::string folder = commons_.run_folder(kube::uid_of(*pod_));
  co_return co_await commons_.on_lane([&]() -> Result<> {
    TRY(commons_.ground.make_folder(folder, 0711, {}));
    return commons_.ground.mount_memory(folder, folder_bytes_max);
  });
}

Task<Result<>> PodWorker::make_place() {
  CO_TRY(co_await check_runtime());
  const kube::ObjectPtr pinned = pod_;
  const json::Value& pod = *pinned;
  const std::string uid(kube::uid_of(pod));
  const std::string name = full_host_name_of(pod, commons_.options.cluster_domain);
  if (name.size() > host_name_bytes_max) {
    co_return fail(
        ErrorCode::invalid,
        std::format("Failed to construct FQDN from Pod hostname and cluster domain, FQDN "
                    "{} is too long ({} characters is the max, {} characters requested)",
                    name, host_name_bytes_max, name.size()));
  }
  os::PodPlace place{.folder = commons_.run_folder(uid),
                     .hostname = name,
                     .own_network = !json::get_bool(pod, "spec", "hostNetwork"),
                     .own_ipc = !json::get_bool(pod, "spec", "hostIPC")};
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    os::PodGround& ground = commons_.ground;
    const std::string disk = commons_.disk_folder(uid);
    TRY(ground.make_folder(disk, 0700, {}));
    // Logs outlast a power cut, and so does the word where they are.
    TRY(ground.write_file(disk + "/logs", commons_.log_folder(pod), 0600, {}));
    TRY(commons_.bound_pod(pod));
    place.first_user = TRY(take_users(commons_, pod));
    return ground.make_place(place);
  }));
  std::vector<std::string> ips = commons_.options.node_ips;
  if (place.own_network) {
    ips = CO_TRY(co_await commons_.network.attach(pod_, commons_.network_namespace(uid)));
    commons_.network.update(pod_);  // its labels may have changed meanwhile
  }
  CO_TRY(co_await write_names(ips));
  view_.ips = std::move(ips);
  view_.resources = pod_resources(pod);
  view_.placed = true;
  const auto kept = co_await keep_record();
  view_.placed = kept.has_value();
  co_return kept;
}

/// By which the next start of this program finds the pod.
Task<Result<>> PodWorker::keep_record() {
  json::Object record{{"pod", *pod_}, {"placed", view_.placed}, {"resources", view_.resources}};
  json::Array ips;
  for (const std::string& ip : view_.ips) ips.emplace_back(ip);
  record["ips"] = std::move(ips);
  json::Array& volumes = record["localVolumes"].emplace_array();
  for (const auto& [path, uid] : commons_.volume_users)
    if (uid == kube::uid_of(*pod_)) volumes.emplace_back(path);
  json::Array& exclusive = record["exclusiveVolumes"].emplace_array();
  for (const auto& [volume, uid] : commons_.exclusive_users)
    if (uid == kube::uid_of(*pod_)) exclusive.emplace_back(volume);
  if (view_.failed)
    record["failed"] =
        json::Object{{"reason", view_.failed->reason}, {"message", view_.failed->message}};
  return commons_.write_record(commons_.run_folder(kube::uid_of(*pod_)) + "/record",
                               std::move(record));
}

}  // namespace tripod::kubelet
