#include "firmware/apps/outage/scenario.h"

#include "firmware/controllers/nodes/failover.h"
#include "firmware/controllers/nodes/node_health.h"
#include "firmware/controllers/nodes/zones.h"
#include "firmware/health/volume_view.h"
#include "firmware/kube/nodes/fencing.h"

namespace tripod::apps {
namespace {

/// An application that waits longer for its pod's toleration counts as stopped.
constexpr std::chrono::seconds restart_delay_max{900};

struct LostNode {
  json::Value object;  // with the taints that it gets
  Outage outage = Outage::death;
  bool is_fenced = false;
  bool evicts = true;
};
using LostNodes = std::map<std::string, LostNode>;

/// What the controllers do with a pod on a lost node.
struct Departure {
  enum class Remains : std::uint8_t { as_it_is, terminating, nothing };

  Finding finding;
  bool is_replaced = false;
  Remains remains = Remains::as_it_is;
};

LostNodes read_nodes(Scenario& scenario) {
  const Snapshot& snapshot = scenario.model.snapshot;
  LostNodes lost;
  controllers::ZoneCensus census;
  for (const kube::ObjectPtr& node : snapshot[kube::resources::nodes].list()) {
    const std::string name(kube::name_of(*node));
    const kube::fencing::Phase phase = kube::fencing::phase_of(*node);
    const bool is_lost = name == scenario.board || snapshot.facts.is_down(name) ||
                         controllers::ready_status(*node) != "True" ||
                         kube::fencing::is_isolated(phase);
    census.add(*node, !is_lost);
    if (!is_lost) {
      scenario.nodes[name].read(*node);
      continue;
    }
    const Outage outage = name == scenario.board ? scenario.outage : Outage::death;
    json::Value object = *node;
    if (outage == Outage::drain) {
      json::set(object, {"spec", "unschedulable"}, true);
    } else {
      object = controllers::status_of_silent_node(object, snapshot.now).value_or(object);
    }
    object = controllers::with_taints(object, true, snapshot.now).value_or(object);
    scenario.nodes[name].read(object);
    scenario.lost.insert(name);
    lost[name] = {std::move(object), outage, phase != kube::fencing::Phase::off};
  }
  for (auto& [name, node] : lost)
    node.evicts = census.eviction_rate(controllers::zone_of(node.object), {}) > 0;
  return lost;
}

std::string find_failover_obstacle(const Snapshot& snapshot, const Pod& pod,
                                   const json::Value& object) {
  const auto owner = kube::controller_of(object);
  const std::string_view name_space = pod.info->name_space();
  const kube::ObjectPtr controller =
      owner && pod.controller ? snapshot.find(*pod.controller, name_space, owner->name) : nullptr;
  return controllers::failover_obstacle(
      {object, controller ? json::find(*controller, "spec", "template") : nullptr,
       [&](std::string_view claim) { return snapshot.volume_of(name_space, claim); },
       snapshot.default_toleration_seconds});
}

Finding prompt_restart(const Pod& pod) {
  const bool has_scratch = std::ranges::contains(pod.mounts, Mount::Kind::scratch, &Mount::kind);
  return Finding(Cause::failover, has_scratch ? " Its emptyDir volumes begin empty." : "");
}

/// Of a pod that fencing does not delete at once.
Departure evict_by_taint(const Snapshot& snapshot, const Pod& pod, json::Value object,
                         const LostNode& node, const std::string& obstacle) {
  if (!node.evicts) return {Finding(Cause::not_evicted, "too many nodes are down")};
  const auto tolerated = controllers::tolerated_for(object, node.object, snapshot.now);
  if (!tolerated || *tolerated > restart_delay_max)
    return {Finding(Cause::not_evicted, "it tolerates an unreachable node"), tolerated.has_value()};
  json::set(object, {"metadata", "deletionTimestamp"}, json::Value(to_rfc3339(snapshot.now)));
  const bool is_gone = node.is_fenced && find_failover_obstacle(snapshot, pod, object).empty();
  const auto remains = is_gone ? Departure::Remains::nothing : Departure::Remains::terminating;
  if (pod.must_end_first && !is_gone)
    return {node.is_fenced ? Finding(Cause::not_evicted, obstacle) : Finding(Cause::needs_fencing),
            false, remains};
  const std::int64_t delay_s = std::chrono::ceil<std::chrono::seconds>(*tolerated).count();
  constexpr std::int64_t detection_time_s = 60;  // until the node counts as unreachable
  Finding finding =
      node.is_fenced
          ? Finding(Cause::slow_failover, std::format("{} s, because {}", delay_s, obstacle))
          : Finding(Cause::no_fencing, std::format("about {} s", detection_time_s + delay_s));
  finding.delay_s = delay_s;
  return {std::move(finding), true, remains};
}

Departure find_departure(const Scenario& scenario, const Pod& pod, const LostNode& node) {
  const Snapshot& snapshot = scenario.model.snapshot;
  if (!scenario.has_control_plane) return {Finding(Cause::no_quorum)};
  const kube::ObjectPtr object = snapshot[kube::resources::pods].get(pod.info->key);
  if (node.outage == Outage::restart || controllers::belongs_to_node(*object))
    return {Finding(Cause::bound_to_node)};
  Departure departure{prompt_restart(pod), true, Departure::Remains::nothing};
  if (node.outage == Outage::drain) {
    if (!controllers::is_drained(*object)) return {Finding(Cause::no_controller)};
  } else if (const std::string obstacle = find_failover_obstacle(snapshot, pod, *object);
             !node.is_fenced || !obstacle.empty()) {
    departure = evict_by_taint(snapshot, pod, *object, node, obstacle);
  }
  if (!pod.next) return {Finding(Cause::no_controller), false, departure.remains};
  // An operator need not wait for an eviction.
  departure.is_replaced |= pod.controller == nullptr;
  return departure;
}

/// Returns whether a successor will want a node.
bool leave_lost_node(Scenario& scenario, const Pod& pod, const LostNode& lost) {
  const Departure departure = find_departure(scenario, pod, lost);
  scenario.fates[&pod] = departure.finding;
  scheduler::NodeInfo& node = scenario.nodes.at(pod.info->node_name);
  if (departure.remains == Departure::Remains::as_it_is) node.place(pod.info);
  if (departure.remains == Departure::Remains::terminating) {
    const auto evicted = std::make_shared<scheduler::PodInfo>(*pod.info);
    evicted->deleting = true;
    node.place(evicted);
    scenario.terminating.insert(&pod);
  }
  return departure.is_replaced;
}

Finding check_successor(const Scenario& scenario, const Pod& pod, const Prospect& prospect) {
  if (!pod.next) return Finding(Cause::no_controller);
  Finding finding = pod.next->obstacle;
  finding.raise_to(check_startup(scenario, pod, prospect.nodes));
  if (pod.next->profile == nullptr) return finding;
  if (prospect.nodes.empty()) finding.raise_to(Finding(Cause::no_place, prospect.refusal));
  if (!prospect.is_certain)
    finding.raise_to(Finding(prospect.is_contested ? Cause::contested_room : Cause::order));
  return finding;
}

void apply_prospects(Scenario& scenario) {
  for (const auto& [pod, prospect] : scenario.prospects) {
    const bool is_open = prospect.is_victim && !prospect.is_certain && !prospect.is_evicted;
    const Finding successor =
        is_open ? Finding(Cause::order) : check_successor(scenario, *pod, prospect);
    Finding& fate = scenario.fates.at(pod);
    if (prospect.is_victim) {
      const Verdict worst = prospect.is_evicted ? Verdict::stops : Verdict::unknown;
      fate.raise_to(
          Finding(Cause::preempted)
              .with_verdict(std::clamp(successor.verdict, Verdict::restarts_elsewhere, worst)));
    } else if (pod->next->obstacle.cause == Cause::foreign_controller) {
      fate = pod->next->obstacle;
    } else {
      fate.raise_to(successor);
    }
  }
}

void apply_start_order(Scenario& scenario) {
  for (const Workload& workload : scenario.model.workloads) {
    Finding awaited;
    for (const Pod& pod : workload.pods) {
      if (pod.ordinal < 0) continue;
      Finding& fate = scenario.fates.at(&pod);
      if (!scenario.keeps(pod)) fate.raise_to(awaited);
      const Verdict verdict =
          std::max(fate.verdict, pod.is_ready ? Verdict::idle : Verdict::unknown);
      if (is_risk(verdict))
        awaited.raise_to(Finding(Cause::ordered_start, pod.info->key).with_verdict(verdict));
    }
  }
}

}  // namespace

Model::Model(const Snapshot& source)
    : snapshot(source),
      workloads(read_workloads(source)),
      services(read_services(source, workloads)),
      dependencies(infer_dependencies(source, workloads, services)),
      volumes(protocol::parse_volumes(health::observed_volumes(source.facts))) {}

const protocol::Volume* Model::volume_of(const Mount& mount) const {
  const auto found = std::ranges::find(volumes, mount.volume, &protocol::Volume::name);
  return found == volumes.end() ? nullptr : &*found;
}

std::vector<std::string> Model::copies_of(const Mount& mount) const {
  const protocol::Volume* volume = volume_of(mount);
  return volume != nullptr ? health::usable_copies(snapshot.facts, *volume)
                           : std::vector<std::string>();
}

Scenario simulate(const Model& model, const std::string& board, Outage outage) {
  Scenario scenario{model,
                    board,
                    outage,
                    health::has_control_plane_without(model.snapshot.facts, board) &&
                        !model.snapshot.indispensable_boards.contains(board),
                    {board}};
  const LostNodes lost = read_nodes(scenario);
  std::vector<const Pod*> waiting;
  std::vector<const Pod*> running;
  for (const Workload& workload : model.workloads) {
    for (const Pod& pod : workload.pods) {
      const std::string& node = pod.info->node_name;
      if (pod.state != Pod::State::bound) {
        scenario.fates[&pod] = Finding(scenario.has_control_plane ? Cause::none : Cause::no_quorum);
        waiting.push_back(&pod);
      } else if (lost.contains(node)) {
        if (leave_lost_node(scenario, pod, lost.at(node))) waiting.push_back(&pod);
      } else if (!scenario.nodes.contains(node)) {  // the pods of a deleted Node are collected
        scenario.fates[&pod] = Finding(Cause::not_ready);
        if (pod.next) waiting.push_back(&pod);
      } else {
        scenario.fates[&pod] = check_dependencies(scenario, pod.mounts, node);
        scenario.fates[&pod].raise_to(check_dependencies(scenario, pod.ephemeral_mounts, node));
        scenario.nodes.at(node).place(pod.info);
        running.push_back(&pod);
      }
    }
  }
  if (!scenario.has_control_plane) return scenario;
  scenario.prospects = reschedule(model.snapshot, scenario.nodes, waiting, running);
  if (std::ranges::any_of(model.workloads, &Workload::has_uncounted_pods)) {
    for (auto& [pod, prospect] : scenario.prospects) prospect.is_certain = false;
  }
  apply_prospects(scenario);
  apply_quotas(scenario);
  // The pods of a webhook may wait for their turn, and a turn may wait for a webhook.
  apply_start_order(scenario);
  apply_webhooks(scenario);
  apply_start_order(scenario);
  return scenario;
}

}  // namespace tripod::apps
