#pragma once
// What the dashboard's page loads, for `tripod dashboard` and the web console. Loop thread only.

#include "firmware/operations/status/dashboard/cluster_poller.h"

namespace tripod::operations {

/// The content security policy, and the other headers that every answer to a browser has.
void add_page_headers(http::Headers& headers);

class DashboardData {
 public:
  /// `context` and `poller` outlive it.
  DashboardData(Context& context, ClusterPoller& poller, Cluster cluster)
      : context_(context), poller_(poller), cluster_(std::move(cluster)) {}

  /// `path`: /api/status, /api/pods, /api/events, /api/trends/BOARD or /api/logs/BOARD.
  Task<Result<json::Value>> load(std::string path);
  /// As of the last status. It changes while the caller is suspended.
  const Cluster& cluster() const { return cluster_; }

 private:
  Task<Result<json::Value>> fetch(std::string path);
  Task<Result<json::Value>> refresh();
  Task<Result<json::Value>> trends(std::string name);

  Context& context_;
  ClusterPoller& poller_;
  Cluster cluster_;
};

}  // namespace tripod::operations
