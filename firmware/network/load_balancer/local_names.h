#pragma once
// This node's part in serving the local hosts of Ingresses (firmware/kube/ingress/local_hosts.h).
// It reads the published table, and announces the names in .local whose address it holds. The node
// needs no setting for that. It watches nothing until the cluster has a load balancer address.
//
// Loop thread only. Outlives the scope that run() runs in; what it is given outlives it.

#include <functional>
#include <set>

#include "firmware/kube/client/event_recorder.h"
#include "firmware/kube/client/informer.h"
#include "firmware/kube/ingress/local_hosts.h"
#include "platform/os/board.h"
#include "platform/os/multicast_names.h"

namespace tripod::network {

class LocalNames {
 public:
  struct Dependencies {
    kube::Client& client;
    kube::EventRecorder& events;
    kube::Store& services;
    os::MulticastNames* multicast;  // null: the machine has no multicast DNS
    /// Called when held_addresses() or config_map() has changed.
    std::function<void()> on_addresses;
  };

  LocalNames(Dependencies dependencies, os::World world);

  /// Until its scope is cancelled. It sends no goodbye then, because another node takes over.
  Task<void> run();
  /// This node has taken a load balancer address, or has given it up.
  void set_held(const std::string& ip, bool is_held);

  /// What table() was made of, or null. restore() takes it from an earlier process, before run().
  const json::Value& config_map() const { return config_map_; }
  void restore(json::Value config_map);

  /// The reference stays valid, and shows later changes.
  const kube::LocalHostTable& table() const { return table_; }
  /// The addresses of local hosts that this node holds.
  const std::vector<std::string>& held_addresses() const { return held_addresses_; }

 private:
  void update_addresses();
  void announce();
  void report(const Result<>& published, const os::MulticastNames::Entries& entries);

  Dependencies dependencies_;
  os::World world_;
  Logger logger_;
  json::Value config_map_;
  kube::LocalHostTable table_;
  std::set<std::string> held_;  // also those without a host
  std::vector<std::string> held_addresses_;
  std::set<std::string> reported_;  // the events whose cause lasts, by uid and message
  async::Signal has_load_balancer_;
  async::Signal changed_;
};

}  // namespace tripod::network
