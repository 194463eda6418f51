#include "firmware/kubelet/volumes/csi/drivers.h"

#include <algorithm>
#include <format>

#include "platform/grpc/channel.h"
#include "platform/http/network_transport.h"

namespace tripod::kubelet::csi {
namespace {

constexpr kube::Resource csi_nodes{"storage.k8s.io", "v1", "csinodes", "CSINode", false};
constexpr std::string_view node_ids = "csi.volume.kubernetes.io/nodeid";
constexpr Duration registration_timeout = std::chrono::seconds(10);
constexpr Duration call_timeout = std::chrono::minutes(2);
constexpr int failures_max = 7;  // that make the pause longer: two minutes
constexpr std::size_t answer_bytes_max = 1024 * 1024;

json::Object to_json(const Driver& driver) {
  json::Object entry;
  entry["name"] = driver.name;
  entry["nodeID"] = driver.node_id;
  json::Array& keys = entry["topologyKeys"].emplace_array();
  for (const auto& [key, value] : driver.topology) keys.emplace_back(key);
  if (driver.volumes_max > 0)
    entry["allocatable"].emplace_object()["count"] =
        std::min<std::int64_t>(driver.volumes_max, INT32_MAX);
  return entry;
}

}  // namespace

Result<Driver> Drivers::find(std::string_view name) const {
  for (const auto& [path, socket] : sockets_)
    if (socket.driver && socket.driver->name == name) return *socket.driver;
  return fail(ErrorCode::unavailable,
              std::format("driver name {} not found in the list of registered CSI drivers", name));
}

/// A connection for each call: they are few, and a driver may have been started anew.
Task<Result<Bytes>> Drivers::ask(std::string socket, std::string path, Bytes request,
                                 Duration timeout) {
  const os::World world = commons_.world;
  const auto network = commons_.containers.network_to(socket);
  http::NetworkTransport transport(world.executor, world.clock, *network,
                                   {.host = "localhost", .http2_without_tls = true});
  grpc::Channel channel(world.clock, transport,
                        {.authority = "localhost", .message_bytes_max = answer_bytes_max});
  auto reply = co_await channel.unary(std::move(path), std::move(request), {.timeout = timeout});
  co_await transport.drain();
  if (reply) co_return std::move(*reply);
  const grpc::Status& status = reply.error();
  co_return fail(ErrorCode::unavailable, std::format("rpc error: code = {} desc = {}",
                                                     grpc::name_of(status.code), status.message));
}

Task<Result<Bytes>> Drivers::call(std::string endpoint, std::string_view method, Bytes request) {
  return ask(std::move(endpoint), std::format("/csi.v1.Node/{}", method), std::move(request),
             method.starts_with("NodeGet") ? registration_timeout : call_timeout);
}

Task<Result<Driver>> Drivers::introduce(std::string socket) {
  const Bytes plugin = CO_TRY(
      co_await ask(socket, "/pluginregistration.Registration/GetInfo", {}, registration_timeout));
  Driver driver = CO_TRY(read_plugin_info(plugin));
  if (driver.endpoint.empty()) driver.endpoint = socket;
  const Bytes node = CO_TRY(co_await call(driver.endpoint, "NodeGetInfo", {}));
  CO_TRY(read_node_info(node, driver));
  const Bytes capabilities = CO_TRY(co_await call(driver.endpoint, "NodeGetCapabilities", {}));
  CO_TRY(read_node_capabilities(capabilities, driver));
  CO_TRY(co_await tell_node(driver.name, &driver));
  co_return driver;
}

Task<void> Drivers::look() {
  const std::string folder = commons_.options.folder + "/plugins_registry";
  const auto stamps = co_await commons_.on_lane([&] {
    std::map<std::string, std::uint64_t> found;
    for (const std::string& name : commons_.ground.names_in(folder)) {
      const std::string path = std::format("{}/{}", folder, name);
      if (!name.starts_with('.') && commons_.ground.kind_of(path) == "socket")
        found[path] = commons_.ground.stamp_of(path);
    }
    return found;
  });
  for (auto at = sockets_.begin(); at != sockets_.end();) {
    if (stamps.contains(at->first)) {
      ++at;
      continue;
    }
    const std::optional<Driver> gone = at->second.driver;
    at = sockets_.erase(at);
    if (gone && !find(gone->name)) std::ignore = co_await tell_node(gone->name, nullptr);
  }
  for (const auto& [path, stamp] : stamps) {
    Socket& socket = sockets_[path];
    if (socket.stamp != stamp) socket = {.stamp = stamp};
    if (socket.driver || commons_.world.clock.now() < socket.try_at) continue;
    auto driver = co_await introduce(path);
    if (!driver && driver.error() == ErrorCode::cancelled) co_return;
    const Result<> outcome = driver ? Result<>() : std::unexpected(driver.error());
    std::ignore = co_await ask(path, "/pluginregistration.Registration/NotifyRegistrationStatus",
                               registration_status(outcome), registration_timeout);
    if (driver) {
      commons_.log.info("a CSI driver is registered", LogField("driver", driver->name));
      socket.driver = std::move(*driver);
      continue;
    }
    if (socket.failures < failures_max) {
      commons_.log.warn("a plugin is not registered", LogField("socket", path),
                        LogField("why", driver.error().message));
      ++socket.failures;
    }
    socket.try_at = commons_.world.clock.now() + std::chrono::seconds(1 << socket.failures);
  }
}

Task<Result<>> Drivers::tell_node(std::string name, const Driver* driver) {
  kube::Client& api = commons_.api;
  const auto node = co_await api.get(kube::resources::nodes, {}, commons_.options.node_name);
  if (!node) co_return fail(ErrorCode::unavailable, node.error().message);
  json::Value ids = json::parse(kube::annotation(*node, node_ids)).value_or(json::Value());
  if (!ids.is_object()) ids.emplace_object();
  json::Value change = json::Object();
  if (driver == nullptr) {
    json::erase(ids.get_object(), name);
  } else {
    ids.get_object()[name] = driver->node_id;
    for (const auto& [key, value] : driver->topology) kube::set_label(change, key, value);
  }
  json::set(change, {"metadata", "annotations", node_ids},
            ids.get_object().empty() ? json::Value() : json::Value(json::serialize(ids)));
  const auto changed = co_await api.patch(kube::resources::nodes, {}, commons_.options.node_name,
                                          kube::PatchType::merge, std::move(change));
  if (!changed) co_return fail(ErrorCode::unavailable, changed.error().message);
  co_return co_await tell_csi_node(std::move(name), driver, std::string(kube::uid_of(*node)));
}

Task<Result<>> Drivers::tell_csi_node(std::string name, const Driver* driver,
                                      std::string node_uid) {
  kube::Client& api = commons_.api;
  const std::string& node = commons_.options.node_name;
  auto object = co_await api.get(csi_nodes, {}, node);
  if (!object && object.error().is_not_found()) {
    json::Value made = kube::make_object({"storage.k8s.io", "v1", "CSINode"}, {}, node);
    const kube::OwnerReference owner{"v1", "Node", node, node_uid};
    json::ensure_array(made, {"metadata", "ownerReferences"}).push_back(owner.to_json());
    json::ensure_array(made, {"spec", "drivers"});
    object = co_await api.create(csi_nodes, {}, std::move(made));
  }
  const json::Value wanted = driver == nullptr ? json::Value() : json::Value(to_json(*driver));
  if (object) {
    json::Array& entries = json::ensure_array(*object, {"spec", "drivers"});
    const auto old = std::ranges::find_if(
        entries, [&](const json::Value& one) { return json::get_string(one, "name") == name; });
    if (old != entries.end()) {
      if (json::equal_semantic(&*old, &wanted)) co_return Result<>{};
      entries.erase(old);  // an entry cannot be changed, only replaced
      object = co_await api.update(csi_nodes, std::move(*object));
    }
  }
  if (object && driver != nullptr) {
    json::ensure_array(*object, {"spec", "drivers"}).push_back(wanted);
    object = co_await api.update(csi_nodes, std::move(*object));
  }
  if (!object) co_return fail(ErrorCode::unavailable, object.error().message);
  co_return Result<>{};
}

}  // namespace tripod::kubelet::csi
