#include "firmware/scheduler/devices/search.h"

#include <algorithm>
#include <format>

namespace tripod::scheduler {
namespace {

const json::Value* allocation_of(const json::Value& claim) {
  const json::Value* found = json::find(claim, "status", "allocation");
  return found && found->is_object() ? found : nullptr;
}

bool is_reserved_for(const json::Value& claim, std::string_view uid) {
  const json::Array* users = json::get_array(claim, "status", "reservedFor");
  return users && std::ranges::any_of(*users, [uid](const json::Value& user) {
           return json::get_string(user, "uid") == uid;
         });
}

}  // namespace

DeviceSearch::DeviceSearch(const DeviceSources& sources, const PodInfo& pod)
    : sources_(sources), pod_(pod) {
  problem_ = find_claims();
  if (!problem_.empty() || unallocated_.empty()) return;
  market_.emplace(DeviceMarket{sources.inventory, sources.classes, sources.selectors, {}});
  for (const kube::ObjectPtr& claim : sources.claims.list()) {
    if (const json::Value* allocation = allocation_of(*claim))
      add_devices(*allocation, market_->taken);
  }
  for (const auto& [key, allocation] : sources.pending) add_devices(allocation, market_->taken);
}

std::string DeviceSearch::find_claims() {
  for (const PodClaim& wanted : pod_.device_claims) {
    if (wanted.name.empty())
      return std::format("pod \"{}\": ResourceClaim not created yet", pod_.key);
    const std::string key = kube::make_key(pod_.name_space(), wanted.name);
    kube::ObjectPtr claim = sources_.claims.get(key);
    if (!claim) return std::format("could not find ResourceClaim \"{}\"", key);
    if (kube::is_deleting(*claim))
      return std::format("resourceclaim \"{}\" is being deleted", wanted.name);
    if (wanted.is_generated && kube::controller_uid(*claim) != pod_.uid) {
      return std::format("ResourceClaim {} was not created for Pod {} (Pod is not owner)", key,
                         pod_.key);
    }
    if (allocation_of(*claim)) {
      allocated_.push_back(std::move(claim));
      continue;
    }
    if (sources_.pending.contains(key))
      return std::format("resource claim {} is in the process of being allocated", key);
    if (std::string problem = check_classes(*claim); !problem.empty()) return problem;
    // A pod may name a claim twice.
    if (!std::ranges::contains(unallocated_, claim)) unallocated_.push_back(std::move(claim));
  }
  return {};
}

std::string DeviceSearch::check_classes(const json::Value& claim) const {
  const json::Array* requests = json::get_array(claim, "spec", "devices", "requests");
  for (std::size_t i = 0; requests && i < requests->size(); ++i) {
    const json::Value& request = (*requests)[i];
    const std::string_view name = json::get_string(request, "name");
    std::vector<std::pair<std::string, std::string_view>> asked;
    if (const json::Value* exactly = json::find(request, "exactly"))
      asked.emplace_back(name, json::get_string(*exactly, "deviceClassName"));
    const json::Array* options = json::get_array(request, "firstAvailable");
    for (std::size_t j = 0; options && j < options->size(); ++j) {
      asked.emplace_back(std::format("{}/{}", name, json::get_string((*options)[j], "name")),
                         json::get_string((*options)[j], "deviceClassName"));
    }
    for (const auto& [label, device_class] : asked) {
      if (!sources_.classes.contains(device_class))
        return std::format("request {}: device class {} does not exist", label, device_class);
    }
  }
  return {};
}

DeviceSearch::Answer DeviceSearch::ask(const NodeInfo& node) {
  for (const kube::ObjectPtr& claim : allocated_) {
    const json::Value* nodes = json::find(*allocation_of(*claim), "nodeSelector");
    if (!nodes || nodes->is_null() || allows(*nodes, node)) continue;
    elsewhere_ = claim;
    return {"resourceclaim not available on the node", {}};
  }
  if (!market_) return {};
  auto allocated = allocate_devices(*market_, node, unallocated_);
  if (!allocated) return {std::move(allocated.error()), {}};
  if (!*allocated) return {"cannot allocate all claims", {}};
  return {{}, std::move(**allocated)};
}

Refusal DeviceSearch::refuse(const NodeInfo& node) {
  auto known = answers_.find(node.name);
  if (known == answers_.end()) known = answers_.emplace(node.name, ask(node)).first;
  return {Plugin::dynamic_resources, known->second.reason, false};
}

std::vector<Reservation> DeviceSearch::reservations(const std::string& node) const {
  std::vector<Reservation> reservations;
  for (const kube::ObjectPtr& claim : allocated_) {
    if (!is_reserved_for(*claim, pod_.uid)) reservations.push_back({claim, nullptr});
  }
  const auto answer = answers_.find(node);
  if (answer == answers_.end()) return reservations;
  const std::vector<json::Value>& allocations = answer->second.allocations;
  for (std::size_t i = 0; i < allocations.size(); ++i)
    reservations.push_back({unallocated_[i], allocations[i]});
  return reservations;
}

kube::ObjectPtr DeviceSearch::idle_elsewhere() const {
  if (!elsewhere_) return nullptr;
  const json::Array* users = json::get_array(*elsewhere_, "status", "reservedFor");
  const bool is_idle =
      !users || users->empty() || (users->size() == 1 && is_reserved_for(*elsewhere_, pod_.uid));
  return is_idle ? elsewhere_ : nullptr;
}

}  // namespace tripod::scheduler
