#pragma once
// Gives Services of type LoadBalancer their addresses from the pool, one of each of their families,
// and keeps a Lease for each address (firmware/kube/address_leases.h). A Service's status is the
// only record of what it has, so addresses stay over restarts. Pure but for the controller.

#include "firmware/controllers/addresses/address_pool.h"
#include "firmware/controllers/shell/controller.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

/// Who else has an address, for people: "Service default/web". Empty: nobody, or only Services
/// that share it with this one.
using AddressUser = std::function<std::string(const kube::Cidr&)>;

/// The Service keeps what it has, unless that has left the pool, somebody else uses it, or
/// spec.loadBalancerIP or an annotation asks for another address. If it needs any address, it first
/// tries `shared`, those of the Services with its sharing key.
Decision assign_addresses(const json::Value& service, const AddressPool& pool,
                          const AddressUser& user_of, std::span<const kube::Cidr> shared = {});

class LoadBalancerController final : public Controller {
 public:
  LoadBalancerController(Hub& hub, AddressPool pool);
  int workers() const override { return 1; }  // two Services must not get the same address

 private:
  /// Keys are those of Services, and the names of Leases.
  Decision reconcile(const std::string& key, WallTime now) override;
  Decision keep_lease(const std::string& name) const;
  void on_service(const kube::Change& change);
  std::string user_of(const kube::Cidr& ip, const json::Value& asker) const;
  bool is_ours(std::string_view ip) const;

  AddressPool pool_;
  kube::Store& services_;
  kube::Store& nodes_;
  kube::Store& leases_;
};

/// Runs in its place when there is no pool, and tells Services that stay pending why.
class MissingPoolController final : public Controller {
 public:
  /// Another load balancer has so long to give a new Service its address.
  static constexpr std::chrono::seconds delay{5};

  explicit MissingPoolController(Hub& hub);
  int workers() const override { return 1; }

 private:
  Decision reconcile(const std::string& key, WallTime now) override;

  kube::Store& services_;
};

}  // namespace tripod::controllers
