#pragma once
// What identifies a device of dynamic resource allocation in a ResourceClaim. Pure.

#include <string_view>

#include "platform/json/json.h"

namespace tripod::kube {

struct DeviceKey {
  std::string_view driver;
  std::string_view pool;
  std::string_view device;
  std::string_view share;

  /// Borrows from an entry of status.devices or of status.allocation.devices.results.
  static DeviceKey of(const json::Value& entry) {
    return {json::get_string(entry, "driver"), json::get_string(entry, "pool"),
            json::get_string(entry, "device"), json::get_string(entry, "shareID")};
  }
  /// A DeviceTaintRule without a selector matches no device, and one with an empty selector all.
  bool is_selected_by(const json::Value& rule) const {
    const json::Value* selector = json::find(rule, "spec", "deviceSelector");
    const auto matches = [selector](std::string_view key, std::string_view name) {
      return json::find(*selector, key) == nullptr || json::get_string(*selector, key) == name;
    };
    return selector != nullptr && matches("driver", driver) && matches("pool", pool) &&
           matches("device", device);
  }
  friend auto operator<=>(const DeviceKey&, const DeviceKey&) = default;
};

}  // namespace tripod::kube
