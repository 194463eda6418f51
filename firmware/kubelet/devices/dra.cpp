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

struct ClaimRequest {
  std::string name;          // of a ClaimUse
  std::string key;           // of claim_names_of()
  std::string_view request;  // empty: all
};

std::vector<ClaimRequest> requests_of(const json::Value& pod, const json::Value& container) {
  std::vector<ClaimRequest> requests;
  for (const json::Value& claim : json::items_of(container, "resources", "claims")) {
    const std::string key(json::get_string(claim, "name"));
    const std::string_view request = json::get_string(claim, "request");
    requests.push_back(
        {std::format("claim:{}{}{}", key, request.empty() ? "" : "/", request), key, request});
  }
  for (const json::Value& mapping :
       json::items_of(pod, "status", "extendedResourceClaimStatus", "requestMappings")) {
    if (json::get_string(mapping, "containerName") != json::get_string(container, "name")) continue;
    requests.push_back({std::string(json::get_string(mapping, "resourceName")), "",
                        json::get_string(mapping, "requestName")});
  }
  return requests;
}

/// A device without requests is for all of them.
bool is_for_request(const json::Value& device, std::string_view wanted) {
  const auto requests = json::items_of(device, "requests");
  return wanted.empty() || requests.empty() ||
         std::ranges::any_of(requests, [wanted](const json::Value& request) {
           const std::string_view name = json::as_string(request);
           return name.substr(0, name.find('/')) == wanted;
         });
}

/// `device`: the message Device of NodePrepareResourceResponse.
json::Object read_prepared_device(std::string_view driver, const PluginMessage& device) {
  const std::vector<std::string> requests = device.texts(1);
  const std::vector<std::string> cdi_names = device.texts(4);
  return {{"driver", driver},
          {"pool", device.text(2)},
          {"device", device.text(3)},
          {"shareID", device.text(5)},
          {"requests", json::Array(requests.begin(), requests.end())},
          {"cdiDevices", json::Array(cdi_names.begin(), cdi_names.end())}};
}

}  // namespace

Task<Result<>> Dra::restore() {
  auto restored = co_await commons_.on_lane([&]() -> Result<std::map<std::string, PodClaims>> {
    std::map<std::string, PodClaims> found;
    for (const std::string& uid :
         TRY(os::empty_if_missing(commons_.ground.names_in(commons_.options.folder + "/pods")))) {
      const json::Value record = commons_.read_record(commons_.disk_folder(uid) + "/claims.json");
      if (!record.is_array()) continue;
      found[uid].record = record.get_array();
      json::Value devices = commons_.read_record(commons_.run_folder(uid) + "/claim-devices.json");
      if (devices.is_object()) found[uid].devices = std::move(devices);
    }
    return found;
  });
  pods_ = CO_TRY(std::move(restored));
  co_return Result<>();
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
    drivers_[socket] = {message.text(2), endpoint.empty() ? socket : endpoint, service,
                        std::ranges::contains(message.texts(4), DraHealth::service)};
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

void Dra::poll_health(Scope& scope) {
  for (const auto& [socket, driver] : drivers_)
    if (driver.reports_health) health_.watch(scope, driver.name, driver.endpoint);
  health_.expire();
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
  json::Array devices;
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
      devices.emplace_back(read_prepared_device(driver, device));
  }
  json::set(pods_.at(uid).devices, {name}, std::move(devices));
  CO_TRY(co_await commons_.write_record(commons_.run_folder(uid) + "/claim-devices.json",
                                        pods_.at(uid).devices));
  pods_.at(uid).prepared.insert(name);
  co_return Result<>{};
}

std::vector<Dra::ClaimUse> Dra::devices_of(const json::Value& pod,
                                           const json::Value& container) const {
  std::vector<ClaimUse> uses;
  const auto known = pods_.find(std::string(kube::uid_of(pod)));
  if (known == pods_.end()) return uses;
  const ClaimNames names = claim_names_of(pod).value_or(ClaimNames());
  for (ClaimRequest& request : requests_of(pod, container)) {
    const auto claim = names.find(request.key);
    if (claim == names.end()) continue;
    ClaimUse use{std::move(request.name), claim->second, {}};
    for (const json::Value& device : json::items_of(known->second.devices, use.claim))
      if (is_for_request(device, request.request)) use.devices.push_back(&device);
    if (!use.devices.empty()) uses.push_back(std::move(use));
  }
  return uses;
}

Task<Result<json::Value>> Dra::prepare(kube::ObjectPtr pod, const json::Value* container) {
  const ClaimNames names = CO_TRY(claim_names_of(*pod));
  for (const auto& [key, name] : names) {
    if (const Result<> prepared = co_await prepare_claim(pod, name); !prepared)
      co_return wrap("preparing ResourceClaim " + name, prepared.error());
  }
  json::Value edits = json::Object();
  std::set<const json::Value*> seen;  // a device may serve two requests
  for (const ClaimUse& use : devices_of(*pod, *container)) {
    for (const json::Value* device : use.devices) {
      if (!seen.insert(device).second) continue;
      for (const json::Value& cdi_name : json::items_of(*device, "cdiDevices"))
        json::ensure_array(edits, {"cdiDevices"}).push_back(cdi_name);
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
