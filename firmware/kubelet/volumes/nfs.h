#pragma once
// What the kernel is told to mount an NFS share, without the helper mount.nfs. Pure.

#include <string>
#include <vector>

#include "platform/json/json.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

struct NfsShare {
  std::string server;  // a name or an address
  std::string path;
  bool read_only = false;
  std::vector<std::string> options;  // as for mount(8), one each

  std::uint16_t port() const;
};

/// `source`: the field `nfs` of a volume. `mount_options`: of its PersistentVolume, or null.
NfsShare read_nfs_share(const json::Value& source, const json::Array* mount_options);
/// To be tried in turn: versions 4.2, 4.1, 4.0 and 3, as far as the options allow them. `ip`: the
/// server's address. Locks of version 3 stay on this node, unless the options say `lock`: the
/// network's lock service needs rpc.statd.
std::vector<os::FileSystem> nfs_mounts(const NfsShare& share, std::string_view ip);

}  // namespace tripod::kubelet
