#pragma once
// The values of [network] dns-forward-zones and dns-hosts. Pure.
//
// Names are in lower case and without the last dot. The root is "".

#include <map>
#include <span>
#include <string>
#include <vector>

#include "firmware/kube/values/cidr.h"
#include "platform/base/result.h"
#include "platform/os/network.h"

namespace tripod::kube {

/// Whether `name` is `zone` or below it.
bool is_in_zone(std::string_view name, std::string_view zone);
/// One zone for a name. For a CIDR, the reverse zones that cover exactly that range.
Result<std::vector<std::string>> parse_zones(std::string_view text);

struct ForwardZones {
  static constexpr std::size_t servers_max = 3;  // of one zone, as in resolv.conf

  /// Each item is ZONE=IP[:PORT]. An error quotes the item.
  static Result<ForwardZones> parse(std::span<const std::string> items,
                                    std::string_view cluster_domain);
  /// Changes nothing if it fails.
  Result<> add(std::string_view item, std::string_view cluster_domain);
  /// The servers of the longest zone that contains `name`, or null.
  std::vector<os::Address>* find(std::string_view name);

  std::map<std::string, std::vector<os::Address>, std::less<>> servers = {};  // by zone
};

/// It has either addresses or an alias.
struct FixedHost {
  std::vector<Cidr> addresses = {};
  std::string alias = {};
};

struct FixedHosts {
  /// Each item is NAME=IP or NAME=NAME. An error quotes the item.
  static Result<FixedHosts> parse(std::span<const std::string> items,
                                  std::string_view cluster_domain);
  /// Changes nothing if it fails. It does not look for loops of aliases.
  Result<> add(std::string_view item, std::string_view cluster_domain);
  /// The host of that name, else the longest wildcard above it, else null.
  const FixedHost* find(std::string_view name) const;
  /// Whether the aliases that begin at `name` end within `aliases_max` steps.
  bool resolves(std::string_view name) const;

  static constexpr int aliases_max = 8;
  std::map<std::string, FixedHost, std::less<>> hosts = {};  // by name, or by "*.name"
  /// The first name of each address, by its reverse name. Wildcards have none.
  std::map<std::string, std::string, std::less<>> pointers = {};
};

}  // namespace tripod::kube
