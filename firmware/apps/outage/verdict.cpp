// From the fates of pods to those of applications.

#include "firmware/apps/outage/scenario.h"

namespace tripod::apps {
namespace {

constexpr std::string_view excluded_node_label =
    "node.kubernetes.io/exclude-from-external-load-balancers";

bool may_hold_addresses(const Scenario& scenario, const std::string& name) {
  const auto node = scenario.nodes.find(name);
  return node != scenario.nodes.end() && !scenario.lost.contains(name) &&
         !node->second.label(excluded_node_label);
}

/// Whether the pod, or its successor, is an endpoint that the Service's clients reach.
Finding check_endpoint(const Scenario& scenario, const Pod& pod, const Service& service,
                       bool is_from_outside) {
  Finding finding = scenario.fates.at(&pod);
  NodeNames nodes{pod.info->node_name};
  if (const auto found = scenario.prospects.find(&pod); found != scenario.prospects.end()) {
    nodes = found->second.nodes;
    if (pod.next && !service.selects(pod.next->info->labels))
      finding.raise_to(Finding(Cause::service_selector, service.key));
  }
  const auto may_hold = [&](const std::string& name) { return may_hold_addresses(scenario, name); };
  if (is_from_outside && !service.balancer_ips.empty() && service.is_local &&
      !std::ranges::all_of(nodes, may_hold))
    finding.raise_to(Finding(Cause::load_balancer, service.key));
  return finding;
}

Finding best_of(const std::vector<Finding>& findings) {
  return findings.empty() ? Finding(Cause::not_ready)
                          : std::ranges::min(findings, &Finding::is_better_than);
}

Finding check_endpoints(const Scenario& scenario, const Service& service, bool is_from_outside) {
  std::vector<Finding> endpoints;
  bool loses_endpoint = false;
  for (const Pod* pod : service.pods) {
    if (!pod->is_ready) continue;
    endpoints.push_back(check_endpoint(scenario, *pod, service, is_from_outside));
    loses_endpoint |= !scenario.keeps(*pod);
  }
  Finding finding = best_of(endpoints);
  // Without the API, nodes go on sending requests to dead endpoints.
  if (!scenario.has_control_plane && loses_endpoint) finding.raise_to(Finding(Cause::no_quorum));
  return finding;
}

Finding check_service(const Scenario& scenario, const Service& service) {
  Finding finding = check_endpoints(scenario, service, true);
  const bool has_address = !service.balancer_ips.empty();
  // Without the API, nodes drop such addresses.
  if (!scenario.has_control_plane && has_address) finding.raise_to(Finding(Cause::no_quorum));
  const auto may_hold = [&](const auto& node) { return may_hold_addresses(scenario, node.first); };
  if (has_address && std::ranges::none_of(scenario.nodes, may_hold))
    finding.raise_to(Finding(Cause::load_balancer, service.key));
  if (!service.unserved_ingress.empty())
    finding.raise_to(Finding(Cause::unknown_ingress, service.unserved_ingress));
  if (!service.foreign_address.empty())
    finding.raise_to(Finding(Cause::foreign_address, service.foreign_address));
  return finding;
}

Finding check_pods(const Scenario& scenario, const Workload& workload) {
  const App& app = workload.summary;
  std::vector<Finding> fates;
  Finding finding(app.ready == 0 && app.wanted > 0 ? Cause::not_ready : Cause::none);
  for (const Pod& pod : workload.pods) {
    const Finding& fate = scenario.fates.at(&pod);
    if (pod.state == Pod::State::next_run) {
      if (is_risk(fate.verdict) && scenario.outage == Outage::death) finding.raise_to(fate);
      continue;
    }
    if (pod.info->deleting) continue;
    // A Job needs all its pods, and an operator's pods may have different duties.
    if (pod.has_controller(kube::resources::jobs) || workload.has_foreign_controller)
      finding.raise_to(fate);
    if (pod.is_ready || (app.ready == 0 && pod.state == Pod::State::bound)) fates.push_back(fate);
    if (pod.is_ready && !scenario.keeps(pod)) finding.raise_to(Finding(Cause::other_pods));
  }
  if (!fates.empty()) finding.raise_to(best_of(fates));
  return finding;
}

Finding check_ingress_controller(const Scenario& scenario, const std::string& controller) {
  Finding entry = check_service(scenario, scenario.model.services.at(controller));
  if (entry.verdict == Verdict::keeps_serving) return Finding();
  if (entry.cause != Cause::no_quorum && entry.cause != Cause::foreign_address) {
    entry.cause = Cause::ingress;
    entry.subject = controller;
  }
  return entry;
}

/// All but the ways on which its clients come.
Finding check_workload(const Scenario& scenario, const Workload& workload) {
  Finding finding = check_pods(scenario, workload);
  // Its data may be at stake even if its pods are not.
  for (const Mount& mount : workload.mounts) {
    if (scenario.outage != Outage::death) break;
    const auto locates_it = [&](const Mount& other) {
      return other.name == mount.name && !other.board.empty();
    };
    if (mount.kind == Mount::Kind::host_data && std::ranges::none_of(workload.mounts, locates_it))
      finding.raise_to(Finding(Cause::unlocated_data, mount.name));
    if (mount.kind == Mount::Kind::external)
      finding.raise_to(Finding(Cause::external_volume, mount.name));
    if (mount.kind == Mount::Kind::replicated && scenario.model.copies_of(mount).empty())
      finding.raise_to(Finding(Cause::volume_state, mount.name));
  }
  return finding;
}

}  // namespace

Finding check_needed_services(const Scenario& scenario, const Workload& workload) {
  Finding worst;
  for (const auto& [service, pod] : scenario.model.dependencies.at(&workload)) {
    Finding own = check_endpoints(scenario, *service, false);
    if (pod != nullptr)
      own.raise_to(pod->is_ready ? scenario.fates.at(pod) : Finding(Cause::not_ready));
    if (own.verdict == Verdict::keeps_serving) continue;
    Finding inherited(own.cause == Cause::not_ready ? Cause::dependency_down : Cause::dependency,
                      service->key);
    inherited.delay_s = own.delay_s;
    worst.raise_to(inherited.with_verdict(own.verdict));
  }
  return worst;
}

Finding check_serving(const Scenario& scenario, const Workload& workload) {
  Finding finding = check_workload(scenario, workload);
  if (workload.summary.ready == 0) return finding;
  for (const auto& [key, service] : scenario.model.services) {
    if (!service.workloads.contains(&workload) ||
        std::ranges::none_of(service.pods, &Pod::is_ready))
      continue;
    finding.raise_to(check_service(scenario, service));
    for (const auto& [url, controller] : service.ingress_controllers)
      finding.raise_to(check_ingress_controller(scenario, controller));
  }
  return finding;
}

Finding check_route(const Scenario& scenario, const Workload& workload, const Route& route) {
  if (route.pod != nullptr) {
    // A node port passes requests on to other boards, unless its policy is Local.
    const bool needs_the_pod = route.service == nullptr || route.service->is_local;
    if (route.pod->info->node_name == scenario.board ||
        (needs_the_pod && !scenario.keeps(*route.pod)))
      return Finding(Cause::board_address, route.address);
    if (needs_the_pod) {
      Finding finding = scenario.fates.at(route.pod);
      finding.raise_to(check_needed_services(scenario, workload));
      return finding;
    }
  }
  Finding finding = check_workload(scenario, workload);
  finding.raise_to(check_needed_services(scenario, workload));
  finding.raise_to(check_service(scenario, *route.service));
  if (const auto controller = route.service->ingress_controllers.find(route.address);
      controller != route.service->ingress_controllers.end())
    finding.raise_to(check_ingress_controller(scenario, controller->second));
  return finding;
}

std::vector<Finding> find_lost_data(const Scenario& scenario, const Workload& workload) {
  const health::BoardFacts* board = scenario.model.snapshot.facts.find(scenario.board);
  const bool is_worker = board != nullptr && board->is_worker();
  std::vector<Finding> findings;
  for (const Mount& mount : workload.mounts) {
    if (mount.board == scenario.board) {
      if (mount.kind == Mount::Kind::local_path)
        findings.emplace_back(is_worker ? Cause::worker_data : Cause::local_path, mount.name);
      if (mount.kind == Mount::Kind::host_data) findings.emplace_back(Cause::host_data, mount.name);
    }
    const protocol::Volume* volume = scenario.model.volume_of(mount);
    if (mount.kind != Mount::Kind::replicated || volume == nullptr) continue;
    std::vector<std::string> boards = scenario.model.copies_of(mount);
    const bool is_unusable = boards.empty() && volume->has_data();
    for (const protocol::Volume::Copy& copy : volume->copies) {
      if (is_unusable && copy.current) boards.push_back(copy.board);
    }
    if (boards == std::vector{scenario.board}) findings.emplace_back(Cause::sole_copy, mount.name);
  }
  // An operator may keep the same data in its other pods.
  const auto has_own_data = [&](const Pod& pod) {
    return pod.is_ready && scenario.keeps(pod) && std::ranges::any_of(pod.mounts, &Mount::is_claim);
  };
  if (!findings.empty() && workload.has_foreign_controller &&
      std::ranges::any_of(workload.pods, has_own_data))
    return {Finding(Cause::foreign_controller, workload.summary.kind)};
  return findings;
}

}  // namespace tripod::apps
