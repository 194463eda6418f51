#include "firmware/scheduler/devices/search.h"

#include <algorithm>
#include <format>

#include "platform/base/check.h"
#include "platform/json/items.h"

namespace tripod::scheduler {
namespace {

/// The status of an extended resource claim maps each init container to the containers after it.
constexpr std::size_t extended_containers_max = 256;

bool has_too_many_containers(const json::Value& object, const PodInfo& pod, const NodeInfo& node) {
  const std::size_t count = json::items_of(object, "spec", "containers").size() +
                            json::items_of(object, "spec", "initContainers").size();
  return count > extended_containers_max &&
         std::ranges::any_of(pod.device_resources, [&node](const std::string& resource) {
           return node.allocatable_of(resource) == 0;
         });
}

const json::Value* allocation_of(const json::Value& claim) {
  const json::Value* found = json::find(claim, "status", "allocation");
  return found && found->is_object() ? found : nullptr;
}

std::string not_its_own(const json::Value& claim, const PodInfo& pod) {
  return std::format("ResourceClaim {} was not created for Pod {} (Pod is not owner)",
                     kube::key_of(claim), pod.key);
}

/// How many of these conditions the driver reports as true for the result's device.
std::size_t count_true(const json::Value& claim, const json::Value& result,
                       const json::Array* types) {
  const json::Array* devices = json::get_array(claim, "status", "devices");
  if (!types || !devices) return 0;
  std::size_t count = 0;
  for (const json::Value& device : *devices) {
    bool is_it = true;
    for (std::string_view field : {"driver", "pool", "device", "shareID"})
      is_it = is_it && json::get_string(device, field) == json::get_string(result, field);
    const json::Array* conditions = json::get_array(device, "conditions");
    if (!is_it || !conditions) continue;
    for (const json::Value& type : *types) {
      count += std::ranges::any_of(*conditions, [&type](const json::Value& each) {
        return json::get_string(each, "type") == json::as_string(type) &&
               json::get_string(each, "status") == "True";
      });
    }
  }
  return count;
}

}  // namespace

bool is_reserved_for(const json::Value& claim, std::string_view uid) {
  const json::Array* users = json::get_array(claim, "status", "reservedFor");
  return users && std::ranges::any_of(*users, [uid](const json::Value& user) {
           return json::get_string(user, "uid") == uid;
         });
}

std::optional<Duration> time_to_wait(const json::Value& claim, WallTime now, Duration timeout) {
  const json::Array* results = json::get_array(claim, "status", "allocation", "devices", "results");
  bool are_met = true;
  for (std::size_t i = 0; results && i < results->size(); ++i) {
    const json::Value& result = (*results)[i];
    const json::Array* needed = json::get_array(result, "bindingConditions");
    if (!needed || needed->empty()) continue;
    if (count_true(claim, result, json::get_array(result, "bindingFailureConditions")) > 0)
      return std::nullopt;
    are_met = are_met && count_true(claim, result, needed) >= needed->size();
  }
  if (are_met) return Duration::zero();
  const WallTime since =
      kube::time_at(claim, {"status", "allocation", "allocationTimestamp"}).value_or(now);
  // In microseconds, which hold any date.
  const auto left =
      std::chrono::floor<std::chrono::microseconds>(timeout) - (now - std::min(since, now));
  if (left <= left.zero()) return std::nullopt;
  return left;
}

DeviceSearch::DeviceSearch(const DeviceSources& sources, const PodInfo& pod,
                           const json::Value* object)
    : sources_(sources), pod_(pod), object_(object) {
  CHECK(object || pod.device_resources.empty());
  problem_ = find_claims();
  if (!problem_.empty() || (unallocated_.empty() && pod.device_resources.empty())) return;
  market_.emplace(DeviceMarket{sources.inventory, sources.classes, sources.selectors, {}});
  for (const kube::ObjectPtr& claim : sources.claims.list()) {
    if (const json::Value* allocation = allocation_of(*claim)) add_devices(*allocation, *market_);
  }
  for (const auto& [key, allocation] : sources.pending) {
    // The watch may have told of it already, and a share must count once.
    const kube::ObjectPtr claim = sources.claims.get(key);
    if (!claim || !allocation_of(*claim)) add_devices(allocation, *market_);
  }
}

std::string DeviceSearch::find_claims() {
  std::set<std::string_view> seen;
  for (const PodClaim& wanted : pod_.device_claims) {
    if (wanted.name.empty())
      return std::format("pod \"{}\": ResourceClaim not created yet", pod_.key);
    const std::string key = kube::make_key(pod_.name_space(), wanted.name);
    kube::ObjectPtr claim = sources_.claims.get(key);
    if (!claim) return std::format("could not find ResourceClaim \"{}\"", key);
    if (kube::is_deleting(*claim))
      return std::format("resourceclaim \"{}\" is being deleted", wanted.name);
    if (wanted.is_generated && kube::controller_uid(*claim) != pod_.uid)
      return not_its_own(*claim, pod_);
    // A pod may name a claim twice.
    if (!seen.insert(wanted.name).second) continue;
    if (allocation_of(*claim)) {
      allocated_.push_back(std::move(claim));
      continue;
    }
    if (sources_.pending.contains(key))
      return std::format("resource claim {} is in the process of being allocated", key);
    if (std::string problem = check_classes(*claim); !problem.empty()) return problem;
    unallocated_.push_back(std::move(claim));
  }
  if (pod_.device_resources.empty()) return {};
  extended_ = sources_.claims.get(kube::make_key(pod_.name_space(), extended_claim_name(pod_)));
  if (extended_ && kube::is_deleting(*extended_))
    return std::format("resourceclaim \"{}\" is being deleted", kube::name_of(*extended_));
  if (extended_ && kube::controller_uid(*extended_) != pod_.uid)
    return not_its_own(*extended_, pod_);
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

/// Of an allocated claim.
bool DeviceSearch::is_usable(const json::Value& claim, const NodeInfo& node) const {
  const json::Value* nodes = json::find(*allocation_of(claim), "nodeSelector");
  return (!nodes || nodes->is_null() || allows(*nodes, node)) &&
         time_to_wait(claim, sources_.now, sources_.binding_timeout);
}

DeviceSearch::Answer DeviceSearch::ask(const NodeInfo& node) {
  std::vector<kube::ObjectPtr> allocated = allocated_;
  std::vector<kube::ObjectPtr> unallocated = unallocated_;
  ExtendedClaim wanted;
  if (!pod_.device_resources.empty()) {
    if (has_too_many_containers(*object_, pod_, node))
      return {"too many containers for an extended resource claim", {}};
    wanted = extended_claim(*object_, pod_, node, sources_.classes);
  }
  if (extended_ &&
      !json::equal_semantic(json::find(*extended_, "spec"), json::find(wanted.claim, "spec"))) {
    elsewhere_ = extended_;
    return {"cannot schedule extended resource claim", {}};
  }
  kube::ObjectPtr extended = extended_;
  if (!extended && !wanted.claim.is_null())
    extended = std::make_shared<const json::Value>(std::move(wanted.claim));
  if (extended) (allocation_of(*extended) ? allocated : unallocated).push_back(extended);
  Answer answer;
  for (const kube::ObjectPtr& claim : allocated) {
    if (!is_usable(*claim, node)) {
      elsewhere_ = claim;
      return {"resourceclaim not available on the node", {}};
    }
    answer.reservations.push_back({claim, nullptr, claim == extended ? wanted.status : nullptr});
  }
  if (unallocated.empty()) return answer;
  auto found = allocate_devices(*market_, node, unallocated);
  if (!found) return {std::move(found.error()), {}};
  if (!*found) return {"cannot allocate all claims", {}};
  for (std::size_t i = 0; i < unallocated.size(); ++i) {
    answer.reservations.push_back({unallocated[i], std::move((**found)[i]),
                                   unallocated[i] == extended ? wanted.status : nullptr});
  }
  return answer;
}

Refusal DeviceSearch::refuse(const NodeInfo& node) {
  auto known = answers_.find(node.name);
  if (known == answers_.end()) known = answers_.emplace(node.name, ask(node)).first;
  return {Plugin::dynamic_resources, known->second.reason, false};
}

std::vector<Reservation> DeviceSearch::reservations(const std::string& node) const {
  const auto answer = answers_.find(node);
  return answer == answers_.end() ? std::vector<Reservation>() : answer->second.reservations;
}

std::int64_t DeviceSearch::preference(const std::string& node) const {
  std::int64_t sum = 0;
  for (const Reservation& each : reservations(node))
    sum += preference_of(*each.claim,
                         each.allocation.is_null() ? *allocation_of(*each.claim) : each.allocation);
  return sum;
}

kube::ObjectPtr DeviceSearch::idle_elsewhere() const {
  if (!elsewhere_) return nullptr;
  const json::Array* users = json::get_array(*elsewhere_, "status", "reservedFor");
  const bool is_idle =
      !users || users->empty() || (users->size() == 1 && is_reserved_for(*elsewhere_, pod_.uid));
  return is_idle ? elsewhere_ : nullptr;
}

}  // namespace tripod::scheduler
