#include "platform/boards/replication/copy_file.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cstdio>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {
namespace {

std::string data_dir(const Layout& layout) {
  return layout.disk_root.substr(0, layout.disk_root.rfind('/'));
}

Result<std::uint64_t> spare_bytes(const Layout& layout) {
  struct statvfs disk{};
  if (::statvfs(layout.disk_root.c_str(), &disk) != 0 &&
      ::statvfs(data_dir(layout).c_str(), &disk) != 0)
    return os_failure("asking for the free space");
  return room_for_copies(std::uint64_t{disk.f_blocks} * disk.f_frsize,
                         std::uint64_t{disk.f_bavail} * disk.f_frsize);
}

/// In the form of `drbdmeta dump-md`: consistent, up to date, and with no block out of sync.
std::string zeroed_metadata(const os::ReplicaJob& job) {
  return std::format(
      "version \"v08\";\n"
      "uuid {{ 0x{0:016X}; 0x{1:016X}; 0x{1:016X}; 0x{1:016X}; flags 0x00000091; }}\n"
      "la-size-sect {2};\nbm-byte-per-bit 4096;\ndevice-uuid 0x{0:016X};\n"
      "la-peer-max-bio-size 1048576;\nal-stripes 1;\nal-stripe-size-4k 8;\nbm {{\n}}\n",
      job.generation, 0, job.bytes / 512);
}

Result<> fill(const Layout& layout, const std::string& file, const os::ReplicaJob& job) {
  TRY(open_file(file, O_WRONLY | O_CREAT | O_TRUNC));
  TRY(reserve(layout, file, job.bytes));
  TRY(run_tool(
      {drbdmeta, "--force", "-", "v08", file, "0", "create-md", "--initialize-bitmap=skip"}));
  if (job.verb == os::ReplicaJob::Verb::create_zeroed) {
    TRY(write_text(layout.run_path("metadata"), zeroed_metadata(job)));
    TRY(run_tool(
        {drbdmeta, "--force", "-", "v08", file, "0", "restore-md", layout.run_path("metadata")}));
  }
  return flush(file);
}

}  // namespace

Result<> check_file_system(const Layout& layout) {
  struct statfs disk{};
  if (::statfs(data_dir(layout).c_str(), &disk) != 0)
    return os_failure("reading " + data_dir(layout));
  if (disk.f_type == EXT4_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC) return {};
  return fail(ErrorCode::unsupported, data_dir(layout) + " is not on ext4 or XFS");
}

Result<> observe_files(const Layout& layout, std::int64_t copy, os::ReplicaState& state) {
  struct stat file{};
  state.exists = ::stat(layout.file(copy).c_str(), &file) == 0;
  if (!state.exists && errno != ENOENT) return os_failure("reading " + layout.file(copy));
  if (state.exists && file.st_size > metadata_bytes)
    state.reserved_bytes = static_cast<std::uint64_t>(file.st_size - metadata_bytes);
  const std::vector<std::string> names = TRY(os::empty_if_missing(names_in(layout.folder())));
  for (const std::string& name : names) {
    const std::string path = layout.folder() + "/" + name;
    if (path == layout.file(os::staged_copy)) state.has_transfer = true;
    if (const auto id = to_number<std::int64_t>(std::string_view(name).substr(0, name.find('.')));
        id && path == layout.file(*id))
      state.copies.insert(*id);
    if (name.ends_with(".img") && path != layout.file(copy) && ::stat(path.c_str(), &file) == 0)
      state.other_bytes += static_cast<std::uint64_t>(file.st_blocks) * 512;
  }
  state.spare_bytes = TRY(spare_bytes(layout));
  return {};
}

Result<> create_copy(const Layout& layout, const os::ReplicaJob& job) {
  TRY(make_folders(layout.folder(), 0700));
  if (job.copy == os::staged_copy) remove_staged(layout);
  const std::string staged = layout.folder() + "/new.img";
  Result<> made = fill(layout, staged, job);
  if (made && ::renameat2(AT_FDCWD, staged.c_str(), AT_FDCWD, layout.file(job.copy).c_str(),
                          RENAME_NOREPLACE) != 0)
    made = os_failure("renaming " + staged);
  ::unlink(staged.c_str());
  TRY(made);
  for (const std::string& folder : {layout.folder(), layout.disk_root, data_dir(layout)})
    TRY(flush(folder));
  return {};
}

Result<> reserve(const Layout& layout, const std::string& file, std::int64_t bytes) {
  // One at a time, or several volumes would count on the same free space.
  const auto lock = TRY(open_file(layout.disk_root, O_RDONLY));
  if (::flock(lock.get(), LOCK_EX) != 0) return os_failure("locking " + layout.disk_root);
  const auto opened = TRY(open_file(file, O_WRONLY));
  const off_t size = ::lseek(opened.get(), 0, SEEK_END);
  if (size < 0) return os_failure("asking for the size of " + file);
  const std::int64_t missing =
      metadata_bytes + bytes - std::max<std::int64_t>(size, metadata_bytes);
  if (missing <= 0) return {};
  const std::uint64_t spare = TRY(spare_bytes(layout));
  if (std::cmp_greater(missing, spare)) {
    return fail(ErrorCode::no_space,
                std::format("{} MiB are needed, and the disk has {} MiB for volumes", missing >> 20,
                            spare >> 20));
  }
  // The superblock, the activity log, and a bit for each 4 KiB.
  const std::int64_t used_metadata = std::min(metadata_bytes, (256 << 10) + bytes / 32768);
  if (::fallocate(opened.get(), 0, 0, used_metadata) != 0 ||
      ::fallocate(opened.get(), 0, metadata_bytes, bytes) != 0)
    return os_failure("allocating " + file);
  return flush(file);
}

Result<> commit_staged(const Layout& layout, std::int64_t copy) {
  const std::string staged = layout.file(os::staged_copy);
  if (::access(layout.file(copy).c_str(), F_OK) != 0) {
    TRY(flush(staged));
    if (::rename(staged.c_str(), layout.file(copy).c_str()) != 0)
      return os_failure("renaming " + staged);
  }
  return flush(layout.folder());
}

void remove_staged(const Layout& layout) {
  ::unlink(layout.file(os::staged_copy).c_str());
}

Result<> flush(const std::string& path) {
  const auto opened = TRY(open_file(path, O_RDONLY));
  if (::fsync(opened.get()) != 0) return os_failure("syncing " + path);
  return {};
}

Result<> set_synchronous(const std::string& file) {
  const auto opened = TRY(open_file(file, O_RDONLY));
  int flags = 0;
  if (::ioctl(opened.get(), FS_IOC_GETFLAGS, &flags) != 0)
    return os_failure("reading the attributes of " + file);
  flags |= FS_SYNC_FL;
  if (::ioctl(opened.get(), FS_IOC_SETFLAGS, &flags) != 0)
    return os_failure("setting the attributes of " + file);
  return flush(file);
}

Result<> prune(const Layout& layout, std::int64_t kept_copy) {
  for (const std::string& name : TRY(os::empty_if_missing(names_in(layout.folder())))) {
    const std::string path = layout.folder() + "/" + name;
    if (kept_copy != 0 && (!name.ends_with(".img") || path == layout.file(kept_copy))) continue;
    if (::unlink(path.c_str()) != 0) return os_failure("deleting " + path);
  }
  if (kept_copy == 0) ::rmdir(layout.folder().c_str());
  return {};
}

Result<> set_aside(const Layout& layout) {
  TRY(make_folders(layout.orphans(), 0700));
  if (::rename(layout.folder().c_str(), (layout.orphans() + "/" + layout.volume).c_str()) != 0)
    return os_failure("moving " + layout.folder());
  return {};
}

}  // namespace tripod::boards::replication
