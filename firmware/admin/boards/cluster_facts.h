#pragma once
// Turns what the boards have answered into the facts of firmware/health, and into a status report.

#include "firmware/admin/boards/inventory.h"
#include "firmware/health/diagnose.h"
#include "firmware/health/inventory.h"

namespace tripod::operations {

health::ClusterFacts facts_of(const Cluster& cluster);
/// The same, as the context's user sees it. `server_error` is from probe_server().
health::ClusterFacts facts_of(const Context& context, const Cluster& cluster,
                              std::string server_error);
/// Why the kubeconfig's server does not answer, though a board is ready. Empty otherwise.
Task<std::string> probe_server(const Context* context, const Cluster* cluster);

struct StatusReport {
  health::Problems problems;
  json::Value json;  // for `tripod status -o json`, the dashboard and the console
  health::Inventory inventory;
};
StatusReport status_report(const Context& context, const Cluster& cluster,
                           std::string server_error);

}  // namespace tripod::operations
