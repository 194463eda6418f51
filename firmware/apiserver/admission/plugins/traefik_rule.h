#pragma once
// The hosts that a rule of Traefik matches, such as "Host(`a.local`) && PathPrefix(`/b`)". Pure.

#include <string>
#include <string_view>
#include <vector>

namespace tripod::apiserver::admission {

struct TraefikRule {
  /// Of Host and HostSNI, unless they are negated. In lower case, and without a last dot.
  std::vector<std::string> hosts = {};
  /// It matches no other hosts. False also if the rule cannot be read.
  bool is_limited_to_hosts = false;
  /// It is one Path or PathPrefix, as an Ingress without a host makes it.
  bool is_plain_path = false;
};

TraefikRule parse_traefik_rule(std::string_view text);

}  // namespace tripod::apiserver::admission
