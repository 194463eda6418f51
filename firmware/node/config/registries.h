#pragma once
// Reads the values of section [registries]. Pure. Errors say what was expected.

#include "firmware/kubelet/images/registry/places.h"

namespace tripod::node {

/// `mirrors`. Those for all registries come last.
Result<std::vector<kubelet::RegistryPlace>> parse_mirrors(const std::vector<std::string>& entries);

/// `plain-http`
Result<std::vector<kubelet::RegistryPlace>> parse_plain_http(const std::vector<std::string>& names);

/// Whether `no-proxy` names the host, by a domain, an address or a CIDR. Loopback always counts.
bool bypasses_proxy(const std::vector<std::string>& no_proxy, const https::Url& url);

}  // namespace tripod::node
