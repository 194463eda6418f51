#include "firmware/controllers/nodes/zones.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"

namespace tripod::controllers {

std::string zone_of(const json::Value& node) {
  const auto place = [&node](std::string_view level) {
    const std::string_view said =
        kube::label(node, std::format("topology.kubernetes.io/{}", level));
    if (!said.empty()) return said;
    return kube::label(node, std::format("failure-domain.beta.kubernetes.io/{}", level));
  };
  return std::format("{}/{}", place("region"), place("zone"));
}

void ZoneCensus::add(const json::Value& node, bool is_ready) {
  if (json::find(node, "metadata", "labels", "node.kubernetes.io/exclude-disruption")) return;
  Counts& zone = zones_[zone_of(node)];
  ++zone.all;
  if (!is_ready) ++zone.failed;
}

bool ZoneCensus::all_failed() const {
  return !zones_.empty() && std::ranges::all_of(zones_, [](const auto& zone) {
    return zone.second.failed == zone.second.all;
  });
}

double ZoneCensus::eviction_rate(const std::string& zone, const EvictionRates& rates) const {
  if (all_failed()) return 0;
  const auto found = zones_.find(zone);
  if (found == zones_.end()) return rates.normal;
  const auto [all, failed] = found->second;
  // A zone that is gone as a whole is emptied into the others.
  if (failed == all || failed <= 2 || failed < rates.unhealthy_threshold * all) return rates.normal;
  return all > rates.large_zone_size ? rates.secondary : 0;
}

}  // namespace tripod::controllers
