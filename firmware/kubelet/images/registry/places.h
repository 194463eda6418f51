#pragma once
// Where a registry is asked for a repository. Pure.

#include <string>
#include <vector>

#include "firmware/kubelet/images/reference.h"
#include "firmware/kubelet/images/registry/repository.h"

namespace tripod::kubelet {

/// Where else than at https:// and its own name a registry is asked first.
struct RegistryPlace {
  std::string registry;           // "docker.io", "192.168.1.5:5000", or "*" for all
  std::vector<std::string> urls;  // in this order: "http://192.168.1.5:5000"
  bool gets_credentials = true;   // those for the registry
};

/// In the order in which they are asked; the registry itself is the last, if it is not among them.
/// One on this machine is asked without TLS, as everywhere.
Result<std::vector<Repository::Place>> places_of(const Reference& reference,
                                                 const std::vector<RegistryPlace>& registries);

}  // namespace tripod::kubelet
