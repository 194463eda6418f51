#pragma once
// Endpoints and EndpointSlices: which pods stand behind a Service with a selector. Both are pure
// functions of the service and its pods; one controller keeps both.

#include "firmware/controllers/endpoints/zone_hints.h"
#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

/// The zone of a node, or empty.
using ZoneOf = std::function<std::string(std::string_view node)>;

/// Limits what the slices of one Service repeat. Each slice has its own copy of the ports, labels
/// and annotations, and users choose both their size and the number of slices.
class SliceBudget {
 public:
  static constexpr std::size_t bytes_max = std::size_t{8} << 20U;  // parsed

  /// Charges `slice`. False if it has to be left out.
  bool admit(const json::Value& slice);
  /// Adds a warning about `source` if a slice was left out.
  void report(const kube::Resource& resource, const json::Value& source, Decision& decision) const;

 private:
  std::size_t bytes_ = 0;
  bool is_exceeded_ = false;
};

/// status-free Endpoints object as it should be; `pods` are those the selector matches.
json::Value make_endpoints(const json::Value& service, const std::vector<kube::ObjectPtr>& pods);
/// The slices as they should be, named by service and place in the list. What the service says of
/// trafficDistribution becomes hints to proxies.
std::vector<json::Value> make_endpoint_slices(const json::Value& service,
                                              const std::vector<kube::ObjectPtr>& pods,
                                              const ZoneOf& zone_of, std::size_t endpoints_max,
                                              SliceBudget* budget = nullptr);

/// Writes `current` with its labels and these fields as `wanted` has them, or makes it; nothing if
/// they are the same.
void write_difference(const kube::Resource& resource, const kube::ObjectPtr& current,
                      json::Value wanted, std::initializer_list<std::string_view> fields,
                      Decision& decision);

struct ServiceView {
  std::string key;
  kube::ObjectPtr service;    // null: gone
  kube::ObjectPtr endpoints;  // what is there, or null
  std::vector<kube::ObjectPtr> slices;
  std::vector<kube::ObjectPtr> pods;
  ZoneOf zone_of;
  ZoneShares zones;  // if the service wants zone hints
};
Decision reconcile_endpoints(const ServiceView& view, std::size_t endpoints_max);

class EndpointsController final : public Controller {
 public:
  EndpointsController(Hub& hub, int endpoints_max);

 private:
  Decision reconcile(const std::string& key, WallTime now) override;
  void on_pod(const kube::Change& change);
  void on_node(const kube::Change& change);

  std::size_t endpoints_max_;
  std::map<std::string, kube::LabelSelector, std::less<>> selectors_;  // by service
  std::optional<ZoneShares> zones_;                                    // until a node changes
  kube::Store& services_;
  kube::Store& endpoints_;
  kube::Store& slices_;
  kube::Store& pods_;
  kube::Store& nodes_;
};

}  // namespace tripod::controllers
