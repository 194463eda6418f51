#include "firmware/scheduler/devices/inventory.h"

#include <algorithm>
#include <format>

#include "firmware/kube/nodes/device_key.h"
#include "firmware/scheduler/plugins/node_rules.h"
#include "platform/json/items.h"

namespace tripod::scheduler {
namespace {

constexpr std::size_t compiled_max = 100;

/// What a slice, or a device of its own, says of nodes.
bool reaches(const NodeInfo& node, const json::Value& from) {
  if (const auto name = json::get_string(from, "nodeName"); !name.empty()) return name == node.name;
  if (json::get_bool(from, "allNodes")) return true;
  const json::Value* selector = json::find(from, "nodeSelector");
  return selector && allows(*selector, node);
}

}  // namespace

bool reaches(const NodeInfo& node, const Device& device) {
  const bool by_device = json::get_bool(*device.slice, "perDeviceNodeSelection");
  return reaches(node, by_device ? *device.spec : *device.slice);
}

Inventory::Inventory(const std::vector<kube::ObjectPtr>& slices,
                     std::vector<kube::ObjectPtr> taint_rules)
    : taint_rules_(std::move(taint_rules)) {
  for (const kube::ObjectPtr& slice : slices) {
    const json::Value* spec = json::find(*slice, "spec");
    if (!spec) continue;
    const std::string driver(json::get_string(*spec, "driver"));
    const std::string name = std::format("{}/{}", driver, json::get_string(*spec, "pool", "name"));
    const std::int64_t generation = json::get_int(*spec, "pool", "generation").value_or(0);
    Pool& pool = pools_[name];
    // A driver replaces its slices one by one; only the newest count.
    if (!pool.slices.empty() && generation < pool.generation) continue;
    if (generation > pool.generation) pool = {};
    pool.name = name;
    pool.driver = driver;
    pool.generation = generation;
    pool.slice_count = json::get_int(*spec, "pool", "resourceSliceCount").value_or(0);
    pool.slices.push_back(slice);
  }
  for (auto& [name, pool] : pools_) {
    std::set<std::string_view> names;
    std::set<std::string_view> nodes;
    bool is_shared = false;
    for (const kube::ObjectPtr& slice : pool.slices) {
      const json::Value& spec = *json::find(*slice, "spec");
      const std::string_view node = json::get_string(spec, "nodeName");
      if (node.empty()) is_shared = true;
      if (!node.empty()) nodes.insert(node);
      const json::Array* devices = json::get_array(spec, "devices");
      for (std::size_t i = 0; devices && i < devices->size(); ++i) {
        const std::string_view device = json::get_string((*devices)[i], "name");
        pool.is_valid = names.insert(device).second && pool.is_valid;
        pool.devices.push_back(
            {std::format("{}/{}", name, device), device, &(*devices)[i], &spec, &pool});
        add_taints(pool.devices.back());
      }
    }
    if (is_shared) shared_.push_back(&pool);
    if (is_shared) continue;
    for (std::string_view node : nodes) local_[std::string(node)].push_back(&pool);
  }
}

void Inventory::add_taints(Device& device) const {
  for (const json::Value& taint : json::items_of(*device.spec, "taints"))
    device.taints.push_back(&taint);
  const kube::DeviceKey key{device.pool->driver, json::get_string(*device.slice, "pool", "name"),
                            device.name};
  for (const kube::ObjectPtr& rule : taint_rules_) {
    const json::Value* taint = json::find(*rule, "spec", "taint");
    if (taint != nullptr && key.is_selected_by(*rule)) device.taints.push_back(taint);
  }
}

std::vector<const Pool*> Inventory::pools_of(const NodeInfo& node) const {
  std::vector<const Pool*> pools;
  if (const auto local = local_.find(node.name); local != local_.end()) pools = local->second;
  std::ranges::copy_if(shared_, std::back_inserter(pools), [&node](const Pool* pool) {
    return std::ranges::any_of(pool->devices,
                               [&node](const Device& device) { return reaches(node, device); });
  });
  std::ranges::sort(pools, {}, &Pool::name);
  return pools;
}

std::expected<bool, std::string> Selectors::select(std::string_view expression,
                                                   const Device& device) {
  if (compiled_.size() >= compiled_max && !compiled_.contains(expression)) {
    answers_.clear();
    compiled_.clear();
  }
  auto known = compiled_.find(expression);
  if (known == compiled_.end()) {
    kube::cel::Budget budget(kube::cel::DeviceSelector::object_steps_max);
    Compiled compiled = kube::cel::DeviceSelector::compile(expression, &budget);
    steps_ += budget.steps();
    known = compiled_.emplace(std::string(expression), std::move(compiled)).first;
  }
  const Compiled& selector = known->second;
  if (!selector) return std::unexpected("CEL compile error: " + selector.error());
  const auto asked = answers_.find({&selector, &device});
  if (asked != answers_.end()) return asked->second;
  auto answer = (*selector)->selects(device.pool->driver, *device.spec, &steps_);
  if (!answer)
    answer = std::unexpected(
        std::format("on device {}: CEL runtime error: {}", device.id, answer.error()));
  return answers_.emplace(std::pair(&selector, &device), std::move(answer)).first->second;
}

}  // namespace tripod::scheduler
