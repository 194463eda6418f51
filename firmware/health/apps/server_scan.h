#pragma once
// Finds out which of the servers that the boards need run in the cluster itself. Pure.

#include <map>
#include <set>

#include "firmware/kube/client/resource.h"
#include "firmware/kube/match/selector.h"
#include "firmware/protocol/app_report.h"

namespace tripod::health {

struct NeededServer {
  protocol::HostedServer::Use use = {};
  std::string host = {};
  std::int64_t port = 0;
  std::vector<std::string> addresses = {};  // of `host`, if it is a name that was looked up
};

class ServerScan {
 public:
  /// Services come first, then Ingresses, and then what WorkloadScan takes, with the id of its
  /// application.
  void add(const kube::Resource& resource, const json::Value& object, const std::string& app = {});
  /// For node ports: an address that the boards have beside those of their Nodes.
  void add_node_address(const std::string& address) { node_addresses_.insert(address); }

  /// Those that the images of pods name, with the port 0 if they name none.
  std::vector<NeededServer> registries() const;
  /// Those of `needed` that are in the cluster, and all name servers that are.
  std::vector<protocol::HostedServer> find(const std::vector<NeededServer>& needed) const;

 private:
  struct Owner {
    std::string app = {};
    bool is_accepted = false;
  };
  struct Service {
    kube::LabelSelector selector;
    std::vector<std::string> addresses = {};
    std::vector<std::int64_t> ports = {};
    std::vector<std::int64_t> node_ports = {};
    Owner owner = {};
  };
  struct IngressHost {
    std::string service;
    std::vector<std::string> addresses;
  };

  void add_service(const json::Value& object);
  void add_ingress(const json::Value& object);
  void add_app(const json::Value& object, const json::Value& pod, const std::string& app);
  void add_pod(const json::Value& pod, const std::string& app);
  std::optional<Owner> owner_at(const std::string& address, std::int64_t port) const;
  Owner owner_of(const std::string& app) const { return {app, accepted_.contains(app)}; }

  std::map<std::string, Service> services_;
  std::map<std::string, IngressHost> hosts_;
  std::map<std::pair<std::string, std::int64_t>, std::string> host_ports_;  // their applications
  std::set<std::string> node_addresses_;
  std::set<std::string> accepted_;
  std::set<std::string> registries_;
};

}  // namespace tripod::health
