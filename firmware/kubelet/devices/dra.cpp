#include "firmware/kubelet/devices/dra.h"

#include <format>
#include <set>

#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/plugins/paths.h"
#include "firmware/kubelet/plugins/rpc.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr kube::Resource resource_claims{"resource.k8s.io", "v1", "resourceclaims", "ResourceClaim",
                                         true};
constexpr kube::Resource resource_slices{"resource.k8s.io", "v1", "resourceslices", "ResourceSlice",
                                         false};
constexpr Duration dra_timeout = std::chrono::seconds(45);
constexpr Duration slice_removal_delay = std::chrono::seconds(30);

using ClaimNames = std::map<std::string, std::string>;

/// From the names in spec.resourceClaims to those of the objects. The claim for extended resources
/// has the empty name. A template that needs no claim is left out.
Result<ClaimNames> claim_names_of(const json::Value& pod) {
  ClaimNames generated;
  for (const json::Value& status : json::items_of(pod, "status", "resourceClaimStatuses"))
    generated.emplace(json::get_string(status, "name"),
                      json::get_string(status, "resourceClaimName"));
  ClaimNames names;
  names[""] = json::get_string(pod, "status", "extendedResourceClaimStatus", "resourceClaimName");
  for (const json::Value& claim : json::items_of(pod, "spec", "resourceClaims")) {
    const std::string name(json::get_string(claim, "name"));
    names[name] = json::get_string(claim, "resourceClaimName");
    if (!names[name].empty()) continue;
    if (!generated.contains(name))
      return fail(ErrorCode::unavailable,
                  std::format("the ResourceClaim for {} is not created yet", name));
    names[name] = generated[name];
  }
  std::erase_if(names, [](const auto& entry) { return entry.second.empty(); });
  return names;
}

/// The requests that a container uses, by the keys of claim_names_of(). The empty one means all.
std::map<std::string, std::set<std::string_view>> requests_of(const json::Value& pod,
                                                              const json::Value& container) {
  std::map<std::string, std::set<std::string_view>> requests;
  for (const json::Value& claim : json::items_of(container, "resources", "claims"))
    requests[std::string(json::get_string(claim, "name"))].insert(
        json::get_string(claim, "request"));
  for (const json::Value& mapping :
       json::items_of(pod, "status", "extendedResourceClaimStatus", "requestMappings")) {
    if (json::get_string(mapping, "containerName") == json::get_string(container, "name"))
      requests[""].insert(json::get_string(mapping, "requestName"));
  }
  return requests;
}

}  // namespace

Task<void> Dra::restore() {
  pods_ = co_await commons_.on_lane([&] {
    std::map<std::string, PodClaims> found;
    for (const std::string& uid : commons_.ground.names_in(commons_.options.folder + "/pods")) {
      const json::Value record = commons_.read_record(commons_.disk_folder(uid) + "/claims.json");
      if (record.is_array()) found[uid].record = record.get_array();
    }
    return found;
  });
}

Task<Result<>> Dra::write_record(std::string pod_uid) {
  return commons_.write_record(commons_.disk_folder(pod_uid) + "/claims.json",
                               pods_.at(pod_uid).record);
}

Task<Result<>> Dra::add_plugin(std::string socket, Bytes info) {
  const PluginMessage message = CO_TRY(PluginMessage::parse(info));
  for (const char* service : {"v1.DRAPlugin", "v1beta1.DRAPlugin"}) {
    if (!std::ranges::contains(message.texts(4), service)) continue;
    const std::string endpoint = to_node_path(commons_.options, message.text(3));
    drivers_[socket] = {message.text(2), endpoint.empty() ? socket : endpoint, service};
    gone_since_.erase(message.text(2));
    commons_.log.info("a DRA driver is registered", LogField("driver", message.text(2)));
    co_return Result<>{};
  }
  co_return fail(ErrorCode::unsupported, "expected the service v1.DRAPlugin or v1beta1.DRAPlugin");
}

Task<void> Dra::remove_plugin(std::string socket) {
  const auto gone = drivers_.extract(socket);
  if (gone && find_driver(gone.mapped().name) == nullptr)
    gone_since_[gone.mapped().name] = commons_.world.clock.now();
  co_return;
}

const Dra::Driver* Dra::find_driver(std::string_view name) const {
  for (const auto& [socket, driver] : drivers_)
    if (driver.name == name) return &driver;
  return nullptr;
}

Task<void> Dra::remove_stale_slices() {
  for (const auto& [driver, since] : auto(gone_since_)) {
    if (commons_.world.clock.now() < since + slice_removal_delay) continue;
    const kube::ListOptions own{.field_selector = std::format("spec.nodeName={},spec.driver={}",
                                                              commons_.options.node_name, driver),
                                .metadata_only = true};
    const auto slices = co_await commons_.api.list(resource_slices, {}, own);
    gone_since_[driver] = commons_.world.clock.now();
    if (!slices) continue;
    if (json::items_of(*slices, "items").empty()) gone_since_.erase(driver);
    for (const json::Value& slice : json::items_of(*slices, "items"))
      std::ignore =
          co_await commons_.api.remove(resource_slices, {}, std::string(kube::name_of(slice)));
  }
}

Task<Result<Bytes>> Dra::call(std::string method, json::Value entry) {
  const Driver* driver = find_driver(json::get_string(entry, "driver"));
  if (driver == nullptr) {
    co_return fail(ErrorCode::unavailable, std::format("DRA driver {} is not registered",
                                                       json::get_string(entry, "driver")));
  }
  kube::protobuf::Writer request;
  const std::size_t claim = request.open(1);
  request.bytes(1, json::get_string(entry, "namespace"));
  request.bytes(2, json::get_string(entry, "uid"));
  request.bytes(3, json::get_string(entry, "name"));
  request.close(claim);
  const std::string path =
      std::format("/k8s.io.kubelet.pkg.apis.dra.{}/{}", driver->service, method);
  const Bytes response = CO_TRY(co_await call_plugin(&commons_, driver->endpoint, path,
                                                     std::move(request).take(), dra_timeout));
  const PluginMessage whole = CO_TRY(PluginMessage::parse(response));
  const std::vector<PluginMessage> results = CO_TRY(whole.messages(1));
  for (const PluginMessage& result : results)
    if (result.text(1) == json::get_string(entry, "uid")) co_return Bytes(result.field(2).bytes);
  co_return fail(ErrorCode::invalid, method + " skipped the claim");
}

Task<Result<>> Dra::prepare_claim(kube::ObjectPtr pod, std::string name) {
  const std::string uid(kube::uid_of(*pod));
  if (pods_[uid].prepared.contains(name)) co_return Result<>{};
  const Semaphore::Permit permit = CO_TRY(co_await calling_.acquire());
  const auto claim =
      co_await commons_.api.get(resource_claims, std::string(kube::namespace_of(*pod)), name);
  if (!claim) co_return fail(ErrorCode::unavailable, claim.error().message);
  const auto is_pod = [&](const json::Value& user) { return json::get_string(user, "uid") == uid; };
  if (std::ranges::none_of(json::items_of(*claim, "status", "reservedFor"), is_pod))
    co_return fail(ErrorCode::denied, "it is not reserved for this pod");
  std::set<std::string_view> drivers;
  for (const json::Value& result :
       json::items_of(*claim, "status", "allocation", "devices", "results"))
    drivers.insert(json::get_string(result, "driver"));
  std::vector<Device> devices;
  for (const std::string_view driver : drivers) {
    const json::Value entry = json::Object{{"driver", driver},
                                           {"namespace", kube::namespace_of(*pod)},
                                           {"name", name},
                                           {"uid", kube::uid_of(*claim)}};
    // A pod whose driver never came must be able to end without it.
    if (find_driver(driver) != nullptr && !std::ranges::contains(pods_.at(uid).record, entry)) {
      pods_.at(uid).record.push_back(entry);
      CO_TRY(co_await write_record(uid));
    }
    const Bytes bytes = CO_TRY(co_await call("NodePrepareResources", entry));
    const PluginMessage result = CO_TRY(PluginMessage::parse(bytes));
    if (!result.text(2).empty()) co_return fail(ErrorCode::unavailable, result.text(2));
    const std::vector<PluginMessage> prepared = CO_TRY(result.messages(1));
    for (const PluginMessage& device : prepared)
      devices.push_back({device.texts(1), device.texts(4)});
  }
  pods_.at(uid).prepared[name] = std::move(devices);
  co_return Result<>{};
}

Task<Result<json::Value>> Dra::prepare(kube::ObjectPtr pod, const json::Value* container) {
  const ClaimNames names = CO_TRY(claim_names_of(*pod));
  auto requests = requests_of(*pod, *container);
  json::Value edits = json::Object();
  for (const auto& [key, name] : names) {
    if (const Result<> prepared = co_await prepare_claim(pod, name); !prepared)
      co_return wrap("preparing ResourceClaim " + name, prepared.error());
    const std::set<std::string_view>& used = requests[key];
    if (used.empty()) continue;
    const auto is_used = [&](std::string_view request) {
      return used.contains(request.substr(0, request.find('/')));
    };
    for (const Device& device : pods_.at(std::string(kube::uid_of(*pod))).prepared.at(name)) {
      if (!used.contains("") && !device.requests.empty() &&
          std::ranges::none_of(device.requests, is_used))
        continue;
      for (const std::string& cdi_name : device.cdi_names)
        json::ensure_array(edits, {"cdiDevices"}).emplace_back(cdi_name);
    }
  }
  co_return edits;
}

Task<Result<>> Dra::release(std::string pod_uid) {
  if (!pods_.contains(pod_uid)) co_return Result<>{};
  const Semaphore::Permit permit = CO_TRY(co_await calling_.acquire());
  for (json::Array& record = pods_[pod_uid].record; !record.empty();) {
    const auto has_it = [&](const auto& pod) {
      return std::ranges::contains(pod.second.record, record.back());
    };
    if (std::ranges::count_if(pods_, has_it) == 1) {
      const Bytes result = CO_TRY(co_await call("NodeUnprepareResources", record.back()));
      const std::string error = CO_TRY(PluginMessage::parse(result)).text(1);
      if (!error.empty())
        co_return fail(ErrorCode::unavailable, "NodeUnprepareResources: " + error);
    }
    record.pop_back();
    std::ignore = co_await write_record(pod_uid);  // else the next process repeats the call
  }
  pods_.erase(pod_uid);
  co_return Result<>{};
}

}  // namespace tripod::kubelet
