#pragma once
// The server's part in the health checks: it reports what only it knows, and it serves the problems
// as the metric tripod_problem. Loop thread only.

#include "firmware/kube/client/client.h"
#include "firmware/node/health/app_monitor.h"
#include "firmware/protocol/server_report.h"
#include "platform/async/sync.h"
#include "platform/base/metrics.h"
#include "platform/os/board.h"

namespace tripod::node {

class ServerHealth {
 public:
  /// The state of the roles at one moment.
  struct Roles {
    bool is_ready = false;
    bool lists_nodes = false;
    bool holds_virtual_ip = false;
    std::string why_no_backend = {};  // empty if the balancer has one
  };

  ServerHealth(os::World world, metrics::Registry& metrics);

  /// Before run(). `transport` leads to this board's API server, and outlives this.
  void use_api(http::Transport& transport, const Config& config);
  /// Scans for objects without a key while somebody asks for reports, until it is cancelled.
  Task<void> run();
  /// The same for the applications.
  Task<void> scan_apps() { return apps_->run(); }
  Task<protocol::ServerReport> report(Roles roles);

  /// From now on the metric shows FactsMissing for `board` unless problems are set regularly.
  void expect_problems(const std::string& board);
  /// `problems` is from health::to_json().
  void set_problems(const json::Value& problems);

 private:
  void check_backends(const Roles& roles);

  os::World world_;
  metrics::Registry& metrics_;
  MonotonicTime started_at_;
  std::optional<kube::Client> nodes_api_;
  std::optional<kube::Client> scan_api_;
  std::optional<AppMonitor> apps_;
  async::Signal asked_;
  std::optional<protocol::UnreadableObjects> unreadable_;
  std::string scan_failure_;
  std::optional<MonotonicTime> backends_down_since_;
  std::optional<MonotonicTime> problems_set_at_;
};

}  // namespace tripod::node
