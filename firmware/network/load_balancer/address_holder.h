#pragma once
// This node's part in holding the addresses of LoadBalancer Services: it looks at their Leases,
// moves as a balancer::Contest for each says, and puts what it holds onto its interface. While it
// cannot read the Leases, a ProvisionalHold decides. Without such Services it has no timer and no
// socket.
//
// Loop thread only. Outlives the scope that run() runs in; what it is given outlives it.

#include <map>
#include <memory>

#include "firmware/balancer/address/contest.h"
#include "firmware/kube/client/informer.h"
#include "firmware/network/load_balancer/provisional_hold.h"
#include "firmware/network/load_balancer/roll_call.h"
#include "platform/os/addresses.h"
#include "platform/os/board.h"

namespace tripod::network {

class AddressHolder {
 public:
  struct Options {
    std::string node_name;
    os::Address server;  // where it answers the roll call
  };
  /// The stores of Services and slices must be empty: they get indexes.
  struct Cluster {
    kube::Client& client;
    kube::Store& services;
    kube::Store& slices;
    kube::Store& nodes;
    std::function<bool()> has_synced;  // these three have
  };

  AddressHolder(Options options, Cluster cluster, os::World world, os::Addresses& addresses,
                os::Datagrams& datagrams, metrics::Registry& metrics);

  /// Until its scope is cancelled. Then the addresses leave the interface, and others claim them.
  Task<void> run();
  /// Before run(), if the stores have what an earlier process knew. This node may then take the
  /// addresses of its pods although the API never answers.
  void resume();
  /// Whether the Node is known, and its labels let it hold addresses.
  bool may_hold() const;
  /// `observer` is called when this node has taken an address, or has given it up.
  using Observer = std::function<void(const std::string& ip, bool is_held)>;
  void observe(Observer observer) { observer_ = std::move(observer); }

 private:
  struct Provisional {
    std::unique_ptr<os::AddressProbe> probe;
    ProvisionalHold hold = {};
  };
  /// One address.
  struct Place {
    json::Value lease;  // as last seen; null after resume()
    balancer::Contest contest;
    MonotonicTime changed_at = {};  // when this version of the Lease was first seen
    std::string ip = {};            // empty while no Service has it
    std::string address = {};       // with the length of its network; empty: not in ours
    MonotonicTime complete_at = {};
    bool is_eligible = false;
    bool runs_pods = false;
    std::optional<Provisional> provisional = {};
    std::optional<MonotonicTime> held_until = {};
    int announcements = 0;  // still to be made
    std::string trouble = {};
  };

  Task<void> take_turns();
  Task<bool> look();
  void see(Place& place, json::Value lease, MonotonicTime began);
  void check_eligibility(const std::string& name, Place& place);
  bool runs_pods_of(const json::Value& service, std::string_view ip) const;
  balancer::Contest new_contest();
  Task<void> move(Place* place, bool* succeeded);
  void hold_or_release(Place& place);
  void hold_provisionally(Place& place);
  Result<> hold(Place& place);
  void announce_if_due(Place& place);
  void release(Place& place);
  void say_trouble(Place& place, std::string trouble);
  Task<void> call_the_roll();
  void open_roll_call();
  void announce_if_claimed(Place& place);

  Options options_;
  Cluster cluster_;
  os::World world_;
  os::Addresses& addresses_;
  os::Datagrams& datagrams_;
  Logger logger_;
  metrics::Gauge& held_;
  kube::Informer leases_;  // tells when to look; what it has may be stale
  std::map<std::string, Place, std::less<>> places_;  // by the Lease's name
  std::unique_ptr<RollCall> roll_call_;
  bool roll_call_failed_ = false;
  MonotonicTime looked_at_;  // with success
  bool is_blind_ = true;     // the last look has failed
  bool cluster_changed_ = true;
  Observer observer_;
  async::Signal changed_;
  async::Signal has_places_;
};

}  // namespace tripod::network
