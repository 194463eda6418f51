#include "firmware/kubelet/node/node_object.h"

#include <algorithm>
#include <format>

#include "firmware/kube/nodes/node_images.h"
#include "firmware/kube/object.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kubelet/making/resources.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t names_max = 5;  // of one image

struct Condition {
  std::string_view type;
  bool value;
  std::string_view reason;
  std::string_view message;
};

json::Object to_json(const Condition& condition, const json::Value* before, WallTime now) {
  json::Object out;
  const std::string_view status = condition.value ? "True" : "False";
  const json::Value* last = before == nullptr ? nullptr : kube::condition(*before, condition.type);
  const bool same = last != nullptr && json::get_string(*last, "status") == status;
  out["type"] = condition.type;
  out["status"] = status;
  out["lastHeartbeatTime"] = to_rfc3339(now);
  out["lastTransitionTime"] =
      same ? std::string(json::get_string(*last, "lastTransitionTime")) : to_rfc3339(now);
  out["reason"] = condition.reason;
  out["message"] = condition.message;
  return out;
}

json::Array make_conditions(const NodeFacts& facts, const json::Value* before, WallTime now) {
  const std::string& trouble = facts.trouble.empty() ? facts.stall : facts.trouble;
  const bool ready = trouble.empty();
  const Condition conditions[] = {
      {"MemoryPressure", facts.pressure.memory,
       facts.pressure.memory ? "KubeletHasInsufficientMemory" : "KubeletHasSufficientMemory",
       facts.pressure.memory ? "kubelet has insufficient memory available"
                             : "kubelet has sufficient memory available"},
      {"DiskPressure", facts.pressure.disk,
       facts.pressure.disk ? "KubeletHasDiskPressure" : "KubeletHasNoDiskPressure",
       facts.pressure.disk ? "kubelet has disk pressure" : "kubelet has no disk pressure"},
      {"PIDPressure", facts.pressure.processes,
       facts.pressure.processes ? "KubeletHasInsufficientPID" : "KubeletHasSufficientPID",
       facts.pressure.processes ? "kubelet has insufficient PID available"
                                : "kubelet has sufficient PID available"},
      {"Ready", ready, ready ? "KubeletReady" : "KubeletNotReady",
       ready ? std::string_view("kubelet is posting ready status") : trouble}};
  json::Array out;
  if (const auto& found = facts.hardware)
    out.push_back(
        to_json({"HardwareProblem", found->problem, found->reason, found->message}, before, now));
  for (const Condition& condition : conditions) out.push_back(to_json(condition, before, now));
  return out;
}

json::Object make_amounts(const Options& options, const NodeFacts& facts, std::uint64_t reserved) {
  const std::uint64_t memory = facts.machine.memory_bytes;
  json::Object amounts;
  amounts["cpu"] = std::to_string(facts.machine.processors);
  amounts["memory"] = std::format("{}Ki", (memory > reserved ? memory - reserved : 0) / 1024);
  amounts["ephemeral-storage"] = std::format("{}Ki", facts.disk_bytes / 1024);
  amounts["pods"] = std::to_string(options.max_pods);
  return amounts;
}

/// As the API server stores it, "1k": any other text would look like a change each time.
std::string canonical_count(std::size_t count) {
  return kube::Quantity::from_int(static_cast<std::int64_t>(count)).to_string();
}

/// What an operator has written into the capacity, as example.com/dongle, is all for pods.
void add_extended_resources(const json::Value* before, json::Object& allocatable) {
  const json::Object* capacity =
      before == nullptr ? nullptr : json::get_object(*before, "status", "capacity");
  if (capacity == nullptr) return;
  for (const auto& [name, amount] : *capacity)
    if (!allocatable.contains(name)) allocatable[name] = amount;
}

json::Array make_images(const std::vector<Image>& images) {
  std::vector<const Image*> largest;
  for (const Image& image : images) largest.push_back(&image);
  std::ranges::sort(largest, std::greater(), &Image::size_bytes);
  json::Array out;
  for (const Image* image : largest) {
    if (out.size() == kube::node_images_max) break;
    json::Array names;
    for (const auto* all : {&image->digests, &image->tags}) {
      for (const std::string& name : *all)
        if (names.size() < names_max) names.emplace_back(name);
    }
    out.push_back(json::Object{{"names", std::move(names)}, {"sizeBytes", image->size_bytes}});
  }
  return out;
}

json::Object make_info(const Options& options, const NodeFacts& facts) {
  const os::MachineFacts& machine = facts.machine;
  json::Object info;
  info["machineID"] = machine.machine_id;
  info["systemUUID"] = machine.machine_id;
  info["bootID"] = machine.boot_id;
  info["kernelVersion"] = machine.kernel;
  info["osImage"] = machine.system;
  std::string runtime = facts.runtime;
  if (const std::size_t blank = runtime.find(' '); blank != std::string::npos)
    runtime.replace(blank, 1, "://");
  info["containerRuntimeVersion"] = runtime.empty() ? "crun://unknown" : runtime;
  info["kubeletVersion"] = options.version;
  info["kubeProxyVersion"] = "";
  info["operatingSystem"] = "linux";
  info["architecture"] = machine.architecture;
  return info;
}

}  // namespace

json::Value make_node(const Options& options, const NodeFacts& facts, const json::Value* before,
                      WallTime now) {
  json::Value node = kube::make_object({"", "v1", "Node"}, {}, options.node_name);
  const std::string_view architecture = facts.machine.architecture;
  for (auto [key, value] : std::initializer_list<std::pair<std::string_view, std::string_view>>{
           {"kubernetes.io/hostname", options.node_name},
           {"kubernetes.io/os", "linux"},
           {"kubernetes.io/arch", architecture},
           {"beta.kubernetes.io/os", "linux"},
           {"beta.kubernetes.io/arch", architecture}})
    kube::set_label(node, key, value);
  json::Object& status = json::ensure_object(node, {"status"});
  status["capacity"] = make_amounts(options, facts, 0);
  status["allocatable"] = make_amounts(options, facts, reserved_bytes(options, facts.machine));
  for (const auto& [resource, count] : facts.devices) {
    status["capacity"].as_object()[resource] = canonical_count(count.capacity);
    status["allocatable"].as_object()[resource] = canonical_count(count.healthy);
  }
  status["features"].emplace_object()["supplementalGroupsPolicy"] = true;
  status["declaredFeatures"] = json::Array{"InPlacePodLevelResourcesVerticalScaling",
                                           "InPlacePodVerticalScalingInitContainers",
                                           "RestartAllContainersOnContainerExits"};
  add_extended_resources(before, status["allocatable"].as_object());
  json::Array addresses;
  for (const std::string& ip : options.node_ips)
    addresses.push_back(json::Object{{"type", "InternalIP"}, {"address", ip}});
  addresses.push_back(json::Object{{"type", "Hostname"}, {"address", options.node_name}});
  // Somebody else may have added an ExternalIP.
  if (before != nullptr) {
    for (const json::Value& address : json::items_of(*before, "status", "addresses")) {
      const std::string_view type = json::get_string(address, "type");
      if (type != "InternalIP" && type != "Hostname") addresses.push_back(address);
    }
  }
  status["addresses"] = std::move(addresses);
  status["daemonEndpoints"] =
      json::Object{{"kubeletEndpoint", json::Object{{"Port", options.port}}}};
  status["nodeInfo"] = make_info(options, facts);
  status["conditions"] = make_conditions(facts, before, now);
  status["images"] = make_images(facts.images);
  return node;
}

}  // namespace tripod::kubelet
