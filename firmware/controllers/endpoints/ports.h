#pragma once
// The ports at which a pod serves a Service. Pods that resolve the named target ports alike share
// one list of ports, so the work for each pod does not grow with the Service's ports. Pure.

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "platform/json/json.h"

namespace tripod::controllers {

/// Borrows from the Service and, in a Resolution, from the pod.
class TargetPorts {
 public:
  using Name = std::pair<std::string_view, std::string_view>;  // of a port, and its protocol
  /// The numbers that one pod has for the named target ports.
  using Resolution = std::map<Name, std::int64_t>;

  explicit TargetPorts(const json::Value& service);

  /// Looks in the containers, then in the sidecars (init containers with restartPolicy Always).
  Resolution resolve(const json::Value& pod) const;
  /// The ports of an EndpointSlice or a subset. A named port that the pods lack is left out.
  json::Array ports(const Resolution& resolution) const;

 private:
  const json::Value& service_;
  std::set<Name> names_;
};

}  // namespace tripod::controllers
