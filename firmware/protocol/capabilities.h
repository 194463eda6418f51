#pragma once
// What a board can do that boards of an earlier release cannot. A board lists them in its status.
// The names on the wire are released, and a reader ignores those that it does not know. Pure.

#include <array>
#include <cstdint>
#include <string_view>

namespace tripod::protocol {

enum class Capability : std::uint8_t {
  // Since release 0.3.0.
  command_lock,  // POST /v1/lock and /v1/rollback
  console,
  jobs,              // POST /v1/job
  promotion_checks,  // it says beforehand whether it would promote a copy of a volume
  selftest,
  workers,  // and witnesses
  // Since release 0.4.0.
  alert_tests,
  claim_folders,
  claim_holds,  // its scheduler places no pod of a claim that is held
  class_changes,
  console_updates,
  job_history,
  lease_settings,  // [board] fallback-ntp-servers, search-domains and mtu
  local_ca,
  probes,
  server_reports,  // Status::server
  trends,
  // Since release 0.5.0.
  data_position,      // GET /v1/position
  job_stop,           // DELETE /v1/job
  join_in_rotation,   // it joins by its own CA file while the cluster has two CAs
  external_topology,  // the roles etcd and apiserver
  claim_groups,       // its job saves the claims of a pod as of one moment
  kept_modes,         // kube::keep_modes_annotation
  pod_files,          // its kubelet serves kube::pod_files_path
  replaced_data,      // its job downloads, swaps and sets aside in separate steps
};
constexpr std::array<std::string_view, 25> names_of(Capability) {
  return {"commandLock",      "console",     "jobs",          "promotionChecks", "selftest",
          "workers",          "alertTests",  "claimFolders",  "claimHolds",      "classChanges",
          "consoleUpdates",   "jobHistory",  "leaseSettings", "localCA",         "probes",
          "serverReports",    "trends",      "dataPosition",  "jobStop",         "joinInRotation",
          "externalTopology", "claimGroups", "keptModes",     "podFiles",        "replacedData"};
}

}  // namespace tripod::protocol
