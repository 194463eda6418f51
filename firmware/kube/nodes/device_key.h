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
  friend auto operator<=>(const DeviceKey&, const DeviceKey&) = default;
};

}  // namespace tripod::kube
