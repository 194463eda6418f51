#pragma once
// What all pods of a node share. All of it outlives them.

#include <functional>

#include "firmware/kube/client/client.h"
#include "firmware/kube/client/event_recorder.h"
#include "firmware/kubelet/guard/memory_budget.h"
#include "firmware/kubelet/images/images.h"
#include "firmware/kubelet/making/references.h"
#include "firmware/kubelet/options.h"
#include "firmware/kubelet/usage/operations.h"
#include "firmware/kubelet/volumes/object_reader.h"
#include "firmware/network/pod_network.h"
#include "platform/os/containers.h"
#include "platform/os/volume_helper.h"

namespace tripod::kubelet {

class Csi;
class DevicePlugins;
class Dra;
class ReplicatedVolumes;

struct Commons {
  const Options& options;
  os::World world;
  kube::Client& api;
  kube::EventRecorder& events;
  Images& images;
  os::Containers& containers;
  os::PodGround& ground;
  os::VolumeHelper& volume_helper;  // see volumes/jobs.h
  os::Lane& lane;                   // where the ground is walked on
  network::PodNetwork& network;
  Logger log;
  WallTime started = world.clock.wall_now();
  Csi* csi = nullptr;
  DevicePlugins* device_plugins = nullptr;
  Dra* dra = nullptr;
  ReplicatedVolumes* replicated = nullptr;  // null: this node can have none
  OperationMetrics* metrics = nullptr;
  os::MachineFacts machine = {};
  json::Value allocatable = {};  // of the node
  /// Those that the variables of a pod in this namespace name; `all`: not `kubernetes` alone.
  std::function<std::vector<kube::ObjectPtr>(std::string_view name_space, bool all)> services = {};
  ObjectReader objects{api};
  MemoryBudget memory_budget{};
  std::multimap<std::string, std::string> volume_users = {};  // pod uids by a local volume's path
  /// Pod uids by the name of a ReadWriteOncePod volume.
  std::multimap<std::string, std::string> exclusive_users = {};

  /// Work with the ground, beside the loop.
  template <typename Work>
  auto on_lane(Work work) {
    return async::run_on(lane, std::move(work));
  }
  void note(const json::Value& pod, kube::EventType type, std::string_view reason,
            std::string_view message) {
    events.record(kube::resources::pods, pod, type, reason, message);
  }
  /// Records an event about one container of the pod.
  void note(const json::Value& pod, std::string_view container, kube::EventType type,
            std::string_view reason, std::string_view message);
  /// Records an event about the Node.
  void note_node(kube::EventType type, std::string_view reason, std::string_view message);

  /// Where a pod's things are: in memory, and on the disk.
  std::string run_folder(std::string_view uid) const;
  std::string network_namespace(std::string_view uid) const { return run_folder(uid) + "/net"; }
  std::string disk_folder(std::string_view uid) const;
  std::string container_folder(std::string_view id) const;
  std::string log_folder(const json::Value& pod) const;
  /// "/var/log/containers", where collectors of logs look.
  std::string log_link_folder() const;
  /// "/kubepods", and "/kubepods/burstable/pod1234".
  std::string all_pods_group() const;
  std::string group_of(const json::Value& pod) const;
  /// On the lane: a file of JSON; null when it is none.
  json::Value read_record(const std::string& file) const;
  Task<Result<>> write_record(std::string file, json::Value record);
  /// On the lane: makes the pod's control group, with its limits.
  Result<> bound_pod(const json::Value& pod) const;
  /// MemoryBudget::reserve(), with the pod's own memory limit.
  Result<> reserve_memory(const json::Value& pod, const MemoryBudget::Item& item,
                          std::uint64_t bytes);
};

}  // namespace tripod::kubelet
