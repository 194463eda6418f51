#pragma once
// Devices as ResourceSlices tell of them, ready to be asked often. Made anew when a slice or
// a DeviceTaintRule changes.
// What it gives lives as long as it does.

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "firmware/kube/cel/rules/devices.h"
#include "firmware/kube/client/objects.h"
#include "firmware/scheduler/model.h"

namespace tripod::scheduler {

struct Pool;

struct Device {
  std::string id;  // "driver/pool/name"
  std::string_view name;
  const json::Value* spec = nullptr;   // one of a slice's devices
  const json::Value* slice = nullptr;  // its spec
  const Pool* pool = nullptr;
  std::vector<const json::Value*> taints = {};  // its own, and those of DeviceTaintRules
};

/// The slices of one generation.
struct Pool {
  std::string name;  // "driver/pool"
  std::string driver;
  std::int64_t generation = 0;
  std::int64_t slice_count = 0;  // that there are to be
  std::vector<kube::ObjectPtr> slices;
  std::deque<Device> devices;
  bool is_valid = true;  // no name occurs twice

  bool is_complete() const { return std::ssize(slices) == slice_count; }
};

class Inventory {
 public:
  explicit Inventory(const std::vector<kube::ObjectPtr>& slices,
                     std::vector<kube::ObjectPtr> taint_rules = {});
  Inventory(const Inventory&) = delete;
  Inventory& operator=(const Inventory&) = delete;

  /// Pools with devices that the node may use, by name.
  std::vector<const Pool*> pools_of(const NodeInfo& node) const;

 private:
  void add_taints(Device& device) const;

  std::vector<kube::ObjectPtr> taint_rules_;
  std::map<std::string, Pool> pools_;
  std::map<std::string, std::vector<const Pool*>, std::less<>> local_;  // by node
  std::vector<const Pool*> shared_;
};

/// The node may use it.
bool reaches(const NodeInfo& node, const Device& device);

/// Compiled once for all who have the same.
class Selectors {
 public:
  /// Whether the expression selects the device. An error says why nobody can tell.
  std::expected<bool, std::string> select(std::string_view expression, const Device& device);
  /// Of all compiling and evaluating so far.
  std::uint64_t steps() const { return steps_; }
  /// Devices have changed.
  void forget_devices() { answers_.clear(); }

 private:
  using Compiled = std::expected<std::unique_ptr<const kube::cel::DeviceSelector>, std::string>;
  std::map<std::string, Compiled, std::less<>> compiled_;
  std::map<std::pair<const Compiled*, const Device*>, std::expected<bool, std::string>> answers_;
  std::uint64_t steps_ = 0;
};

}  // namespace tripod::scheduler
