// The settings that stand for components of the old cluster, as far as the new one lacks them.

#include <algorithm>
#include <format>

#include "firmware/kube/dns/corefile.h"
#include "firmware/migration/import/plan/plan.h"
#include "platform/base/text.h"

namespace tripod::operations::importing {
namespace {

constexpr std::string_view pool_setting = "services.load-balancer-pool";

bool has_pool_entry(const controllers::AddressPool& pool, std::string_view entry) {
  const auto wanted = controllers::AddressPool::parse({std::string(entry)});
  if (!wanted) return pool.has_family(4);  // a placeholder for any addresses
  // A range of IPv6 is too large to walk.
  return !wanted->has_family(6) &&
         !wanted->first_free(4, [&](const kube::Cidr& ip) { return pool.contains(ip); });
}

/// A list keeps the items that it has. Empty if nothing is missing.
std::string completed_value(std::string_view name, std::string_view wanted, const Target& target) {
  const auto found = target.settings.find(name);
  const std::string present = found != target.settings.end() ? found->second : "";
  if (name != pool_setting && name != kube::dns_hosts_setting &&
      name != kube::dns_forward_zones_setting)
    return std::string(present == wanted ? "" : wanted);
  std::vector<std::string_view> items;
  for (const std::string_view item : split(present, ',')) {
    if (!trim(item).empty()) items.push_back(trim(item));
  }
  const std::size_t count = items.size();
  for (const std::string_view item : split(wanted, ',')) {
    if (!std::ranges::contains(items, trim(item)) &&
        (name != pool_setting || !has_pool_entry(target.destination.addresses.pool, trim(item))))
      items.push_back(trim(item));
  }
  return items.size() == count ? "" : join(items, ",");
}

}  // namespace

std::string settings_command(std::span<const migration::SetupArgument> wanted,
                             const Target& target) {
  std::string arguments;
  for (const migration::SetupArgument& each : wanted) {
    const std::string_view name = each.name == "--load-balancer-pool" ? pool_setting : each.name;
    // The ranges of Services and pods can be chosen only at the set-up.
    if (name.starts_with("--") || name.ends_with("cidr")) continue;
    if (const std::string value = completed_value(name, each.value, target); !value.empty())
      arguments += std::format(" '{}={}'", name, join(split(value, '\''), "'\\''"));
  }
  if (arguments.contains("FIRST-LAST"))
    arguments +=
        "  # FIRST-LAST: free addresses of the boards' network that DHCP does not give out";
  return arguments.empty() ? "" : "tripod config set" + arguments;
}

}  // namespace tripod::operations::importing
