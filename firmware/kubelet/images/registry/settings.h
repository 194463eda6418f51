#pragma once
// Section [registries] of tripod.ini, as it is written.

#include <string>
#include <vector>

namespace tripod::kubelet {

struct RegistrySettings {
  std::vector<std::string> mirrors;     // "REGISTRY=URL"; "*" stands for all registries
  std::vector<std::string> plain_http;  // "192.168.1.5:5000"
  std::string ca_file;                  // trusted beside the system's authorities
  std::string auth_file;                // credentials of the node, as in Docker's config.json
  std::string proxy;
  std::vector<std::string> no_proxy;  // domains, addresses and CIDRs
  bool peers = true;                  // images come from other boards, and go to them
};

}  // namespace tripod::kubelet
