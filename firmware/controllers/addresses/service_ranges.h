#pragma once
// ServiceCIDRs, and the IPAddresses that say which service has which address: upstream's
// service-cidrs-controller and its repair of cluster IPs. Pure but for the controller.

#include "firmware/controllers/shell/controller.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

using kube::resources::service_cidrs;
inline constexpr kube::Resource ip_addresses{"networking.k8s.io", "v1", "ipaddresses", "IPAddress",
                                             false};

/// What the ServiceCIDR is due: its finalizer, its condition, or its end.
Decision keep_range(const json::Value& range, const std::vector<kube::ObjectPtr>& ranges,
                    const std::vector<kube::ObjectPtr>& addresses, WallTime now);

/// Brings the record of one address in line with the services that have it. `address` may be null.
Decision repair_address(std::string_view ip, const json::Value* address,
                        const std::vector<json::Value>& services, WallTime now);

class ServiceRangeController final : public Controller {
 public:
  explicit ServiceRangeController(Hub& hub);
  int workers() const override { return 1; }

 private:
  Decision reconcile(const std::string& key, WallTime now) override;
  /// Keys are "range/NAME", and addresses.
  Task<kube::ApiResult<>> sync(std::string key) override;
  Task<kube::ApiResult<>> sync_address(std::string ip);
  bool is_settled(const std::string& ip) const;
  void queue_ranges();
  void warn_out_of_range(const std::string& ip);

  kube::Store& ranges_;
  kube::Store& addresses_;
  kube::Store& services_;
};

}  // namespace tripod::controllers
