#pragma once
// What several parts of the network read from EndpointSlices. Pure.

#include <string>
#include <vector>

#include "firmware/kube/client/objects.h"

namespace tripod::network {

/// "default/web"
inline std::string service_key_of(const json::Value& slice) {
  return kube::make_key(kube::namespace_of(slice),
                        kube::label(slice, "kubernetes.io/service-name"));
}

/// The index of the store of slices by that key.
inline constexpr std::string_view by_service = "service";
inline void index_by_service(const json::Value& slice, std::vector<std::string>& out) {
  out.push_back(service_key_of(slice));
}

/// An endpoint that does not say counts as ready.
inline bool is_ready(const json::Value& endpoint) {
  const json::Value* ready = json::find(endpoint, "conditions", "ready");
  return ready == nullptr || !ready->is_bool() || ready->get_bool();
}

}  // namespace tripod::network
