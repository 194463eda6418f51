#include "firmware/kubelet/volumes/csi/drivers.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/plugins/paths.h"
#include "firmware/kubelet/plugins/rpc.h"

namespace tripod::kubelet::csi {
namespace {

constexpr kube::Resource csi_nodes{"storage.k8s.io", "v1", "csinodes", "CSINode", false};
constexpr std::string_view node_ids = "csi.volume.kubernetes.io/nodeid";
constexpr Duration call_timeout = std::chrono::minutes(2);
constexpr Duration settings_poll_period = std::chrono::minutes(1);  // of a CSIDriver without one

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
  for (const auto& [socket, driver] : drivers_)
    if (driver.name == name) return driver;
  return fail(ErrorCode::unavailable,
              std::format("driver name {} not found in the list of registered CSI drivers", name));
}

Task<Result<Bytes>> Drivers::call(std::string endpoint, std::string_view method, Bytes request) {
  return call_plugin(&commons_, std::move(endpoint), std::format("/csi.v1.Node/{}", method),
                     std::move(request),
                     method.starts_with("NodeGet") ? plugin_timeout : call_timeout);
}

Task<Result<>> Drivers::add_plugin(std::string socket, Bytes info) {
  Driver driver = CO_TRY(read_plugin_info(info));
  const std::string endpoint = to_node_path(commons_.options, driver.endpoint);
  if (std::exchange(driver.endpoint, endpoint) != endpoint)
    driver.mapped_root = commons_.options.folder;
  if (driver.endpoint.empty()) driver.endpoint = socket;
  const Bytes node = CO_TRY(co_await call(driver.endpoint, "NodeGetInfo", {}));
  CO_TRY(read_node_info(node, driver));
  const Bytes capabilities = CO_TRY(co_await call(driver.endpoint, "NodeGetCapabilities", {}));
  CO_TRY(read_node_capabilities(capabilities, driver));
  CO_TRY(co_await tell_node(driver.name, &driver));
  commons_.log.info("a CSI driver is registered", LogField("driver", driver.name));
  drivers_[socket] = std::move(driver);
  limit_due_at_.erase(socket);
  co_return Result<>{};
}

Task<void> Drivers::update_limits() {
  for (const auto& [socket, driver] : auto(drivers_)) {
    if (commons_.world.clock.now() < limit_due_at_[socket]) continue;
    const Duration period = co_await update_limit(socket);
    limit_due_at_[socket] = commons_.world.clock.now() + period;
  }
}

Task<Duration> Drivers::update_limit(std::string socket) {
  Driver driver = drivers_.at(socket);
  const auto settings = co_await commons_.api.get(csi_drivers, {}, driver.name);
  const auto seconds = settings
                           ? json::get_int(*settings, "spec", "nodeAllocatableUpdatePeriodSeconds")
                           : std::nullopt;
  if (!seconds) co_return settings_poll_period;
  const Result<Bytes> answer = co_await call(driver.endpoint, "NodeGetInfo", {});
  Driver reported;
  Result<> updated = answer ? read_node_info(*answer, reported) : std::unexpected(answer.error());
  if (updated && reported.volumes_max != driver.volumes_max) {
    driver.volumes_max = reported.volumes_max;
    updated = co_await tell_node(driver.name, &driver);
    if (updated) drivers_.at(socket).volumes_max = driver.volumes_max;
  }
  if (!updated && updated.error() != ErrorCode::cancelled) {
    commons_.log.warn("the volume limit of a CSI driver is not updated",
                      LogField("driver", driver.name), LogField("why", updated.error().message));
  }
  co_return std::chrono::seconds(std::min<std::int64_t>(*seconds, INT32_MAX));
}

Task<void> Drivers::remove_plugin(std::string socket) {
  limit_due_at_.erase(socket);
  const auto gone = drivers_.extract(socket);
  if (gone && !find(gone.mapped().name))
    std::ignore = co_await tell_node(gone.mapped().name, nullptr);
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
      // Only the limit of an entry can be changed; otherwise it is removed and added again.
      const auto is_kept = [&](std::string_view key) {
        return json::equal_semantic(json::find(*old, key), json::find(wanted, key));
      };
      const bool is_replaced = driver == nullptr || !is_kept("nodeID") || !is_kept("topologyKeys");
      entries.erase(old);
      if (is_replaced) object = co_await api.update(csi_nodes, std::move(*object));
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
