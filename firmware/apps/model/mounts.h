#pragma once
// What a pod's volumes depend on. Pure.

#include "firmware/apps/snapshot.h"

namespace tripod::apps {

struct Mount {
  enum class Kind : std::uint8_t {
    local_path,
    host_data,   // another volume in a node's folder, or a host path that is written
    host_files,  // a host path that is only read
    device,
    replicated,
    remote,    // on a file server that is no part of the cluster
    external,  // of a storage system that may be
    unbound,
    scratch,
  };

  Kind kind = {};
  std::string name = {};  // "namespace/claim", a path, or the name of the pod's volume
  bool is_claim = false;
  std::string board = {};   // of the first four kinds; empty if it is not known
  bool is_pinned = false;   // the scheduler keeps its pods on that board
  std::string volume = {};  // as backups name it

  auto operator<=>(const Mount&) const = default;
};

/// `node`: where a pod uses it.
Mount mount_of_claim(const Snapshot& snapshot, std::string_view name_space, std::string_view claim,
                     std::string_view node = {});
/// Leaves out the volumes that are the same on every node. `pod` may be a template.
std::vector<Mount> mounts_of(const Snapshot& snapshot, std::string_view name_space,
                             const json::Value& pod);
/// The claims that were made for the ephemeral volumes of a pod. Their data end with it.
std::vector<Mount> ephemeral_mounts_of(const Snapshot& snapshot, const json::Value& pod);

}  // namespace tripod::apps
