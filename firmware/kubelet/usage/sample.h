#pragma once
// What the node and its pods use at one moment. Data alone.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firmware/kubelet/pods/view.h"
#include "platform/base/time.h"
#include "platform/json/json.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

struct ContainerSample {
  std::string name;
  std::string id;  // empty: it does not run; only its logs are there
  std::string image;
  WallTime started{};
  std::string group;
  os::GroupUse use = {};
  os::FolderUse root = {};  // what it has written over the files of its image
  os::FolderUse logs = {};
  ProbeTotals probes = {};
};

/// An emptyDir, or a configMap volume.
struct VolumeSample {
  std::string name;
  bool in_memory = false;
  os::FolderUse use = {};
  os::DiskFacts disk = {};
};

/// The file system behind a PersistentVolumeClaim.
struct ClaimSample {
  std::string volume;
  std::string claim;
  std::string path;
  os::DiskFacts disk = {};  // zeros: it did not answer
};

struct PodSample {
  std::shared_ptr<const json::Value> pod;
  std::string group;
  os::GroupUse use = {};
  std::vector<ContainerSample> containers = {};
  std::vector<VolumeSample> volumes = {};
  std::optional<os::PodTraffic> traffic = {};  // none in the machine's network
  std::uint64_t file_memory_bytes = 0;         // of its MemoryBudget; a part of `use`
  std::vector<ClaimSample> claims = {};

  /// What Kubernetes calls ephemeral storage: roots, logs, and volumes on the disk.
  os::FolderUse storage() const {
    os::FolderUse all;
    const auto add = [&](const os::FolderUse& part) {
      all.bytes += part.bytes;
      all.inodes += part.inodes;
    };
    for (const ContainerSample& container : containers) {
      add(container.root);
      add(container.logs);
    }
    for (const VolumeSample& volume : volumes)
      if (!volume.in_memory) add(volume.use);
    return all;
  }
};

struct NodeSample {
  std::string name;
  WallTime at{};
  WallTime started{};  // of this program
  os::MachineFacts machine = {};
  os::DiskFacts disk = {};
  os::GroupUse use = {};       // of the whole machine
  os::GroupUse all_pods = {};  //
  std::uint64_t image_bytes = 0;
  std::vector<PodSample> pods = {};
};

}  // namespace tripod::kubelet
