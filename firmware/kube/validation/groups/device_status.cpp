// The status of a ResourceClaim: its allocation, its users, and what drivers say of its devices.

#include <format>

#include "firmware/kube/nodes/device_key.h"
#include "firmware/kube/validation/parts.h"
#include "firmware/kube/values/cidr.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kube::validation {
namespace {

constexpr std::size_t device_data_bytes_max = 10 * 1024;

void check_device_network(const Scope& network) {
  std::set<std::string_view> seen;
  network.each("ips", [&seen](const Scope& ip, std::size_t) {
    const std::string_view text = json::as_string(ip.value);
    if (!seen.insert(text).second) ip.add(duplicate(ip.path, text));
    const bool is_valid = parse_cidr(text) && parse_ip(text.substr(0, text.find('/')));
    if (!is_valid) {
      ip.add(invalid(ip.path, text,
                     "must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)"));
    }
  });
}

void check_allocation_results(const Scope& claim) {
  std::set<std::string> requests;
  for (const json::Value& request : json::items_of(claim.value, "spec", "devices", "requests")) {
    const std::string_view name = json::get_string(request, "name");
    requests.emplace(name);
    for (const json::Value& option : json::items_of(request, "firstAvailable"))
      requests.insert(std::format("{}/{}", name, json::get_string(option, "name")));
  }
  const json::Value* devices = json::find(claim.value, "status", "allocation", "devices");
  if (devices == nullptr) return;
  const Scope allocated{*devices, "status.allocation.devices", claim.errors};
  allocated.each("results", [&requests](const Scope& result, std::size_t) {
    if (!requests.contains(std::string(result.text("request")))) {
      result.add(invalid(result.path.child("request"), result.text("request"),
                         "must be the name of a request in the claim or the name of a request and "
                         "a subrequest separated by '/'"));
    }
    if (result.require("driver"))
      result.check("driver", check_dns1123_subdomain(lower(result.text("driver"))));
    result.require("pool");
    if (result.require("device"))
      result.check("device", check_dns1123_label(result.text("device")));
  });
}

void check_device_statuses(const Scope& claim) {
  std::set<DeviceKey> allocated;
  for (const json::Value& result :
       json::items_of(claim.value, "status", "allocation", "devices", "results"))
    allocated.insert(DeviceKey::of(result));
  std::set<DeviceKey> seen;
  claim.with("status", [&](const Scope& status) {
    status.each("devices", [&](const Scope& device, std::size_t) {
      const DeviceKey key = DeviceKey::of(device.value);
      const std::string name = std::format("{}/{}/{}", key.driver, key.pool, key.device);
      if (!allocated.contains(key))
        device.add(invalid(device.path, name, "must be an allocated device in the claim"));
      if (!seen.insert(key).second) device.add(duplicate(device.path, name));
      check_conditions(device);
      device.with("networkData", check_device_network);
      if (!device.has("data")) return;
      const json::Value& data = *device.find("data");
      if (json::serialize(data).size() > device_data_bytes_max) {
        device.add(too_long(device.path.child("data"), device_data_bytes_max));
      } else if (!data.is_object()) {
        device.add(
            invalid(device.path.child("data"), "<value omitted>", "must be a valid JSON object"));
      }
    });
  });
}

}  // namespace

void check_device_claim_status(const Scope& claim, const json::Value* old) {
  claim.with("status", [old](const Scope& status) {
    if (!json::items_of(status.value, "reservedFor").empty() && !status.has("allocation")) {
      status.add(forbidden(status.path.child("reservedFor"),
                           "may not be specified when `allocated` is not set"));
    }
    if (old != nullptr && json::get_object(*old, "status", "allocation") != nullptr &&
        status.has("allocation"))
      check_immutable(status, *json::find(*old, "status"), "allocation");
  });
  check_what_is_new(claim, old, check_allocation_results);
  check_what_is_new(claim, old, check_device_statuses);
}

}  // namespace tripod::kube::validation
