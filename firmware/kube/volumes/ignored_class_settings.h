#pragma once
// The settings of a StorageClass that the built-in provisioners do not apply. Classes often come
// from other clusters with such settings, so their claims get a volume and a warning event. Pure.

#include <format>

#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kube {

inline constexpr const char* ignored_class_settings_reason = "ClassSettingsIgnored";

/// The event's message, or empty if nothing is ignored. `ignored` names the settings that only the
/// calling provisioner ignores. Values are left out, because they may be passwords.
inline std::string ignored_class_settings(const json::Value& storage_class,
                                          std::vector<std::string> ignored = {}) {
  if (const json::Object* parameters = json::get_object(storage_class, "parameters")) {
    for (const auto& parameter : *parameters)
      ignored.push_back(std::format("parameters.{}", std::string_view(parameter.key())));
  }
  for (const json::Value& option : json::items_of(storage_class, "mountOptions")) {
    const std::string_view text = json::as_string(option);
    ignored.push_back(std::format("mountOptions[{}]", text.substr(0, text.find('='))));
  }
  if (ignored.empty()) return {};
  return std::format("These settings of the StorageClass {} have no effect on the volume: {}",
                     name_of(storage_class), join(ignored, ", "));
}

}  // namespace tripod::kube
