#pragma once
// The load balancer of this board, its health probes, its backends as API servers come and go, and
// its part in keeping the address that all boards share. Loop thread only; stop() before it dies.

#include <functional>
#include <memory>

#include "firmware/balancer/balancer.h"
#include "firmware/etcd/member.h"
#include "firmware/kube/client/client.h"
#include "firmware/node/balancing/etcd_record.h"
#include "firmware/node/balancing/lifetime_support.h"
#include "firmware/node/config/config.h"
#include "firmware/node/probes.h"
#include "platform/os/addresses.h"
#include "platform/quota/rates.h"

namespace tripod::node {

class Balancing {
 public:
  /// `ledger` and `rates` are those of the API server here, which other boards' balancers call.
  Balancing(const Config& config, Credentials::Context context, os::World world, os::Relay& relay,
            metrics::Registry& metrics, quota::Ledger& ledger, quota::Rates& rates);

  /// Balances, if this board has the role. `api` is null on a board without an API server.
  Result<> start(kube::Client* api, std::function<bool()> is_api_ready);

  struct Sharing {
    etcd::Client& store;
    etcd::Member* member;  // of the store, on this board, or null
    os::Addresses& addresses;
    std::function<bool()> is_well;  // this board can serve
    /// These are the addresses from now on, as in [balancer] virtual-ip: certificates have to name
    /// them.
    std::function<void(std::vector<std::string>)> use;
  };
  /// Takes part in keeping the address that all boards share: [balancer] virtual-ip, or what was
  /// set for the whole cluster since. With one, boards without the role balance, too.
  void share_address(Sharing sharing);
  /// First of all, when the board stops: another one gets the shared address.
  Task<void> hand_over();
  Task<void> stop();

  bool holds_shared_address() const;
  /// Empty unless this board balances, and finds all backends down.
  std::string why_no_backend() const;

 private:
  struct HolderProbe {
    os::Address server;
    std::optional<Result<>> answer = std::nullopt;
    MonotonicTime ended_at = {};
    async::Signal ended = {};
  };

  Result<> begin();
  Task<void> follow_servers(kube::Client* api);
  Task<void> follow_address(Sharing sharing);
  void keep(const Sharing& sharing, std::vector<std::string> addresses);
  Task<void> give_up();
  Task<Result<>> ask(os::Address server);
  Task<void> probe_holder(std::shared_ptr<HolderProbe> probe);
  Task<void> lead_elsewhere(etcd::Member* member);
  os::Address own_server() const;

  const Config& config_;
  os::World world_;
  metrics::Registry& metrics_;
  quota::Ledger& ledger_;
  quota::Rates& rates_;
  Probes probes_;
  balancer::Balancer balancer_;
  kube::Client* api_ = nullptr;
  std::function<bool()> is_api_ready_;
  bool begun_ = false;
  bool leads_elsewhere_ = false;
  std::optional<LifetimeSupport> lifetime_support_;  // with a raised election timeout
  std::shared_ptr<HolderProbe> holder_probe_;        // under way, or answered and not yet taken
  std::unique_ptr<EtcdRecord> record_;
  std::unique_ptr<balancer::Keeper> keeper_;
  Scope following_;
  Scope sharing_;
};

}  // namespace tripod::node
