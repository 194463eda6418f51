#pragma once
// The cluster after one board has gone, and what has become of each pod. Pure.

#include "firmware/apps/assess.h"
#include "firmware/apps/model/dependencies.h"
#include "firmware/apps/outage/rescheduling.h"
#include "firmware/health/survival.h"
#include "firmware/protocol/volume_report.h"

namespace tripod::apps {

/// What all scenarios of a snapshot share. The snapshot outlives it.
struct Model {
  explicit Model(const Snapshot& source);
  Model(const Model&) = delete;
  Model& operator=(const Model&) = delete;

  /// Null if no board has reported that replicated volume.
  const protocol::Volume* volume_of(const Mount& mount) const;
  /// The working boards with its current data.
  std::vector<std::string> copies_of(const Mount& mount) const;

  const Snapshot& snapshot;
  const std::vector<Workload> workloads;
  const Services services;
  const Dependencies dependencies;
  const protocol::Volumes volumes;
};

struct Scenario {
  const Model& model;
  std::string board;
  Outage outage;
  bool has_control_plane = false;
  NodeNames lost = {};  // with the nodes that are down already
  scheduler::Nodes nodes = {};
  std::set<const Pod*> terminating = {};  // evicted from a lost node, but never gone
  Prospects prospects = {};
  /// Of every pod: whether it, or else its successor, works.
  std::map<const Pod*, Finding> fates = {};

  /// Nothing ends it.
  bool keeps(const Pod& pod) const {
    return pod.state == Pod::State::bound && !lost.contains(pod.info->node_name) &&
           !prospects.contains(&pod);
  }
};

Scenario simulate(const Model& model, const std::string& board, Outage outage);

// startup.cpp
/// What a pod with these mounts suffers on that node.
Finding check_dependencies(const Scenario& scenario, const std::vector<Mount>& mounts,
                           const std::string& node);
/// The worst that may keep the pod's successor from working on one of those nodes.
Finding check_startup(const Scenario& scenario, const Pod& pod, const NodeNames& nodes);

// admission.cpp: these worsen the fates of pods whose successors cannot be made.
void apply_quotas(Scenario& scenario);
void apply_webhooks(Scenario& scenario);

// verdict.cpp
/// Whether the application's clients are served.
Finding check_serving(const Scenario& scenario, const Workload& workload);
/// Whether the Services that it is inferred to need answer. check_serving() leaves that out.
Finding check_needed_services(const Scenario& scenario, const Workload& workload);
/// Both, for the clients that take one route. A board's address does not move.
Finding check_route(const Scenario& scenario, const Workload& workload, const Route& route);
/// One for each of its volumes that only this board has.
std::vector<Finding> find_lost_data(const Scenario& scenario, const Workload& workload);

}  // namespace tripod::apps
