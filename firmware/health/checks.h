#pragma once
// The table of health checks. docs/reference/problems.md has a section for each. Pure.

#include <cstdint>
#include <span>
#include <string_view>

namespace tripod::health {

enum class CheckId : std::uint8_t {
  // The cluster
  no_quorum,
  two_members,
  only_witness_left,
  etcd_endpoint_down,
  etcd_servers_outdated,
  builds_differ,
  build_old,
  update_available,
  channel_unusable,
  settings_differ,
  data_damaged,
  database_full,
  database_nearly_full,
  address_without_holder,
  pool_outside_network,
  node_not_ready,
  node_cordoned,
  authority_ends,
  rotation_unfinished,
  local_ca_missing,
  console_passwords_differ,
  // The observer and the alerts
  facts_missing,
  alerts_undelivered,
  heartbeat_undelivered,
  kubeconfig_ends,
  kubeconfig_server_down,
  // A board's server
  board_gone,
  worker_stranded,
  settings_invalid,
  board_cannot_start,
  board_removed,
  server_down,
  server_restarted,
  address_unreachable,
  change_unfinished,
  recovery_unfinished,
  keys_missing,
  // A board's machine
  disk_nearly_full,
  disk_not_flushed,
  data_without_claim,
  certificate_ends,
  hardware_problem,
  clock_off,
  update_undone,
  transmitter_stalled,
  damage_open,
  damage_healed,
  damage_repeated,
  settings_not_applied,
  console_down,
  // Applications
  app_down,
  app_degraded,
  job_failing,
  circular_dependency,
  // Backups
  no_backup,
  backup_old,
  backup_failed,
  backup_incomplete,
  backup_skips_claims,
  backup_warning,
  // Claims
  claim_folder_missing,
  claim_folder_foreign,
  claim_emptied,
  claim_not_consistent,
  claim_annotation_invalid,
  claim_not_replicated,
  // Replicated volumes
  volume_degraded,
  volume_unavailable,
  volume_lost,
  volume_damaged,
  volume_recovering,
  volume_warning,
  // The faults of firmware/protocol/faults.h
  audit_events_lost,
  balancer_without_backends,
  ca_unusable,
  certificates_not_loaded,
  common_name_accepted,
  console_certificate_not_renewed,
  local_certificates_fail,
  different_histories,
  etcd_upkeep_fails,
  file_system_errors,
  garbage_not_collected,
  images_not_prefetched,
  ingress_not_serving,
  issuer_unusable,
  local_name_conflict,
  local_name_not_served,
  monitor_not_running,
  mount_not_answering,
  no_time_server,
  no_watchdog,
  object_quarantined,
  objects_undecodable,
  plugin_not_registered,
  pod_network_fails,
  pods_cannot_run,
  static_pod_invalid,
  webhook_skipped,
};

enum class Severity : std::uint8_t { notice, warning, error };

/// The facts without which nobody can say that a problem is over.
enum class Needs : std::uint8_t {
  nothing,
  board,        // the status of the board that it is about
  ready_board,  // the same, with a server that is ready
  all_boards,
  channel,  // a board has asked the update channel, or has none
  leader,
  nodes,
  volumes,
  claims,  // with the folders of the board that it is about
  apps,
  settled_app,  // it works, or its trouble is neither new nor explained by a board
};

/// How long a problem lasts before its alert fires, as a multiple of [alerts] patience. The names
/// hold for the default of three minutes.
enum class Delay : std::uint16_t { none = 0, normal = 1, slow = 5, hour = 20, day = 480 };

struct Check {
  CheckId id;
  std::string_view name;  // of the alert, and the problem's id in JSON and metrics
  Severity severity;      // a problem may turn from a warning into an error
  Needs needs;
  Delay delay;
  /// A whole sentence about the cluster, or what follows the name of its subject.
  std::string_view summary;
};

std::span<const Check> checks();
const Check& check_of(CheckId id);
/// Null for the name of another release's check.
const Check* find_check(std::string_view name);

}  // namespace tripod::health
