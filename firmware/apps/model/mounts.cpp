#include "firmware/apps/model/mounts.h"

#include "firmware/controllers/nodes/failover.h"
#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/shared_claims.h"
#include "platform/os/network.h"

namespace tripod::apps {
namespace {

/// No hardware is behind them.
constexpr std::string_view virtual_devices[] = {"/dev/fuse/",    "/dev/kmsg/",   "/dev/net/",
                                                "/dev/null/",    "/dev/random/", "/dev/shm/",
                                                "/dev/urandom/", "/dev/zero/"};
constexpr std::string_view hardware_paths[] = {"/dev/", "/sys/bus/", "/sys/class/",
                                               "/sys/devices/"};

/// What is there describes the node, and is of no use without it.
constexpr std::string_view node_state_paths[] = {"/etc/cni/", "/opt/cni/", "/var/lib/cni/",
                                                 "/var/lib/kubelet/", "/var/log/"};
constexpr std::string_view distribution_paths[] = {"/etc/ssl/certs/", "/usr/share/zoneinfo/"};

/// Nothing if every node has the same there.
std::optional<Mount::Kind> kind_of_host_path(const json::Value& source, bool is_written) {
  const std::string path(json::get_string(source, "path"));
  const auto is_below = [&](std::string_view folder) { return (path + "/").starts_with(folder); };
  if (std::ranges::any_of(virtual_devices, is_below)) return std::nullopt;
  const std::string_view type = json::get_string(source, "type");
  if (std::ranges::any_of(hardware_paths, is_below) || type.ends_with("Device"))
    return Mount::Kind::device;
  if (type == "Socket" || std::ranges::any_of(node_state_paths, is_below))
    return Mount::Kind::host_files;
  if (controllers::is_system_path(path) || std::ranges::any_of(distribution_paths, is_below))
    return std::nullopt;
  return is_written ? Mount::Kind::host_data : Mount::Kind::host_files;
}

bool is_cluster_address(const Snapshot& snapshot, std::string_view ip) {
  const auto is_among = [ip](std::span<const json::Value> entries, std::string_view key) {
    return std::ranges::any_of(
        entries, [&](const json::Value& each) { return json::get_string(each, key) == ip; });
  };
  for (const kube::ObjectPtr& node : snapshot[kube::resources::nodes].list()) {
    if (is_among(json::items_of(*node, "status", "addresses"), "address")) return true;
  }
  for (const kube::ObjectPtr& service : snapshot[kube::resources::services].list()) {
    if (json::get_string(*service, "spec", "clusterIP") == ip ||
        is_among(json::items_of(*service, "status", "loadBalancer", "ingress"), "ip"))
      return true;
  }
  return std::ranges::any_of(snapshot.facts.boards, [ip](const health::BoardFacts& board) {
    return board.address == ip ||
           (board.status.store() != nullptr &&
            board.status.store()->virtual_ip.starts_with(std::string(ip) + "/"));
  });
}

/// The name of a server may lead anywhere.
Mount::Kind kind_of_network_volume(const Snapshot& snapshot, const json::Value& source) {
  const std::string server(json::get_string(source, "nfs", "server"));
  const bool is_remote = !server.empty() && os::parse_address(server + ":2049") &&
                         !is_cluster_address(snapshot, server);
  return is_remote ? Mount::Kind::remote : Mount::Kind::external;
}

/// Empty unless exactly one node reaches the volume.
std::string sole_node_of(const Snapshot& snapshot, const json::Value& volume) {
  std::vector<kube::ObjectPtr> nodes = snapshot[kube::resources::nodes].list();
  std::erase_if(nodes, [&](const kube::ObjectPtr& node) {
    return !kube::allows_node(json::find(volume, "spec", "nodeAffinity", "required"), *node);
  });
  return nodes.size() == 1 ? std::string(kube::name_of(*nodes[0])) : "";
}

}  // namespace

Mount mount_of_claim(const Snapshot& snapshot, std::string_view name_space, std::string_view claim,
                     std::string_view node) {
  Mount mount{
      .kind = Mount::Kind::unbound, .name = kube::make_key(name_space, claim), .is_claim = true};
  const kube::ObjectPtr volume = snapshot.volume_of(name_space, claim);
  const json::Value* source = volume ? json::find(*volume, "spec") : nullptr;
  if (source == nullptr) return mount;
  mount.volume = kube::replicated::volume_of(*volume);
  if (!mount.volume.empty()) {
    mount.kind = Mount::Kind::replicated;
    return mount;
  }
  mount.volume = kube::name_of(*volume);
  const json::Value* host_path = json::find(*source, "hostPath");
  if (host_path == nullptr && json::find(*source, "local") == nullptr) {
    mount.kind = kind_of_network_volume(snapshot, *source);
    return mount;
  }
  mount.kind = Mount::Kind::host_data;
  if (host_path != nullptr) mount.kind = kind_of_host_path(*host_path, true).value_or(mount.kind);
  if (kube::annotation(*volume, "pv.kubernetes.io/provisioned-by") ==
      kube::local_volume_jobs::provisioner)
    mount.kind = Mount::Kind::local_path;
  mount.board = sole_node_of(snapshot, *volume);
  mount.is_pinned = !mount.board.empty();
  if (!mount.is_pinned) mount.board = node;
  return mount;
}

std::vector<Mount> mounts_of(const Snapshot& snapshot, std::string_view name_space,
                             const json::Value& pod) {
  const std::string node(json::get_string(pod, "spec", "nodeName"));
  std::vector<Mount> mounts;
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    const std::string name(json::get_string(volume, "name"));
    if (const json::Value* claim = json::find(volume, "persistentVolumeClaim", "claimName")) {
      mounts.push_back(mount_of_claim(snapshot, name_space, json::as_string(*claim), node));
    } else if (const json::Value* source = json::find(volume, "hostPath")) {
      if (const auto kind = kind_of_host_path(*source, kube::writes_to_volume(pod, name)))
        mounts.push_back(
            {.kind = *kind, .name = std::string(json::get_string(*source, "path")), .board = node});
    } else if (json::find(volume, "ephemeral") != nullptr) {
      mounts.push_back({Mount::Kind::unbound, name});
    } else if (json::find(volume, "emptyDir") != nullptr) {
      mounts.push_back({Mount::Kind::scratch, name});
    } else if (!controllers::is_private_volume(volume)) {
      mounts.push_back({kind_of_network_volume(snapshot, volume), name});
    }
  }
  return mounts;
}

std::vector<Mount> ephemeral_mounts_of(const Snapshot& snapshot, const json::Value& pod) {
  std::vector<Mount> mounts;
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    if (json::find(volume, "ephemeral") == nullptr) continue;
    const std::string claim =
        std::format("{}-{}", kube::name_of(pod), json::get_string(volume, "name"));
    mounts.push_back(mount_of_claim(snapshot, kube::namespace_of(pod), claim));
  }
  return mounts;
}

}  // namespace tripod::apps
