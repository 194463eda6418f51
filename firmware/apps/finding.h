#pragma once
// The causes of verdicts, and their wording. Pure.

#include "firmware/apps/report.h"

namespace tripod::apps {

enum class Cause : std::uint8_t {
  none,
  other_pods,
  replica_lost,
  unmanaged,
  failover,
  no_fencing,
  slow_failover,
  second_address,
  not_ready,
  host_network,
  dependency_down,
  foreign_controller,
  foreign_scheduler,
  external_volume,
  new_volume,
  volume_state,
  volume_room,
  shared_claim,
  registry,
  privileged,
  device_claim,
  rollout,
  order,
  tolerates_taints,
  service_selector,
  foreign_address,
  unknown_ingress,
  unlocated_data,
  no_virtual_ip,
  no_quorum,
  board_down,
  no_place,
  contested_room,
  preempted,
  no_controller,
  bound_to_node,
  not_evicted,
  needs_fencing,
  ordered_start,
  job_fails,
  device,
  host_files,
  image,
  absent_source,
  refused,
  quota,
  webhook,
  ingress,
  load_balancer,
  board_address,
  dependency,
  local_path,
  worker_data,
  host_data,
  pod_files,
  sole_copy,
};

struct Finding {
  /// With the verdict that this cause usually has.
  explicit Finding(Cause why = Cause::none, std::string what = {});
  Finding with_verdict(Verdict other) const;
  /// Becomes `other` if that is worse.
  void raise_to(const Finding& other);
  bool is_better_than(const Finding& other) const;
  /// `has_replication`: the cluster's topology allows replicated volumes.
  Failure describe(std::string board, bool has_replication = true) const;

  Cause cause;
  Verdict verdict;
  std::string subject;  // fills the gap in its sentences
  std::int64_t delay_s = 0;
  bool is_stranded = false;  // its pod moves, and leaves behind what it needs
};

}  // namespace tripod::apps
