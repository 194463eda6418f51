#include "firmware/controllers/endpoints/zone_hints.h"

#include <cmath>

#include "firmware/kube/values/quantity.h"

namespace tripod::controllers {
namespace {

constexpr double overload_max = 0.2;  // of an endpoint, compared with an even spread

struct Zone {
  std::string_view name;
  double surplus = 0;  // endpoints that serve it, less those that it should have
  std::vector<json::Value*> own;
};

void hint(json::Value& endpoint, std::string_view zone) {
  json::set(endpoint, {"hints", "forZones"}, json::Array{json::Object{{"name", zone}}});
}

std::vector<json::Value*> ready_endpoints(std::vector<json::Value>& slices,
                                          std::string_view family) {
  std::vector<json::Value*> ready;
  for (json::Value& slice : slices) {
    if (json::get_string(slice, "addressType") != family) continue;
    for (json::Value& endpoint : json::ensure_array(slice, {"endpoints"})) {
      if (json::get_bool(endpoint, "conditions", "ready")) ready.push_back(&endpoint);
    }
  }
  return ready;
}

/// The richest zone lends an endpoint to the poorest, as long as that makes both more even.
void balance(std::vector<Zone>& zones) {
  while (true) {
    Zone& rich = *std::ranges::max_element(zones, {}, &Zone::surplus);
    Zone& poor = *std::ranges::min_element(zones, {}, &Zone::surplus);
    if (std::min(rich.surplus, -poor.surplus) < 0.5 || std::max(rich.surplus, -poor.surplus) < 1)
      return;
    CHECK(!rich.own.empty());
    hint(*rich.own.back(), poor.name);
    rich.own.pop_back();
    --rich.surplus;
    ++poor.surplus;
  }
}

}  // namespace

bool wants_zone_hints(const json::Value& service) {
  const json::Value* older =
      json::find(service, "metadata", "annotations", "service.kubernetes.io/topology-aware-hints");
  const std::string_view mode =
      older ? json::as_string(*older)
            : kube::annotation(service, "service.kubernetes.io/topology-mode");
  return mode == "Auto" || mode == "auto";
}

std::optional<NodeShare> share_of(const json::Value& node) {
  // A board runs pods beside its control plane.
  const bool is_board =
      json::get_string(node, "status", "nodeInfo", "kubeletVersion").contains("+tripod");
  for (std::string_view role :
       {"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"}) {
    if (!is_board && json::find(node, "metadata", "labels", role)) return std::nullopt;
  }
  if (kube::condition_status(node, "Ready") != "True") return std::nullopt;
  const auto cpu = kube::Quantity::parse(json::get_string(node, "status", "allocatable", "cpu"));
  return NodeShare{kube::label(node, zone_label), cpu ? cpu->milli_value() : 0};
}

ZoneShares zone_shares(const std::vector<kube::ObjectPtr>& nodes) {
  ZoneShares shares;
  double total = 0;
  for (const kube::ObjectPtr& node : nodes) {
    const auto share = share_of(*node);
    if (!share) continue;
    if (share->zone.empty() || share->cpu_milli <= 0) return {};
    shares[std::string(share->zone)] += static_cast<double>(share->cpu_milli);
    total += static_cast<double>(share->cpu_milli);
  }
  if (shares.size() < 2) return {};
  for (auto& [zone, share] : shares) share /= total;
  return shares;
}

Result<> add_zone_hints(std::vector<json::Value>& slices, std::string_view family,
                        const ZoneShares& shares) {
  if (shares.empty()) {
    return fail(ErrorCode::unavailable,
                "Insufficient Node information: allocatable CPU or zone not specified on one or "
                "more nodes");
  }
  const std::vector<json::Value*> ready = ready_endpoints(slices, family);
  const auto too_few = [&](std::string_view why) {
    return fail(ErrorCode::unavailable,
                std::format("{} ({} endpoints, {} zones)", why, ready.size(), shares.size()));
  };
  if (ready.size() < shares.size()) return too_few("Insufficient number of endpoints");
  const auto count = static_cast<double>(ready.size());
  std::vector<Zone> zones;
  double needed = 0;
  for (const auto& [name, share] : shares) {
    const double least = std::ceil(share * count * (1 / (1 + overload_max)));
    needed += least;
    zones.push_back({.name = name, .surplus = -std::max(share * count, least), .own = {}});
  }
  if (needed > count) {
    return too_few(
        "Unable to allocate minimum required endpoints to each zone without exceeding overload "
        "threshold");
  }
  for (const json::Value* endpoint : ready) {
    if (json::get_string(*endpoint, "zone").empty())
      return fail(ErrorCode::unavailable, "One or more endpoints do not have a zone specified");
  }
  for (json::Value* endpoint : ready) {
    const std::string name(json::get_string(*endpoint, "zone"));
    hint(*endpoint, name);
    const auto zone = std::ranges::find(zones, name, &Zone::name);
    if (zone == zones.end()) continue;  // no node there counts
    zone->own.push_back(endpoint);
    ++zone->surplus;
  }
  balance(zones);
  return {};
}

}  // namespace tripod::controllers
