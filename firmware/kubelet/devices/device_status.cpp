#include "firmware/kubelet/devices/device_status.h"

#include <format>

#include "firmware/kubelet/devices/device_plugins.h"
#include "firmware/kubelet/devices/dra.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

/// Entries of ResourceStatus.resources: by the name of the resource, then by the id of the device.
using DeviceHealths = std::map<std::string, std::map<std::string, DraHealth::Report>>;

DeviceHealths device_healths_of(const Commons& commons, const json::Value& pod,
                                const Member& member) {
  DeviceHealths all;
  const DevicePlugins& plugins = *commons.device_plugins;
  for (const auto& [name, ids] : plugins.devices_of(std::string(kube::uid_of(pod)), member.name))
    for (const std::string& id : ids) all[name][id].health = plugins.health_of(name, id);
  for (const Dra::ClaimUse& use : commons.dra->devices_of(pod, member.spec)) {
    for (const json::Value* device : use.devices) {
      const std::string_view driver = json::get_string(*device, "driver");
      const std::string_view pool = json::get_string(*device, "pool");
      const std::string_view name = json::get_string(*device, "device");
      const auto cdi_names = json::items_of(*device, "cdiDevices");
      const std::string id = cdi_names.empty() ? std::format("{}/{}/{}", driver, pool, name)
                                               : std::string(json::as_string(cdi_names.front()));
      all[use.name][id] = commons.dra->health().of(driver, pool, name);
    }
  }
  return all;
}

void add_resource_statuses(const DeviceHealths& healths, json::Value& container_status) {
  for (const auto& [name, devices] : healths) {
    json::Array resources;
    for (const auto& [id, report] : devices) {
      json::Object entry{{"resourceID", id}, {"health", report.health}};
      if (!report.message.empty()) entry["message"] = report.message;
      resources.emplace_back(std::move(entry));
    }
    json::ensure_array(container_status, {"allocatedResourcesStatus"})
        .push_back(json::Object{{"name", name}, {"resources", std::move(resources)}});
  }
}

}  // namespace

bool has_devices(const Commons& commons, const json::Value& pod) {
  const std::string uid(kube::uid_of(pod));
  return commons.device_plugins->has_devices(uid) || commons.dra->has_devices(uid);
}

void add_device_health(const Commons& commons, const json::Value& pod, json::Value& status) {
  if (!has_devices(commons, pod)) return;
  const std::vector<Member> members = members_of(pod);
  for (const std::string_view list : {"initContainerStatuses", "containerStatuses"}) {
    json::Value* statuses = json::find(status, list);
    if (statuses == nullptr) continue;
    for (json::Value& one : statuses->get_array()) {
      const Member* member = find_member(members, json::get_string(one, "name"));
      CHECK(member != nullptr);
      add_resource_statuses(device_healths_of(commons, pod, *member), one);
    }
  }
}

}  // namespace tripod::kubelet
