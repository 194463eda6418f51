#pragma once
// The Node object of this machine. Pure.

#include "firmware/kubelet/guard/eviction.h"
#include "firmware/kubelet/images/image.h"
#include "firmware/kubelet/options.h"
#include "platform/json/json.h"
#include "platform/os/pod_ground.h"
#include "platform/sensors/sensors.h"

namespace tripod::kubelet {

struct DeviceCount {
  std::size_t capacity = 0;
  std::size_t healthy = 0;
  friend bool operator==(const DeviceCount&, const DeviceCount&) = default;
};

struct NodeFacts {
  os::MachineFacts machine;
  std::string runtime;  // "crun 1.21"; empty: there is none
  std::uint64_t disk_bytes = 0;
  std::vector<Image> images = {};
  Pressure pressure = {};
  std::string trouble = {};  // why the node is not ready; empty: it is
  std::string stall = {};    // the same, while its lane hangs
  std::optional<sensors::Diagnosis> hardware = {};
  std::map<std::string, DeviceCount> devices = {};  // of device plugins, by resource
};

/// `before`: as the API server has it; null: it has none yet.
json::Value make_node(const Options& options, const NodeFacts& facts, const json::Value* before,
                      WallTime now);

}  // namespace tripod::kubelet
