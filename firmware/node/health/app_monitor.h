#pragma once
// Scans the applications when somebody asks for a report. A large cluster is scanned less often,
// and its report is older. Loop thread only.

#include "firmware/alerts/known_addresses.h"
#include "firmware/health/apps/server_scan.h"
#include "firmware/health/apps/workload_scan.h"
#include "firmware/kube/client/client.h"
#include "firmware/node/config/config.h"
#include "platform/async/sync.h"

namespace tripod::node {

/// The servers for alerts, backups and images that the settings name.
std::vector<health::NeededServer> needed_servers(const Config& config);

class AppMonitor {
 public:
  /// `transport` leads to this board's API server, and outlives this.
  AppMonitor(os::World world, const Config& config, http::Transport& transport);

  /// Until it is cancelled.
  Task<void> run();
  /// Waits a moment for a new scan. Without a recent one, it returns nothing or the failure.
  Task<Result<std::optional<protocol::AppReport>>> report();

 private:
  Task<Result<protocol::AppReport>> scan();
  Task<Result<>> list(kube::Resource resource, std::function<void(const json::Value&)> visit);
  Task<void> add_warning_event(protocol::TroubledApp* app);

  os::World world_;
  Duration patience_;
  std::vector<health::NeededServer> needed_;
  std::vector<std::string> virtual_ips_;
  kube::Client api_;
  json::Value unread_;
  alerts::KnownAddresses addresses_;
  async::Signal asked_;
  std::vector<async::Oneshot<void>> waiters_;
  health::TroubleHistory history_;
  std::optional<protocol::AppReport> last_;
  std::optional<Error> failure_;
  MonotonicTime scanned_at_{};
  MonotonicTime next_scan_at_{};
  std::int64_t objects_ = 0;
};

}  // namespace tripod::node
