#include "firmware/kubelet/devices/device_plugins.h"

#include <format>

#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/values/syntax.h"
#include "firmware/kubelet/devices/cdi.h"
#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/plugins/rpc.h"
#include "platform/async/child_scope.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t device_resources_max = 1024;
constexpr Duration allocate_timeout = std::chrono::seconds(30);
constexpr Duration dial_interval = std::chrono::milliseconds(200);

std::string plugin_method(std::string_view name) {
  return std::format("/v1beta1.DevicePlugin/{}", name);
}

/// The API server refuses a Node's whole status for one invalid name.
bool is_extended_resource_name(std::string_view name) {
  return name.contains('/') && !name.contains("kubernetes.io/") && !name.starts_with("requests.") &&
         kube::check_qualified_name(name).empty();
}

Bytes encode_strings(std::uint32_t field, const std::vector<std::string>& strings) {
  kube::protobuf::Writer out;
  for (const std::string& each : strings) out.bytes(field, each);
  return std::move(out).take();
}

/// Of a response with one entry for each container; only one was asked for.
Result<PluginMessage> container_response(BytesView response) {
  const PluginMessage whole = TRY(PluginMessage::parse(response));
  const std::vector<PluginMessage> containers = TRY(whole.messages(1));
  if (containers.empty()) return fail(ErrorCode::invalid, "the plugin's response is empty");
  return containers.front();
}

Result<json::Value> edits_of_allocation(BytesView response) {
  const PluginMessage container = TRY(container_response(response));
  json::Value edits = json::Object();
  for (const PluginMessage& variable : TRY(container.messages(1)))
    json::ensure_array(edits, {"env"}).emplace_back(variable.text(1) + "=" + variable.text(2));
  for (const PluginMessage& mount : TRY(container.messages(2))) {
    json::ensure_array(edits, {"mounts"})
        .push_back(json::Object{{"containerPath", mount.text(1)},
                                {"hostPath", mount.text(2)},
                                {"type", "bind"},
                                {"options", json::Array{"rbind", "rprivate",
                                                        mount.field(3).value != 0 ? "ro" : "rw"}}});
  }
  for (const PluginMessage& device : TRY(container.messages(3))) {
    json::ensure_array(edits, {"deviceNodes"})
        .push_back(json::Object{{"path", device.text(1)},
                                {"hostPath", device.text(2)},
                                {"permissions", device.text(3)}});
  }
  for (const PluginMessage& device : TRY(container.messages(5)))
    json::ensure_array(edits, {"cdiDevices"}).emplace_back(device.text(1));
  return edits;
}

std::vector<std::string> allocated_ids(const json::Value& record, std::string_view container,
                                       std::string_view resource) {
  std::vector<std::string> ids;
  for (const json::Value& id : json::items_of(record, container, resource, "ids"))
    ids.emplace_back(json::as_string(id));
  return ids;
}

}  // namespace

Task<Result<>> DevicePlugins::restore() {
  json::Value names;
  auto restored = co_await commons_.on_lane([&]() -> Result<std::map<std::string, json::Value>> {
    names = commons_.read_record(commons_.options.folder + "/device-resources.json");
    std::map<std::string, json::Value> found;
    for (const std::string& uid : TRY(os::empty_if_missing(
             commons_.ground.names_in(commons_.options.run_folder + "/pods")))) {
      json::Value record = commons_.read_record(commons_.run_folder(uid) + "/devices.json");
      if (record.is_object()) found[uid] = std::move(record);
    }
    return found;
  });
  allocations_ = CO_TRY(std::move(restored));
  for (const json::Value& name : json::items_of(names, "resources"))
    plugins_.try_emplace(std::string(json::as_string(name)));
  if (!plugins_.empty()) on_change_();
  co_return Result<>();
}

Task<void> DevicePlugins::run() {
  async::ChildScope scope(co_await async::current_scope());
  metrics::Registry unexposed;
  grpc::Server methods(commons_.world.clock, unexposed);
  methods.add_unary("/v1beta1.Registration/Register", [&](grpc::CallContext, Bytes request) {
    return on_register(std::move(request), &scope);
  });
  co_await serve_in_folder(&commons_, commons_.options.folder + "/device-plugins", &methods);
  co_await scope.join();
}

Task<grpc::Reply<Bytes>> DevicePlugins::on_register(Bytes request, Scope* scope) {
  const auto refuse = [](std::string why) {
    return std::unexpected(grpc::Status{grpc::StatusCode::invalid_argument, std::move(why)});
  };
  const auto message = PluginMessage::parse(request);
  if (!message) co_return refuse(message.error().message);
  const std::string endpoint = message->text(2);
  const std::string resource = message->text(3);
  if (message->text(1) != "v1beta1") co_return refuse("expected the API version v1beta1");
  if (endpoint.empty() || endpoint.contains(".."))
    co_return refuse("expected the name of a socket in device-plugins");
  if (!is_extended_resource_name(resource))
    co_return refuse(
        std::format("the resource name \"{}\" is invalid; expected DOMAIN/NAME", resource));
  if (!plugins_.contains(resource)) {
    if (plugins_.size() == device_resources_max)
      co_return refuse("this node has too many resources");
    plugins_.try_emplace(resource);
    json::Value record = json::Object();
    for (const auto& [name, plugin] : plugins_)
      json::ensure_array(record, {"resources"}).emplace_back(name);
    const Result<> written =
        co_await commons_.write_record(commons_.options.folder + "/device-resources.json", record);
    if (!written) commons_.log.warn(written.error().message);
  }
  scope->spawn(follow_plugin(
      resource, std::format("{}/device-plugins/{}", commons_.options.folder, endpoint)));
  co_return Bytes();
}

Task<void> DevicePlugins::follow_plugin(std::string resource, std::string socket) {
  Plugin& plugin = plugins_.at(resource);
  const std::uint64_t registration = ++plugin.registration;
  const Result<> ended = co_await list_and_watch(resource, std::move(socket), registration);
  if (plugin.registration != registration || (co_await async::current_scope()).cancelled())
    co_return;
  commons_.log.warn(
      "a device plugin is gone", LogField("resource", resource),
      LogField("why", ended ? std::string("it ended its list") : ended.error().message));
  plugin = {.registration = registration};
  on_change_();
}

Task<Result<>> DevicePlugins::list_and_watch(std::string resource, std::string socket,
                                             std::uint64_t registration) {
  // Some plugins register before they serve.
  const MonotonicTime deadline = commons_.world.clock.now() + plugin_timeout;
  Result<Bytes> answer;
  do {
    answer = co_await call_plugin(&commons_, socket, plugin_method("GetDevicePluginOptions"), {});
  } while (!answer && commons_.world.clock.now() < deadline &&
           co_await async::sleep_for(commons_.world.clock, dial_interval));
  if (!answer) co_return std::unexpected(answer.error());
  const PluginMessage options = CO_TRY(PluginMessage::parse(*answer));
  commons_.log.info("a device plugin is registered", LogField("resource", resource));
  const auto on_list = [&](BytesView bytes) -> Result<> {
    if (plugins_.at(resource).registration != registration)
      return fail(ErrorCode::closed, "it was replaced");
    const PluginMessage list = TRY(PluginMessage::parse(bytes));
    Plugin plugin{socket, registration, options.field(1).value != 0, options.field(2).value != 0};
    for (const PluginMessage& device : TRY(list.messages(1))) {
      ++plugin.capacity;
      if (device.text(2) == "Healthy") plugin.healthy.insert(device.text(1));
    }
    plugins_.at(resource) = std::move(plugin);
    on_change_();
    return {};
  };
  co_return co_await stream_from_plugin(&commons_, socket, plugin_method("ListAndWatch"), on_list);
}

std::map<std::string, DeviceCount> DevicePlugins::counts() const {
  std::map<std::string, DeviceCount> all;
  for (const auto& [resource, plugin] : plugins_)
    all[resource] = {plugin.capacity, plugin.healthy.size()};
  return all;
}

DevicePlugins::IdsByResource DevicePlugins::allocatable() const {
  IdsByResource all;
  for (const auto& [resource, plugin] : plugins_)
    if (!plugin.healthy.empty()) all[resource] = Ids(plugin.healthy.begin(), plugin.healthy.end());
  return all;
}

DevicePlugins::IdsByResource DevicePlugins::devices_of(const std::string& pod_uid,
                                                       std::string_view container) const {
  IdsByResource all;
  const auto record = allocations_.find(pod_uid);
  if (record == allocations_.end()) return all;
  if (const json::Object* resources = json::get_object(record->second, container)) {
    for (const auto& entry : *resources)
      all[std::string(entry.key())] = allocated_ids(record->second, container, entry.key());
  }
  return all;
}

std::string_view DevicePlugins::health_of(const std::string& resource,
                                          const std::string& id) const {
  const auto plugin = plugins_.find(resource);
  if (plugin == plugins_.end() || plugin->second.socket.empty()) return "Unknown";
  return plugin->second.healthy.contains(id) ? "Healthy" : "Unhealthy";
}

Task<Result<json::Value>> DevicePlugins::allocate(kube::ObjectPtr pod, const Member* container) {
  json::Value edits = json::Object();
  kube::Amounts limits = kube::amounts_of(json::find(container->spec, "resources", "limits"));
  for (const json::Value& by_dra :
       json::items_of(*pod, "status", "extendedResourceClaimStatus", "requestMappings"))
    limits.erase(std::string(json::get_string(by_dra, "resourceName")));
  for (const auto& [resource, amount] : limits) {
    if (!plugins_.contains(resource) || amount.is_zero()) continue;
    const auto count = static_cast<std::size_t>(std::min<std::int64_t>(amount.value(), INT32_MAX));
    const auto own = co_await allocate_resource({pod, container, resource, count});
    if (!own) co_return wrap("allocating " + resource, own.error());
    merge_edits(edits, &*own);
  }
  co_return edits;
}

/// A container that restarts keeps its devices, unless the plugin has withdrawn one of them.
Task<Result<json::Value>> DevicePlugins::allocate_resource(Request request) {
  const Semaphore::Permit permit = CO_TRY(co_await allocating_.acquire());
  const Plugin& plugin = plugins_.at(request.resource);
  const std::string uid(kube::uid_of(*request.pod));
  json::Value record = allocations_.try_emplace(uid, json::Object()).first->second;
  const std::string_view container = request.container->name;
  Ids ids = allocated_ids(record, container, request.resource);
  const auto is_withdrawn = [&](const std::string& id) {
    return !plugin.socket.empty() && !plugin.healthy.contains(id);
  };
  if (ids.empty() || std::ranges::any_of(ids, is_withdrawn)) {
    ids = CO_TRY(co_await choose_devices(&request));
    const Bytes asked = encode_strings(1, {encode_strings(1, ids)});
    const Bytes response = CO_TRY(co_await call_plugin(
        &commons_, plugin.socket, plugin_method("Allocate"), asked, allocate_timeout));
    json::Value edits = CO_TRY(edits_of_allocation(response));
    json::set(record, {container, request.resource, "edits"}, std::move(edits));
    json::set(record, {container, request.resource, "ids"}, json::Array(ids.begin(), ids.end()));
    CO_TRY(co_await commons_.write_record(commons_.run_folder(uid) + "/devices.json", record));
    allocations_[uid] = record;
  }
  if (plugin.needs_pre_start) {
    CO_TRY(co_await call_plugin(&commons_, plugin.socket, plugin_method("PreStartContainer"),
                                encode_strings(1, ids), allocate_timeout));
  }
  co_return json::ensure_object(record, container, request.resource, "edits");
}

/// The scheduler counts a device of an init container only once, so later containers take these
/// first.
Task<Result<DevicePlugins::Ids>> DevicePlugins::choose_devices(const Request* request) {
  const Plugin& plugin = plugins_.at(request->resource);
  if (plugin.socket.empty())
    co_return fail(ErrorCode::unavailable, "its device plugin is not registered");
  std::set<std::string_view> not_running{request->container->name};
  for (const Member& member : members_of(*request->pod))
    if (member.kind == Member::Kind::init) not_running.insert(member.name);
  std::set<std::string> free = plugin.healthy;
  std::set<std::string> reusable;
  for (const auto& [uid, record] : allocations_) {
    for (const auto& entry : record.get_object()) {
      const bool may_reuse =
          uid == kube::uid_of(*request->pod) && not_running.contains(entry.key());
      for (const std::string& id : allocated_ids(record, entry.key(), request->resource)) {
        if (may_reuse) reusable.insert(id);
        if (!may_reuse) free.erase(id);
      }
    }
  }
  if (free.size() < request->count) {
    co_return fail(ErrorCode::unavailable,
                   std::format("{} devices are requested, {} are healthy and free", request->count,
                               free.size()));
  }
  std::erase_if(reusable, [&](const std::string& id) { return !free.contains(id); });
  Ids ids(free.begin(), free.end());
  if (plugin.has_preferences && reusable.size() < request->count) {
    kube::protobuf::Writer wish;
    wish.raw(encode_strings(1, ids) + encode_strings(2, Ids(reusable.begin(), reusable.end())));
    wish.number(3, request->count);
    const Bytes asked = encode_strings(1, {std::move(wish).take()});
    const Bytes response = CO_TRY(co_await call_plugin(
        &commons_, plugin.socket, plugin_method("GetPreferredAllocation"), asked));
    const Ids listed = container_response(response).value_or(PluginMessage()).texts(1);
    const std::set<std::string> preferred(listed.begin(), listed.end());
    std::ranges::stable_partition(ids,
                                  [&](const std::string& id) { return preferred.contains(id); });
  }
  std::ranges::stable_partition(ids, [&](const std::string& id) { return reusable.contains(id); });
  ids.resize(request->count);
  co_return ids;
}

}  // namespace tripod::kubelet
