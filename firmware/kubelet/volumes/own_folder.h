#pragma once
// The folders of emptyDir, ConfigMap and Secret volumes are the node's own, so the lane works in
// them. But a privileged container can mount another file system on or in one, and that may never
// answer. On the lane, such a folder is therefore reached only by these paths.

#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

/// `folder` need not exist, but the one above it must. A mount at `folder` stays hidden.
inline Result<os::BareFolder> open_own_folder(os::PodGround& ground, const std::string& folder) {
  const std::size_t slash = folder.rfind('/');
  os::BareFolder own = TRY(ground.without_mounts(folder.substr(0, slash)));
  own.path += folder.substr(slash);
  return own;
}

/// One in memory is a mount itself, so this fails while a remote mount covers it.
inline Result<os::BareFolder> open_empty_dir(os::PodGround& ground, const std::string& folder,
                                             bool is_in_memory) {
  return is_in_memory ? ground.without_mounts(folder) : open_own_folder(ground, folder);
}

}  // namespace tripod::kubelet
