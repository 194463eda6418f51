#pragma once
// ConfigMaps and Secrets that a pod's containers and volumes are made of. Pure.

#include <map>
#include <string>

#include "firmware/kube/client/objects.h"

namespace tripod::kubelet {

/// The name of a `trust_bundle` is the query of volumes/trust_bundles.h.
enum class Holder : std::uint8_t { config_map, secret, trust_bundle };

/// Those that were read; null: there is none of that name.
using Objects = std::map<std::pair<Holder, std::string>, kube::ObjectPtr>;

/// Which ones a container's variables speak of: as keys, without objects.
void add_references(const json::Value& container, Objects& wanted);

/// "ConfigMap", "Secret".
std::string_view kind_name(Holder holder);

/// The value under that key; Secrets are decoded, and so is a ConfigMap's binaryData.
std::optional<std::string> value_in(const json::Value& object, Holder holder, std::string_view key);
/// All keys, sorted.
std::map<std::string, std::string> values_in(const json::Value& object, Holder holder);

}  // namespace tripod::kubelet
