#include "platform/boards/disk/block_devices.h"

#include <fcntl.h>
#include <linux/blkpg.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <cerrno>

#include "platform/base/text.h"
#include "platform/boards/disk/partition_table.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

// From fs/ext4/ext4.h; the kernel's public headers do not carry it.
constexpr unsigned long ext4_resize = _IOW('f', 16, std::uint64_t);

std::uint64_t number_in(const std::string& file) {
  auto text = read_text(file, 64);
  if (!text) return 0;
  return to_number<std::uint64_t>(trim(*text)).value_or(0);
}

/// The disk that holds a partition: the folder above it in /sys.
std::string disk_of(const std::string& link) {
  std::string target(4096, '\0');
  ssize_t size = ::readlink(link.c_str(), target.data(), target.size());
  if (size <= 0) return "";
  target.resize(static_cast<std::size_t>(size));
  std::size_t last = target.rfind('/');
  if (last == std::string::npos || last == 0) return "";
  std::size_t before = target.rfind('/', last - 1);
  return target.substr(before + 1, last - before - 1);
}

std::string describe(const std::vector<BlockDevice>& devices) {
  std::string text;
  for (const BlockDevice& device : devices) {
    auto found = probe(device);
    text += std::format("{}{}", text.empty() ? "" : ", ", device.name);
    if (found) {
      text += std::format(" ({} \"{}\")", found->kind == FileSystemKind::ext4 ? "ext4" : "vfat",
                          found->label);
    }
  }
  return text.empty() ? "no disk at all" : text;
}

}  // namespace

Result<std::vector<BlockDevice>> block_devices(const std::string& sysfs) {
  std::vector<BlockDevice> disks;
  std::vector<BlockDevice> partitions;
  const std::string folder = sysfs + "/class/block";
  for (const std::string& name : TRY(names_in(folder))) {
    if (name.starts_with("ram") || name.starts_with("zram") || name.starts_with("loop")) continue;
    BlockDevice device{.name = name, .disk = name};
    const std::string own = std::format("{}/{}", folder, name);
    device.size_sectors = number_in(own + "/size");
    device.partition = static_cast<int>(number_in(own + "/partition"));
    if (device.size_sectors == 0) continue;
    if (device.partition == 0) {
      disks.push_back(std::move(device));
      continue;
    }
    device.disk = disk_of(own);
    partitions.push_back(std::move(device));
  }
  disks.insert(disks.end(), partitions.begin(), partitions.end());
  return disks;
}

Result<FileSystem> probe(const BlockDevice& device) {
  auto file = TRY(open_file(device.node(), O_RDONLY));
  auto head = TRY(read_at(file.get(), 0, superblock_bytes));
  auto found = identify(head);
  if (!found) {
    return fail(ErrorCode::not_found, std::format("{} holds no known file system", device.name));
  }
  return *found;
}

Result<std::vector<BlockDevice>> devices_with(
    const std::function<bool(const FileSystem&)>& wanted) {
  std::vector<BlockDevice> devices = TRY(block_devices("/sys"));
  std::erase_if(devices, [&](const BlockDevice& device) {
    const auto found = probe(device);
    return !found || !wanted(*found);
  });
  return devices;
}

Result<BlockDevice> block_device_at(const std::string& path) {
  const std::vector<BlockDevice> devices = TRY(block_devices("/sys"));
  struct stat named{};
  if (::stat(path.c_str(), &named) == 0 && S_ISBLK(named.st_mode)) {
    for (const BlockDevice& device : devices) {
      struct stat node{};
      if (::stat(device.node().c_str(), &node) == 0 && node.st_rdev == named.st_rdev) return device;
    }
  }
  return fail(ErrorCode::not_found, "no such disk; there are " + describe(devices));
}

Result<BlockDevice> find_labelled(FileSystemKind kind, std::string_view label,
                                  std::chrono::milliseconds limit) {
  Result<std::vector<BlockDevice>> found;
  poll_until(limit, [&] {
    found = devices_with(
        [&](const FileSystem& each) { return each.kind == kind && each.label == label; });
    return found && !found->empty();
  });
  const std::vector<BlockDevice> matches = TRY(found);
  if (matches.size() == 1) return matches.front();
  if (matches.size() > 1) {
    return fail(ErrorCode::conflict,
                std::format("{} and {} are both labelled {}; remove one of the disks",
                            matches[0].name, matches[1].name, label));
  }
  return fail(ErrorCode::not_found, std::format("no partition labelled {}; there are {}", label,
                                                describe(TRY(block_devices("/sys")))));
}

Result<bool> grow_partition(const BlockDevice& device) {
  if (device.partition == 0) return false;
  auto disk = TRY(open_file("/dev/" + device.disk, O_RDWR));
  std::uint64_t disk_bytes = 0;
  if (::ioctl(disk.get(), BLKGETSIZE64, &disk_bytes) != 0) return os_failure("asking for the size");
  auto head = TRY(read_at(disk.get(), 0, partition_table_bytes));
  auto grown = TRY(grow(head, disk_bytes / sector_bytes, device.partition));
  if (grown.edits.empty() && grown.size_sectors == device.size_sectors) return false;
  for (const DiskEdit& edit : grown.edits) {
    TRY(write_at(disk.get(), edit.offset, edit.bytes));
    if (::fsync(disk.get()) != 0) return os_failure("syncing the partition table");
  }
  blkpg_partition change{};
  change.start = static_cast<long long>(grown.start_sectors * sector_bytes);
  change.length = static_cast<long long>(grown.size_sectors * sector_bytes);
  change.pno = device.partition;
  blkpg_ioctl_arg argument{};
  argument.op = BLKPG_RESIZE_PARTITION;
  argument.datalen = sizeof(change);
  argument.data = &change;
  if (::ioctl(disk.get(), BLKPG, &argument) != 0) return os_failure("resizing the partition");
  return true;
}

Result<bool> grow_ext4(const std::string& mount_point, const BlockDevice& device) {
  struct statfs now{};
  if (::statfs(mount_point.c_str(), &now) != 0)
    return os_failure("asking for the file system's size");
  auto partition = TRY(open_file(device.node(), O_RDONLY));
  std::uint64_t bytes = 0;
  if (::ioctl(partition.get(), BLKGETSIZE64, &bytes) != 0) return os_failure("asking for the size");
  auto found = TRY(probe(device));
  auto block_bytes = static_cast<std::uint64_t>(now.f_bsize);
  std::uint64_t blocks = bytes / block_bytes;
  if (found.size_bytes / block_bytes >= blocks) return false;
  auto root = TRY(open_file(mount_point, O_RDONLY | O_DIRECTORY));
  if (::ioctl(root.get(), ext4_resize, &blocks) != 0) return os_failure("growing the file system");
  return true;
}

}  // namespace tripod::boards
