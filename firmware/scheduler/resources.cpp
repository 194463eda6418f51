#include "firmware/scheduler/resources.h"

#include "firmware/kube/object.h"
#include "firmware/kube/values/quantity.h"
#include "platform/json/items.h"

namespace tripod::scheduler {
namespace {

constexpr std::int64_t default_cpu_milli = 100;
constexpr std::int64_t default_memory_bytes = 200LL * 1024 * 1024;
/// More than any node has, and little enough that the pods of a cluster cannot add up beyond 64
/// bits.
constexpr std::int64_t amount_max = std::int64_t{1} << 48;

std::int64_t bounded(std::int64_t amount) {
  return std::clamp<std::int64_t>(amount, 0, amount_max);
}

/// The kubelet will never give the pod what its spec asks for now.
bool is_resize_infeasible(const json::Value& pod) {
  const json::Value* pending = kube::condition(pod, "PodResizePending");
  return pending && json::get_string(*pending, "reason") == "Infeasible";
}

/// Of a container or a whole pod. During a resize it is the most of what the spec asks for, what
/// the kubelet has granted and what is in force.
Resources held_by(const json::Value& spec, const json::Value* status, bool infeasible,
                  bool with_defaults) {
  const json::Value* lists[3] = {json::find(spec, "resources", "requests")};
  if (status && json::get_object(*status, "resources")) {
    if (infeasible) lists[0] = nullptr;
    lists[1] = json::find(*status, "resources", "requests");
    lists[2] = json::find(*status, "allocatedResources");
  }
  Resources held;
  bool names_cpu = false;
  bool names_memory = false;
  for (const json::Value* list : lists) {
    if (!list) continue;
    held.raise_to(parse_resources(list));
    names_cpu = names_cpu || json::find(*list, "cpu");
    names_memory = names_memory || json::find(*list, "memory");
  }
  if (with_defaults && !names_cpu) held.cpu_milli = default_cpu_milli;
  if (with_defaults && !names_memory) held.memory_bytes = default_memory_bytes;
  return held;
}

using Statuses = std::map<std::string_view, const json::Value*>;

Statuses statuses_of(const json::Value& pod, std::string_view list) {
  Statuses statuses;
  for (const json::Value& each : json::items_of(pod, "status", list))
    statuses.emplace(json::get_string(each, "name"), &each);
  return statuses;
}

const json::Value* status_of(const Statuses& statuses, const json::Value& container) {
  const auto found = statuses.find(json::get_string(container, "name"));
  return found == statuses.end() ? nullptr : found->second;
}

/// Adds the sidecars that run beside an init container. An extended resource that the container
/// does not name is left out: the pod's total covers the sidecars anyway.
void add_sidecars(Resources& own, const Resources& sidecars) {
  own.cpu_milli += sidecars.cpu_milli;
  own.memory_bytes += sidecars.memory_bytes;
  own.ephemeral_bytes += sidecars.ephemeral_bytes;
  for (auto& [name, amount] : own.extended) {
    if (const auto found = sidecars.extended.find(name); found != sidecars.extended.end())
      amount += found->second;
  }
}

/// No sum of a pod's containers is so large that the pods of a node could overflow.
Resources bounded(Resources sum) {
  for (std::int64_t* amount : {&sum.cpu_milli, &sum.memory_bytes, &sum.ephemeral_bytes})
    *amount = bounded(*amount);
  for (auto& [name, amount] : sum.extended) amount = bounded(amount);
  return sum;
}

Resources count(const json::Value& pod, bool with_defaults) {
  const bool infeasible = is_resize_infeasible(pod);
  Resources total;
  Resources sidecars;
  Resources init_peak;
  const Statuses statuses = statuses_of(pod, "containerStatuses");
  for (const json::Value& each : json::items_of(pod, "spec", "containers"))
    total += held_by(each, status_of(statuses, each), infeasible, with_defaults);
  const Statuses init_statuses = statuses_of(pod, "initContainerStatuses");
  for (const json::Value& each : json::items_of(pod, "spec", "initContainers")) {
    if (json::get_string(each, "restartPolicy") == "Always") {
      sidecars += held_by(each, status_of(init_statuses, each), infeasible, with_defaults);
      continue;
    }
    Resources one = held_by(each, nullptr, infeasible, with_defaults);
    add_sidecars(one, sidecars);
    init_peak.raise_to(one);
  }
  total += sidecars;
  total.raise_to(init_peak);
  // What the pod asks for as a whole counts instead.
  if (const json::Value* own = json::find(pod, "spec", "resources", "requests")) {
    const Resources whole =
        held_by(*json::find(pod, "spec"), json::find(pod, "status"), infeasible, false);
    if (json::find(*own, "cpu")) total.cpu_milli = whole.cpu_milli;
    if (json::find(*own, "memory")) total.memory_bytes = whole.memory_bytes;
    for (const auto& [name, amount] : whole.extended) {
      if (json::find(*own, name)) total.extended[name] = amount;
    }
  }
  total += parse_resources(json::find(pod, "spec", "overhead"));
  return bounded(std::move(total));
}

}  // namespace

Resources& Resources::operator+=(const Resources& other) {
  cpu_milli += other.cpu_milli;
  memory_bytes += other.memory_bytes;
  ephemeral_bytes += other.ephemeral_bytes;
  for (const auto& [name, amount] : other.extended) extended[name] += amount;
  return *this;
}

Resources& Resources::operator-=(const Resources& other) {
  cpu_milli -= other.cpu_milli;
  memory_bytes -= other.memory_bytes;
  ephemeral_bytes -= other.ephemeral_bytes;
  for (const auto& [name, amount] : other.extended) {
    // Else a node would keep every name that a pod has ever asked for.
    if ((extended[name] -= amount) == 0) extended.erase(name);
  }
  return *this;
}

void Resources::raise_to(const Resources& other) {
  cpu_milli = std::max(cpu_milli, other.cpu_milli);
  memory_bytes = std::max(memory_bytes, other.memory_bytes);
  ephemeral_bytes = std::max(ephemeral_bytes, other.ephemeral_bytes);
  for (const auto& [name, amount] : other.extended)
    extended[name] = std::max(extended[name], amount);
}

Resources parse_resources(const json::Value* list) {
  Resources resources;
  const json::Object* object = list ? list->if_object() : nullptr;
  if (!object) return resources;
  for (const auto& [key, value] : *object) {
    std::string text =
        value.is_string() ? std::string(json::as_string(value)) : json::serialize(value);
    auto quantity = kube::Quantity::parse(text);
    if (!quantity) continue;
    std::string name(key.data(), key.size());
    if (name == "cpu") {
      resources.cpu_milli = bounded(quantity->milli_value());
    } else if (name == "memory") {
      resources.memory_bytes = bounded(quantity->value());
    } else if (name == "ephemeral-storage") {
      resources.ephemeral_bytes = bounded(quantity->value());
    } else if (name != "pods") {
      resources.extended[name] = bounded(quantity->value());
    }
  }
  return resources;
}

Resources requests_of(const json::Value& pod) {
  return count(pod, false);
}
Resources scoring_requests_of(const json::Value& pod) {
  return count(pod, true);
}

}  // namespace tripod::scheduler
