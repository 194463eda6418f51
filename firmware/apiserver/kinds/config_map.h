#pragma once
// Warnings about ConfigMaps that configure a component which tripod replaces. Pure.

#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::apiserver::kinds {

/// For kube-system/coredns-custom: the settings that do the same, and what they cannot do.
void warn_of_config_map(const json::Value& config_map, const json::Value* old,
                        std::vector<std::string>& warnings);

}  // namespace tripod::apiserver::kinds
