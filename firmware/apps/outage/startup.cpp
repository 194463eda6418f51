// What a pod needs on its node, and the scheduler does not look at: data, devices and images.

#include "firmware/apps/outage/scenario.h"
#include "firmware/kube/nodes/node_images.h"
#include "firmware/kubelet/images/reference.h"
#include "firmware/scheduler/devices/search.h"

namespace tripod::apps {
namespace {

Finding check_copies(const Scenario& scenario, const Mount& mount) {
  const std::vector<std::string> copies = scenario.model.copies_of(mount);
  if (copies.empty()) return Finding(Cause::volume_state, mount.name);
  if (copies == std::vector{scenario.board})
    return Finding(Cause::sole_copy, mount.name).with_verdict(Verdict::stops);
  // The primary needs the quorum to go on without its replica, even a stale one.
  if (!std::ranges::contains(scenario.model.volume_of(mount)->copies, scenario.board,
                             &protocol::Volume::Copy::board))
    return Finding();
  return scenario.has_control_plane ? Finding(Cause::replica_lost, mount.name)
                                    : Finding(Cause::no_quorum);
}

/// Every volume that loses a copy may come to that board.
bool has_room_for_copy(const Scenario& scenario, const Mount& mount, const std::string& board) {
  if (std::ranges::contains(scenario.model.copies_of(mount), board)) return true;
  const Snapshot& snapshot = scenario.model.snapshot;
  std::int64_t needed = 0;
  for (const protocol::Volume& volume : scenario.model.volumes) {
    const std::vector<std::string> copies = health::usable_copies(snapshot.facts, volume);
    const bool may_move = volume.name == mount.volume || copies.size() < 2 ||
                          std::ranges::contains(copies, scenario.board);
    if (may_move && !std::ranges::contains(copies, board)) needed += volume.size_bytes;
  }
  return snapshot.spare_bytes.contains(board) && snapshot.spare_bytes.at(board) >= needed;
}

/// Whether a pod of another kind may hold the volume on another node.
bool may_be_held_elsewhere(const Scenario& scenario, const Pod& pod, const Mount& mount,
                           const NodeNames& nodes) {
  for (const auto& [other, fate] : scenario.fates) {
    if (other == &pod || other->state == Pod::State::next_run) continue;
    if (other->state == Pod::State::bound && !scenario.lost.contains(other->info->node_name) &&
        std::ranges::contains(other->mounts, mount) && nodes != NodeNames{other->info->node_name})
      return true;
    if (!other->next || other->next == pod.next ||
        !std::ranges::contains(other->next->mounts, mount))
      continue;
    const auto found = scenario.prospects.find(other);
    if (found == scenario.prospects.end() || found->second.nodes.empty()) continue;
    if (nodes.size() > 1 || found->second.nodes != nodes) return true;
  }
  return false;
}

Finding check_mount(const Scenario& scenario, const Pod& pod, const Mount& mount,
                    const NodeNames& nodes, bool moves) {
  using enum Mount::Kind;
  if (mount.kind == unbound) return Finding(Cause::new_volume, mount.name);
  if (mount.is_pinned ? scenario.lost.contains(mount.board) : moves) {
    Finding finding(mount.kind == device ? Cause::device : Cause::host_files, mount.name);
    // Other boards may have the same graphics processor.
    if (mount.name.starts_with("/dev/dri")) return finding.with_verdict(Verdict::unknown);
    finding.is_stranded = !mount.is_pinned && !nodes.empty();
    if (mount.kind == device || mount.kind == local_path || mount.kind == host_data ||
        mount.kind == host_files)
      return finding;
  }
  if (mount.kind != replicated) return Finding();
  for (const std::string& node : nodes) {
    if (!has_room_for_copy(scenario, mount, node)) return Finding(Cause::volume_room, mount.name);
  }
  return may_be_held_elsewhere(scenario, pod, mount, nodes)
             ? Finding(Cause::shared_claim, mount.name)
             : Finding();
}

/// It goes by what the nodes report to have, not by what they are about to prefetch.
Finding check_image(const Scenario& scenario, const NewPod::Image& image,
                    const std::string& target) {
  const auto reference = kubelet::parse_reference(image.name);
  const std::string key = reference ? reference->key() : image.name;
  const auto has_it = [&](const scheduler::NodeInfo& node) {
    return node.images.contains(key) || node.images.contains(image.name);
  };
  if (has_it(scenario.nodes.at(target))) return Finding();
  const kube::Store& objects = scenario.model.snapshot[kube::resources::nodes];
  const kube::ObjectPtr receiver = objects.get(target);
  bool is_list_complete = true;
  for (const auto& [name, node] : scenario.nodes) {
    if (scenario.lost.contains(name)) continue;
    const kube::ObjectPtr sender = objects.get(name);
    if (name != target && !kube::share_images(*sender, *receiver)) continue;
    if (has_it(node)) return Finding();
    is_list_complete &= json::items_of(*sender, "status", "images").size() < kube::node_images_max;
  }
  return Finding(image.may_pull || !is_list_complete ? Cause::registry : Cause::image, image.name);
}

/// Whether one of the nodes has devices for the pod's ResourceClaims, free or not.
bool has_devices(const Scenario& scenario, scheduler::PodInfo pod, const NodeNames& nodes) {
  const Snapshot& snapshot = scenario.model.snapshot;
  kube::Store claims;
  for (const scheduler::PodClaim& each : pod.device_claims) {
    const kube::ObjectPtr claim =
        snapshot.find(scheduler::resource_claims, pod.name_space(), each.name);
    if (!claim) return true;
    json::Value released = *claim;
    json::erase(released, {"status"});
    claims.put(std::move(released));
  }
  pod.device_resources.clear();
  const scheduler::Inventory inventory(snapshot[scheduler::resource_slices].list());
  scheduler::Selectors selectors;
  const scheduler::PendingAllocations pending;
  scheduler::DeviceSearch search(
      {claims, snapshot[scheduler::device_classes], inventory, selectors, pending, snapshot.now},
      pod);
  return search.problem().empty() && std::ranges::any_of(nodes, [&](const std::string& name) {
           return search.refuse(scenario.nodes.at(name)).reason.empty();
         });
}

bool may_lose_api(const Scenario& scenario, const std::string& node) {
  const health::ClusterFacts& facts = scenario.model.snapshot.facts;
  const health::BoardFacts* own = facts.find(node);
  const health::BoardFacts* dead = facts.find(scenario.board);
  return scenario.outage == Outage::death && own != nullptr && own->is_worker() &&
         dead != nullptr && protocol::has_api_server(dead->role) &&
         std::ranges::none_of(facts.boards, [](const health::BoardFacts& board) {
           return board.status.store() != nullptr && !board.status.store()->virtual_ip.empty();
         });
}

}  // namespace

Finding check_dependencies(const Scenario& scenario, const std::vector<Mount>& mounts,
                           const std::string& node) {
  Finding finding(scenario.has_control_plane ? Cause::none : Cause::unmanaged);
  for (const Mount& mount : mounts) {
    if (mount.kind == Mount::Kind::replicated) finding.raise_to(check_copies(scenario, mount));
    if (mount.kind == Mount::Kind::external)
      finding.raise_to(Finding(Cause::external_volume, mount.name));
  }
  if (scenario.has_control_plane && may_lose_api(scenario, node))
    finding.raise_to(Finding(Cause::no_virtual_ip));
  return finding;
}

Finding check_startup(const Scenario& scenario, const Pod& pod, const NodeNames& nodes) {
  const NewPod& next = *pod.next;
  const bool moves = pod.state == Pod::State::bound && nodes != NodeNames{pod.info->node_name};
  Finding finding;
  for (const std::string& node : nodes) {
    if (scenario.lost.contains(node)) finding.raise_to(Finding(Cause::tolerates_taints));
    finding.raise_to(check_dependencies(scenario, next.mounts, node));
    for (const NewPod::Image& image : next.images)
      finding.raise_to(check_image(scenario, image, node));
  }
  for (const Mount& mount : next.mounts)
    finding.raise_to(check_mount(scenario, pod, mount, nodes, moves));
  if (moves && next.is_privileged) finding.raise_to(Finding(Cause::privileged));
  if (!next.info->device_claims.empty() || !next.info->device_resources.empty())
    finding.raise_to(Finding(Cause::device_claim));
  if (!pod.info->device_claims.empty() && !nodes.empty() &&
      !has_devices(scenario, *pod.info, nodes))
    finding.raise_to(Finding(Cause::device, "of the claim " + pod.info->device_claims[0].name));
  return finding;
}

}  // namespace tripod::apps
