#pragma once
// The settings of one component as a process of its own: its flags, with upstream's defaults where
// those differ from a board's. Pure.

#include "firmware/node/components/flags.h"

namespace tripod::node {

struct ComponentConfig {
  Config config;
  /// Of the API server, or of the health checks of an elected component. Port 0: it has none.
  os::Address listen = {};
  // The following are for the elected components; each may be empty.
  TlsFiles serving_files = {};
  TlsFiles signing_files = {};
  std::string root_ca_file = {};
  std::string master = {};  // replaces the server of the kubeconfig
  std::vector<std::string> warnings = {};
};

struct HostFacts {
  std::string name;
  std::string address;  // of the default route; it may be empty
};

Result<ComponentConfig> configure_component(Component component, ComponentFlags flags,
                                            const HostFacts& host);

}  // namespace tripod::node
