#pragma once
// spec.healthCheckNodePort: a load balancer outside asks there whether this node has endpoints of a
// Service. The answer is kube-proxy's: 200 or 503, and their number. Loop thread only.

#include <map>

#include "platform/async/sync.h"
#include "platform/os/board.h"

namespace tripod::network {

class HealthChecks {
 public:
  HealthChecks(os::World world, std::vector<std::string> node_ips, Logger log);
  ~HealthChecks();

  /// `service`: "namespace/name". Port 0: it has none any more.
  void set(const std::string& service, std::uint16_t port, std::size_t local_endpoints);
  /// Until its scope is cancelled.
  Task<void> run();

 private:
  struct Wanted {
    std::uint16_t port = 0;
    std::size_t local_endpoints = 0;
  };
  class Port;

  /// False: some port could not be opened.
  Task<bool> open_and_close();

  os::World world_;
  std::vector<std::string> node_ips_;
  Logger log_;
  std::map<std::string, Wanted> wanted_;
  std::map<std::string, std::unique_ptr<Port>> open_;  // by Service, too
  async::Signal changed_;
};

}  // namespace tripod::network
