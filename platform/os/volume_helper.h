#pragma once
// Work on the file systems of volumes. Such a file system may belong to a server that does not
// answer. The kernel then blocks the caller for minutes or for ever, sometimes beyond the reach of
// signals. So each job runs in a process of its own, which blocks no lane and which nobody has to
// wait for.
//
// Loop thread only; callbacks never come from within the call that asked for them.

#include <optional>
#include <span>

#include "platform/os/clock.h"
#include "platform/os/pod_ground.h"

namespace tripod::os {

/// One call of PodGround, as a value. The verb says which, and which fields it reads.
struct VolumeJob {
  enum class Verb : std::uint8_t {
    kind_of,            // path
    make_folder,        // path, mode, owner
    make_file,          // path, mode, owner; the file is empty
    mount,              // source, at path; detail: the type; options
    bind,               // source, at path; detail: the file of a user namespace, or empty
    bind_part,          // source, at path; detail: the part
    share_mounts,       // path
    remove_tree,        // path
    create_volume,      // path
    delete_volume,      // path
    set_volume_group,   // path, owner; detail: the fsGroupChangePolicy
    persist_host_path,  // path; source: the store; detail: the kind. Says "memory" for false
    disk,               // path. Says bytes in all, free and used, and inodes in all and free
    clone_volume,       // source, to path
    folder_use,         // path. Says the bytes
  };

  Verb verb = Verb::kind_of;
  std::string path;
  std::string source = {};
  std::string detail = {};
  unsigned mode = 0;
  FileOwner owner = {};
  std::vector<std::string> options = {};
};

/// Blocks. The text is what the call returns, if anything.
Result<std::string> perform(PodGround& ground, const VolumeJob& job);

/// A job as the arguments of a program, and back.
std::vector<std::string> to_arguments(const VolumeJob& job);
std::optional<VolumeJob> from_arguments(std::span<const std::string> arguments);

class VolumeHelper {
 public:
  using Done = std::move_only_function<void(Result<std::string>)>;

  virtual ~VolumeHelper() = default;
  /// Calls back with the result of perform(). Destroying the operation kills the job and does not
  /// wait for it; the job may have taken effect. While the kernel holds a killed job, an equal one
  /// waits for its end, so that processes do not pile up.
  [[nodiscard]] virtual std::unique_ptr<Operation> run(VolumeJob job, Done done) = 0;
};

}  // namespace tripod::os
