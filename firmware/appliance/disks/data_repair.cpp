#include "firmware/appliance/disks/data_repair.h"

#include <format>

#include "firmware/appliance/boot/boot.h"
#include "firmware/protocol/faults.h"
#include "platform/boards/disk/formatting.h"
#include "platform/boards/system/host.h"
#include "platform/boards/system/mounts.h"

namespace tripod::appliance {
namespace {

/// The kernel finds a damaged inode or folder only when it is used, and then records that.
void touch_below(os::Storage& storage, const std::string& path, int depth) {
  if (boards::describe_file(path) || depth == 0) return;
  for (const std::string& name : os::empty_on_error(storage.list(path)))
    touch_below(storage, std::format("{}/{}", path, name), depth - 1);
}

bool has_errors(const boards::BlockDevice& device, os::Storage& storage) {
  touch_below(storage, data_folder, 1);
  for (const char* folder : {"board", "etcd", "log", "pki"})
    touch_below(storage, std::format("{}/{}", data_folder, folder), 3);
  const auto found = boards::probe(device);
  return found && found->has_errors;
}

/// The files of applications may exist nowhere else. A folder that cannot be listed may have some.
bool may_hold_last_copies(os::Storage& storage) {
  return std::ranges::any_of(
      std::array{"host", "replicated", "replicated-orphans", "volumes"}, [&](const char* folder) {
        const auto names =
            os::empty_if_missing(storage.list(std::format("{}/{}", data_folder, folder)));
        return !names || !names->empty();
      });
}

}  // namespace

/// Despite lazytime, Linux 6.12 journals each new mtime of etcd's log, because the inode's version
/// changes with it. A longer commit interval merges those writes. A sync still commits at once.
Result<> mount_ext4(const boards::BlockDevice& device, const char* point) {
  return boards::mount({.device = device.node(),
                        .point = point,
                        .type = "ext4",
                        .options = "errors=remount-ro,commit=30"});
}

Result<bool> mount_and_repair(const boards::BlockDevice& device, bool may_repair,
                              os::Storage& storage, const Logger& log) {
  Result<> mounted = mount_ext4(device, data_folder);  // this replays the journal
  if (mounted && !has_errors(device, storage)) return false;
  Result<> repaired = fail(ErrorCode::corrupt, "[node] self-heal is off");
  if (may_repair) {
    const bool is_complete = mounted && !may_hold_last_copies(storage);
    if (mounted) TRY(boards::unmount(data_folder));
    log.warn("the data partition is damaged; e2fsck checks it", LogField("disk", device.disk));
    repaired = boards::repair_ext4(
        device.node(), is_complete ? boards::RepairDepth::complete : boards::RepairDepth::safe);
    mounted = mount_ext4(device, data_folder);
  }
  if (!repaired) {
    log.error("the data partition has known damage; replace it soon", LogField("disk", device.disk),
              LogField("why", repaired.error().message));
    log.set_fault(protocol::faults::file_system,
                  may_repair ? "e2fsck cannot repair them without risk to files"
                             : "the kernel has recorded them, and [node] self-heal is off",
                  device.disk);
  }
  return mounted.transform([&] { return repaired.has_value(); });
}

}  // namespace tripod::appliance
