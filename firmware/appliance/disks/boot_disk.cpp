#include "firmware/appliance/disks/boot_disk.h"

#include <algorithm>
#include <format>

#include "firmware/appliance/boot/boot.h"
#include "platform/boards/disk/loop_mount.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/host.h"
#include "platform/boards/system/mounts.h"
#include "platform/boards/update/slot_device.h"

namespace tripod::appliance {
namespace {

constexpr std::chrono::seconds boot_disk_timeout{30};

Result<std::vector<boards::BlockDevice>> boot_partitions() {
  return boards::devices_with([](const boards::FileSystem& found) {
    return found.kind == boards::FileSystemKind::vfat && found.label == boot_label;
  });
}

Result<> mount_fat(const boards::BlockDevice& device, const std::string& point) {
  return boards::mount({.device = device.node(),
                        .point = point,
                        .type = "vfat",
                        .read_only = true,
                        .options = "fmask=0177,dmask=0077"});
}

}  // namespace

Result<boards::BlockDevice> mount_boot_partition() {
  // A forgotten card appears seconds before the USB disk that the firmware has started from.
  const std::string_view prefix = boards::boot_device_prefix();
  const bool present = boards::poll_until(boot_disk_timeout, [prefix] {
    const auto found = boot_partitions();
    return found && std::ranges::any_of(*found, [prefix](const boards::BlockDevice& device) {
             return device.name.starts_with(prefix);
           });
  });
  auto device = TRY(boards::find_labelled(boards::FileSystemKind::vfat, boot_label, {}));
  if (!present) {
    return fail(ErrorCode::not_found,
                std::format("the disk that the firmware started from (/dev/{}*) has not appeared; "
                            "{} is another one",
                            prefix, device.disk));
  }
  TRY(mount_fat(device, boot_folder));
  return device;
}

Result<> mount_slot(int partition, const std::string& point) {
  const auto device = TRY(boards::slot_device(boot_label, partition));
  return mount_fat(device, point);
}

Result<> mount_system() {
  const Bytes wanted = TRY(boards::read_text("/system.id"));
  const int running = boards::boot_facts(boot_folder).partition;
  for (const int partition : {boards::slot_a_partition, boards::slot_b_partition}) {
    if ((running != 0 && running != partition) || !mount_slot(partition, "/slot")) continue;
    if (boards::read_text("/slot/system.id").value_or("") == wanted)
      return boards::mount_squashfs("/slot/system.img", "/system");
    TRY(boards::unmount("/slot"));
  }
  return fail(ErrorCode::not_found,
              "no boot slot has the system.img of the running kernel: the disk is damaged, or the "
              "board has started from another one");
}

Result<> change_boot_partition(const std::function<Result<>()>& change) {
  const auto lock = TRY(boards::lock_path(boot_folder));  // changes come on the storage lane, too
  TRY(boards::make_writable(boot_folder));
  const Result<> changed = change();
  const Result<> synced = boards::make_read_only(boot_folder);
  return changed ? synced : changed;
}

Result<> change_every_boot_partition(const std::function<Result<>()>& change) {
  Result<> changed = fail(ErrorCode::not_found, "no boot partition to write to");
  for (const boards::BlockDevice& device : TRY(boot_partitions())) {
    if (!mount_fat(device, boot_folder)) continue;
    changed = change_boot_partition(change);
    std::ignore = boards::unmount(boot_folder);
  }
  return changed;
}

}  // namespace tripod::appliance
