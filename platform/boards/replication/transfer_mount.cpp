#include "platform/boards/replication/transfer_mount.h"

#include <fcntl.h>
#include <fts.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <ctime>
#include <format>
#include <memory>

#include "platform/boards/disk/loop_mount.h"
#include "platform/boards/replication/file_system.h"
#include "platform/boards/replication/mapper.h"
#include "platform/boards/replication/notes.h"
#include "platform/boards/system/mounts.h"
#include "platform/os/replicas.h"

namespace tripod::boards::replication {
namespace {

/// Linux writes changed data and times after 35 s at the latest, unless the disk is behind.
constexpr time_t writeback_seconds_max = 600;

Result<LoopDevice> attach_data_of(const std::string& copy) {
  const auto file = TRY(open_file(copy, O_RDWR));
  return attach_loop(file, true, metadata_bytes);
}

Result<> mount_ext4(const LoopDevice& device, const std::string& point) {
  return mount(
      {.device = device.node, .point = point, .type = "ext4", .options = "errors=remount-ro"});
}

/// `live`: the same path in the mounted volume; empty if that is not mounted.
bool may_be_unsettled(const struct stat& saved, const std::string& live, time_t settled_before) {
  if (saved.st_ctime >= settled_before) return true;
  struct stat now{};
  return !live.empty() && (::lstat(live.c_str(), &now) != 0 || now.st_ino != saved.st_ino ||
                           now.st_ctime != saved.st_ctime);
}

Result<> mark_unsettled_files(const Layout& layout, std::string point) {
  const time_t settled_before = ::time(nullptr) - writeback_seconds_max;
  const bool is_live = is_mounted(layout);
  char* const roots[] = {point.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> walk(
      ::fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, nullptr),
      [](FTS* each) { return ::fts_close(each); });
  if (!walk) return os_failure("listing the snapshot");
  // What cannot be listed is left to the backup, which reports it.
  while (const FTSENT* entry = ::fts_read(walk.get())) {
    if (entry->fts_info != FTS_F) continue;
    const std::string live = is_live ? layout.mount_point() + (entry->fts_path + point.size()) : "";
    if (!may_be_unsettled(*entry->fts_statp, live, settled_before)) continue;
    // Setting the same mode changes only the ctime. An immutable file cannot have changed.
    if (::chmod(entry->fts_path, entry->fts_statp->st_mode & 07777) != 0 && errno != EPERM)
      return os_failure("marking a changed file in the snapshot");
  }
  return errno == 0 ? Result<>() : os_failure("listing the snapshot");
}

/// The storage agent's jobs take the same lock.
Result<Descriptor> lock_volume(const Layout& layout) {
  Descriptor lock = TRY(open_file(layout.run_path("lock"), O_RDONLY));
  if (::flock(lock.get(), LOCK_EX) != 0) return os_failure("locking " + layout.volume);
  return lock;
}

std::string kept_path(const Layout& layout, std::int64_t copy) {
  return std::format("{}/{}.{}.replaced.img", layout.orphans(), layout.volume, copy);
}

}  // namespace

Result<> release_snapshot(const Layout& layout) {
  const Descriptor lock = TRY(lock_volume(layout));
  return drop_snapshot(layout);
}

Result<> retake_snapshot(const Layout& layout) {
  const Descriptor lock = TRY(lock_volume(layout));
  return take_snapshot(layout);
}

Result<> flush_file_system(const Layout& layout) {
  if (!is_mounted(layout)) return {};
  const auto root = TRY(open_file(layout.mount_point(), O_RDONLY | O_DIRECTORY));
  if (::syncfs(root.get()) != 0) return os_failure("syncing " + layout.volume);
  return {};
}

Result<> mount_snapshot(const Layout& layout, const std::string& point) {
  const std::string node = layout.layer_node("snapshot");
  if (node.empty()) return fail(ErrorCode::not_found, "the volume has no snapshot on this board");
  const LoopDevice device = TRY(attach_data_of(node));
  TRY(mount_ext4(device, point));
  return mark_unsettled_files(layout, point);
}

Result<> mount_staged_copy(const Layout& layout, const std::string& point) {
  const LoopDevice device = TRY(attach_data_of(layout.file(os::staged_copy)));
  TRY(run_tool(format_command(device.node, true), std::chrono::hours(1)));
  return mount_ext4(device, point);
}

Result<> unmount_staged_copy(const std::string& point) {
  {
    const auto root = TRY(open_file(point, O_RDONLY | O_DIRECTORY));
    if (::syncfs(root.get()) != 0) return os_failure("syncing the restored files");
  }
  return unmount(point);
}

Result<std::string> keep_attached_copy(const Layout& layout) {
  const Descriptor lock = TRY(lock_volume(layout));
  const std::int64_t copy = layout.number("copy");
  if (copy == 0) return fail(ErrorCode::unavailable, "the volume is not attached on this board");
  if (is_mounted(layout)) return fail(ErrorCode::conflict, "the volume is mounted");
  TRY(keep_copy(layout, copy, "replaced"));
  return kept_path(layout, copy);
}

Result<> fill_staged_copy(const Layout& layout, const std::string& kept,
                          const std::function<void(std::uint64_t offset)>& on_progress) {
  if (kept == kept_path(layout, layout.number("copy")))
    return fail(ErrorCode::conflict, "those data are still the volume's own");
  const Descriptor source = TRY(open_file(kept, O_RDONLY));
  const Descriptor target = TRY(open_file(layout.file(os::staged_copy), O_WRONLY));
  const off_t end = ::lseek(source.get(), 0, SEEK_END);
  if (end < 0) return os_failure("reading " + kept);
  if (end > ::lseek(target.get(), 0, SEEK_END))
    return fail(ErrorCode::invalid, "those data are larger than the volume");
  for (std::uint64_t offset = metadata_bytes; std::cmp_less(offset, end);) {
    const auto size = static_cast<std::size_t>(
        std::min<std::uint64_t>(1 << 20, static_cast<std::uint64_t>(end) - offset));
    const Bytes data = TRY(read_at(source.get(), offset, size));
    if (data.find_first_not_of('\0') != Bytes::npos) TRY(write_at(target.get(), offset, data));
    // Waits for the piece before this one: etcd's syncs must not queue behind many.
    if (::sync_file_range(target.get(), 0, 0,
                          SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) != 0)
      return os_failure("writing a copy of " + layout.volume);
    offset += data.size();
    on_progress(offset - metadata_bytes);
  }
  if (::fsync(target.get()) != 0) return os_failure("syncing a copy of " + layout.volume);
  return {};
}

}  // namespace tripod::boards::replication
