#pragma once
// The room on this node's disks, and the replaced data that give way when it runs out. The kubelet
// and the job of a restore both use it. Calls block.

#include "firmware/kube/volumes/disk_room.h"
#include "firmware/kubelet/guard/thresholds.h"
#include "firmware/protocol/replaced_data.h"
#include "platform/base/time.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

class NodeDisks {
 public:
  /// `ground` outlives it. `data_dir` is on the disk that the kubelet watches.
  NodeDisks(os::PodGround& ground, std::string data_dir,
            const std::vector<std::string>& eviction_hard);

  /// Of the disk that has that folder.
  kube::DiskRoom room_at(const std::string& folder) const;
  kube::DiskRoom own_room() const { return room_at(data_dir_); }

  std::string record_path(const std::string& id) const;
  /// Leaves out the records that cannot be read.
  std::vector<protocol::ReplacedData> replaced_data() const;
  /// The next that has to go: one that has expired, or the oldest on a disk that is short.
  std::optional<protocol::ReplacedData> next_to_release(WallTime now) const;

 private:
  os::PodGround& ground_;
  std::string data_dir_;
  Thresholds thresholds_;
};

}  // namespace tripod::kubelet
