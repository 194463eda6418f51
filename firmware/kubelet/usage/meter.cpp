#include "firmware/kubelet/usage/meter.h"

#include <format>

#include "firmware/kubelet/starter.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "firmware/kubelet/volumes/own_folder.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

void measure_folders(const Commons& commons, PodSample& sample) {
  os::PodGround& ground = commons.ground;
  const std::string_view uid = kube::uid_of(*sample.pod);
  for (ContainerSample& container : sample.containers) {
    container.logs =
        ground.folder_use(std::format("{}/{}", commons.log_folder(*sample.pod), container.name));
    if (!container.id.empty()) {
      container.root =
          ground.folder_use(Starter::root_folder(commons, uid, container.id) + "/written");
    }
  }
  for (VolumeSample& volume : sample.volumes) {
    const std::string folder = std::format("{}/volumes/{}", commons.disk_folder(uid), volume.name);
    const Result<os::BareFolder> own = open_empty_dir(ground, folder, volume.in_memory);
    if (!own) continue;
    volume.use = ground.folder_use(own->path);
    volume.disk = ground.disk(own->path);
  }
}

void measure_pod(const Commons& commons, PodSample& sample, Measures what) {
  os::PodGround& ground = commons.ground;
  if (what.groups) {
    sample.use = ground.group_use(sample.group).value_or(os::GroupUse());
    sample.use.memory_bytes += sample.file_memory_bytes;
    sample.use.memory_with_cache_bytes += sample.file_memory_bytes;
    for (ContainerSample& container : sample.containers) {
      if (!container.id.empty())
        container.use = ground.group_use(container.group).value_or(os::GroupUse());
    }
  }
  if (what.folders) measure_folders(commons, sample);
  if (!what.traffic) return;
  if (const auto traffic = ground.traffic(commons.run_folder(kube::uid_of(*sample.pod))))
    sample.traffic = *traffic;
}

/// Takes claims from `queue` until it is empty.
Task<void> measure_claims(Commons* commons, std::vector<ClaimSample*>* queue) {
  while (!queue->empty()) {
    ClaimSample& claim = *queue->back();
    queue->pop_back();
    const std::string text = (co_await run_job(commons, {JobVerb::disk, claim.path})).value_or("");
    const auto words = split(text, ' ');
    if (words.size() != 5) continue;
    const auto number = [&](std::size_t at) {
      return to_number<std::uint64_t>(words[at]).value_or(0);
    };
    claim.disk = {.total_bytes = number(0),
                  .free_bytes = number(1),
                  .total_inodes = number(3),
                  .free_inodes = number(4),
                  .used_bytes = number(2)};
  }
}

}  // namespace

PodSample empty_sample(const Commons& commons, kube::ObjectPtr pod, const PodView& view) {
  PodSample sample{.pod = pod, .group = commons.group_of(*pod)};
  sample.file_memory_bytes = commons.memory_budget.used_by(kube::uid_of(*pod));
  for (const auto& [name, own] : view.containers) {
    if (!own.latest) continue;
    sample.containers.push_back({.name = name,
                                 .id = own.runs() ? own.latest->id : "",
                                 .image = own.latest->image,
                                 .started = own.latest->started,
                                 .group = std::format("{}/{}", sample.group, own.latest->id),
                                 .probes = own.probes});
  }
  const json::Array* volumes = json::get_array(*pod, "spec", "volumes");
  for (std::size_t i = 0; volumes != nullptr && i < volumes->size(); ++i) {
    const json::Value& volume = (*volumes)[i];
    if (json::find(volume, "emptyDir") == nullptr && json::find(volume, "configMap") == nullptr)
      continue;
    sample.volumes.push_back(
        {.name = std::string(json::get_string(volume, "name")),
         .in_memory = json::get_string(volume, "emptyDir", "medium") == "Memory"});
  }
  return sample;
}

Task<std::vector<PodSample>> measure(Commons* commons, std::vector<PodSample> pods, Measures what) {
  // One pod at a time: others that start meanwhile need the lane, too.
  for (PodSample& sample : pods) {
    std::ignore = co_await commons->on_lane([&]() -> Result<> {
      measure_pod(*commons, sample, what);
      return {};
    });
  }
  if (!what.claims) co_return pods;
  std::vector<ClaimSample*> queue;
  std::map<std::string, ClaimSample*> measured;  // each claim once
  const auto key_of = [](const PodSample& sample, const ClaimSample& claim) {
    return kube::make_key(kube::namespace_of(*sample.pod), claim.claim);
  };
  for (PodSample& sample : pods) {
    for (ClaimSample& claim : sample.claims)
      if (measured.emplace(key_of(sample, claim), &claim).second) queue.push_back(&claim);
  }
  constexpr int claim_workers = 8;
  async::ChildScope scope(co_await async::current_scope());
  for (int i = 0; i < claim_workers; ++i) scope.spawn(measure_claims(commons, &queue));
  co_await scope.join();
  for (PodSample& sample : pods)
    for (ClaimSample& claim : sample.claims) claim.disk = measured.at(key_of(sample, claim))->disk;
  co_return pods;
}

Task<NodeSample> measure_node(Commons* commons, std::vector<PodSample> pods, Measures what) {
  NodeSample node{.name = commons->options.node_name,
                  .started = commons->started,
                  .machine = commons->machine,
                  .pods = co_await measure(commons, std::move(pods), what)};
  std::ignore = co_await commons->on_lane([&]() -> Result<> {
    os::PodGround& ground = commons->ground;
    node.machine.memory_free_bytes = ground.memory_free_bytes();
    node.disk = ground.disk(commons->options.folder);
    node.use = ground.group_use("").value_or(os::GroupUse());
    node.all_pods = ground.group_use(commons->all_pods_group()).value_or(os::GroupUse());
    return {};
  });
  // The root group does not count all memory.
  node.use.memory_max_bytes = node.machine.memory_bytes;
  node.use.memory_bytes = node.machine.memory_bytes - node.machine.memory_free_bytes;
  node.use.memory_with_cache_bytes =
      std::max(node.use.memory_with_cache_bytes, node.use.memory_bytes);
  node.at = commons->world.clock.wall_now();
  co_return node;
}

}  // namespace tripod::kubelet
