#pragma once
// Selectors of devices: expressions about `device`, one entry of a ResourceSlice, as claims and
// device classes have them. Immutable.

#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/kube/cel/program.h"

namespace tripod::kube::cel {

class DeviceSelector {
 public:
  /// For compiling all selectors of one claim or class.
  static constexpr std::uint64_t object_steps_max = 5'000'000;
  /// For one selector and one device.
  static constexpr std::uint64_t selection_steps_max = 500'000;

  /// Fails with what is wrong, in the words of Kubernetes. `budget` is the object's; null: its own.
  static std::expected<std::unique_ptr<const DeviceSelector>, std::string> compile(
      std::string_view expression, Budget* budget = nullptr);

  /// Whether it selects the device of that driver, or why that cannot be told. Adds its work to
  /// `steps`.
  std::expected<bool, std::string> selects(std::string_view driver, const json::Value& device,
                                           std::uint64_t* steps = nullptr) const;

 private:
  DeviceSelector() = default;
  /// device.attributes or device.capacity: maps by the domain that names begin with.
  Value by_domain(Run& run, std::string_view driver, const json::Value* members,
                  Value (*read)(Run& run, const json::Value& member)) const;

  std::unique_ptr<const Program> program_;
  std::vector<std::string_view> texts_;  // that it has: it may ask for any of them as a domain
};

}  // namespace tripod::kube::cel
