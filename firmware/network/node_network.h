#pragma once
// The network of one node: addresses and wires of its pods, routes to other nodes, Services and
// NetworkPolicies. It watches the API, and keeps the kernel up to date. The kernel carries all
// packets, and goes on with that while this program does not run.
//
//   NodeNetwork network(api, node_api, world, machine, options, texts, metrics);
//   scope.spawn(network.run());   // until the scope is cancelled
//
// Loop thread only. What is given outlives it.

#include "firmware/kube/client/event_recorder.h"
#include "firmware/network/dns/server.h"
#include "firmware/network/load_balancer/address_holder.h"
#include "firmware/network/load_balancer/local_names.h"
#include "firmware/network/peers.h"
#include "firmware/network/pod_network.h"
#include "firmware/network/pods/addresses.h"
#include "firmware/network/pods/cni.h"
#include "firmware/network/policies/policy_sources.h"
#include "firmware/network/saved_view.h"
#include "firmware/network/services/health_checks.h"
#include "firmware/network/tables.h"

namespace tripod::network {

struct NetworkMachine {
  os::PodLinks& links;
  os::PacketFilter& filter;
  os::Lane& lane;  // of both
  os::Datagrams& datagrams;
  os::Addresses& addresses;
  os::MulticastNames* names = nullptr;
  os::DurableListeners* listeners = nullptr;  // for the pods' DNS
};

class NodeNetwork final : public PodNetwork {
 public:
  /// `node_api`: as the kubelet calls it, for what only nodes may write.
  NodeNetwork(http::Transport& api, http::Transport& node_api, os::World world,
              NetworkMachine machine, Options options, kube::SharedTexts texts,
              metrics::Registry& metrics);

  Task<void> run();

  Task<Result<std::vector<std::string>>> attach(kube::ObjectPtr pod,
                                                std::string namespace_file) override;
  Task<Result<>> detach(std::string uid, std::string namespace_file) override;
  void update(const kube::ObjectPtr& pod) override;
  void restore(kube::ObjectPtr pod, const std::vector<std::string>& ips) override;
  Task<Result<std::vector<std::string>>> name_servers() override;
  void resume() override { resumed_.notify(); }

  /// Policies may name the API by these addresses. Each may have a prefix length.
  void set_virtual_ips(std::vector<std::string> addresses);

  kube::Informer& nodes() { return nodes_; }
  const Peers& peers() const { return peers_; }

 private:
  /// What the kernel does not know yet.
  struct Pending {
    std::set<std::string> services;                           // keys
    std::map<std::string, std::vector<Frontend>> host_ports;  // by owner
    std::set<std::string> peers;                              // that have become silent or alive
    std::set<Bytes> new_addresses;
    bool routes = false;
    bool node_rules = false;
    bool policies = false;
    bool check = false;
    std::vector<async::Oneshot<void>> waiting;
  };

  void watch();
  void load_view();
  void on_node(const kube::Change& change);
  void on_peer(const std::string& node);
  void touch(bool Pending::* what);
  void touch_service(std::string key);
  void place(const json::Value& pod, const std::vector<kube::Cidr>& ips);
  /// Fails if they exceed the pod's allowance.
  Result<> check_host_ports(const json::Value& pod) const;
  Task<Result<>> wire(kube::ObjectPtr pod, std::string namespace_file);

  Task<void> keep_kernel();
  Task<Result<>> begin();
  Task<void> sweep_plugins();
  /// Until the kernel has all that is known now.
  Task<Result<>> settle();
  Task<Result<>> sync(Pending* work);
  Task<void> sync_routes();
  Task<void> add_services(Pending* work, Tables::Update* update);
  /// Within its allowance. Tells what is left out.
  ServiceFrontends fit_service(const std::string& key, const NodeView& view);
  void report_large_policies(const std::vector<kube::ObjectPtr>& policies);
  NodeRulesInput node_rules_input() const;
  std::vector<kube::Cidr> own_ranges() const;
  std::vector<kube::Cidr> service_ranges() const;
  /// Where this node answers DNS.
  std::vector<kube::Cidr> dns_addresses() const;
  std::uint16_t dns_listen_port() const;
  void sync_dns(const NodeRulesInput& node, Tables::Update& update);
  void sync_lan_dns(Tables::Update& update);
  /// Logs a failure when it begins, changes and ends.
  void report(std::string_view what, const Result<>& outcome, std::string& last);

  Options options_;
  std::vector<std::string> virtual_ips_;
  os::World world_;
  NetworkMachine machine_;
  Logger log_;
  kube::Client api_;
  kube::Informer nodes_;
  kube::Informer services_;
  kube::Informer slices_;
  kube::Informer service_ranges_;
  kube::Informer namespaces_;
  DnsServer dns_;
  kube::Client node_api_;
  kube::Client events_api_;  // its own, so that events never delay the leases of addresses
  kube::EventRecorder events_;
  AddressHolder address_holder_;
  LocalNames local_names_;
  SavedView view_;
  PolicySources policies_;
  Peers peers_;
  HealthChecks health_checks_;
  Cni cni_;
  Tables tables_;  // only the lane touches it
  metrics::Histogram& sync_seconds_;
  metrics::Counter& sync_failures_;
  metrics::Gauge& silent_nodes_;

  NodeRecords node_records_;
  PodAddresses addresses_;
  std::map<std::string, PolicyPodPtr> pods_;  // that are attached, by uid
  RuleBudget budget_;                         // of Services and host ports
  struct LimitedService {
    std::uint64_t allowance = 0;  // when its frontends were made
    std::string left_out;
  };
  std::map<std::string, LimitedService> limited_services_;  // by key
  std::set<std::string> large_policies_;                    // those reported: "uid/generation"
  std::vector<os::LocalNetwork> networks_;
  os::PodRouting routing_;
  bool may_set_ports_ = true;  // see filter::SetPort
  bool by_plugins_ = false;    // CNI has taken over
  bool is_synced_ = false;
  bool has_saved_view_ = false;  // the stores began with it
  Pending pending_;
  async::Signal resumed_;
  async::Signal changed_;
  std::string routes_failure_;
  std::string rules_failure_;
  std::string flows_failure_;
};

}  // namespace tripod::network
