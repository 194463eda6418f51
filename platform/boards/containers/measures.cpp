// The part of PodGround that measures: folders, disks, memory and traffic.

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/containers/namespaces.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/machine_state.h"
#include "platform/linux/files/folder_reader.h"

namespace tripod::boards {
namespace {

constexpr std::uint64_t block_bytes = 512;  // stat(2)
constexpr std::size_t depth_max = 100'000;
/// Folders that wait for their turn. Of more, the content is not counted: their names would fill
/// this program's memory.
constexpr std::size_t unvisited_max = 30'000;

/// A folder on the way from the top to the one that is being read.
struct Level {
  ino_t number = 0;
  std::vector<std::string> unvisited;  // its folders
};

Descriptor open_folder(int parent, const char* name) {
  return Descriptor(::openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

/// Also of a bind mount from the same file system, whose files count where they come from. It
/// does not ask the mounted file system, whose server may be away.
bool is_mount_root(int parent, const char* name) {
  struct statx facts{};
  return ::statx(parent, name, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, 0, &facts) == 0 &&
         (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

/// Counts the entries of one folder. A file with several names counts in part for each.
Level read_level(int folder, dev_t device, os::FolderUse& use, std::size_t& unvisited) {
  Level level;
  const auto count = [&](const char* name, bool is_itself) {
    struct stat facts{};
    if (::fstatat(folder, name, &facts, AT_SYMLINK_NOFOLLOW) != 0 || facts.st_dev != device) return;
    const bool is_folder = S_ISDIR(facts.st_mode);
    if (is_folder && !is_itself && unvisited < unvisited_max) {
      ++unvisited;
      level.unvisited.emplace_back(name);
      return;
    }
    if (is_itself) level.number = facts.st_ino;
    const std::uint64_t names = is_folder ? 1 : std::max<std::uint64_t>(facts.st_nlink, 1);
    use.bytes += static_cast<std::uint64_t>(facts.st_blocks) * block_bytes / names;
    ++use.inodes;
  };
  count(".", true);
  // The measurement is a lower bound: what cannot be read is not counted.
  std::ignore = linux_os::read_folder(folder, ".", [&](const linux_os::FolderEntry& entry) {
    if (!entry.may_be_folder || !is_mount_root(folder, entry.name)) count(entry.name, false);
    return true;
  });
  return level;
}

struct FileSampler {
  static constexpr int sample_depth_max = 32;

  bool (*is_skipped)(std::string_view);
  std::size_t entries_left;
  os::FileSample sample = {};

  /// A folder's own files come before those of its folders.
  void visit(const Descriptor& folder, int depth) {
    std::vector<std::string> below;
    std::ignore = linux_os::read_folder(folder.get(), ".", [&](const linux_os::FolderEntry& entry) {
      if (entries_left == 0) sample.has_more = true;
      if (entries_left == 0) return false;
      --entries_left;
      struct stat facts{};
      if (is_skipped(entry.name) || is_mount_root(folder.get(), entry.name) ||
          ::fstatat(folder.get(), entry.name, &facts, AT_SYMLINK_NOFOLLOW) != 0)
        return true;
      if (S_ISDIR(facts.st_mode) && depth < sample_depth_max) below.emplace_back(entry.name);
      const auto changed = std::chrono::seconds(facts.st_ctim.tv_sec) +
                           std::chrono::microseconds(facts.st_ctim.tv_nsec / 1000);
      if (S_ISREG(facts.st_mode))
        sample.files.push_back({static_cast<std::uint64_t>(facts.st_size), WallTime(changed)});
      return true;
    });
    for (const std::string& name : below) {
      if (const Descriptor inner = open_folder(folder.get(), name.c_str())) visit(inner, depth + 1);
    }
  }
};

/// The numbers of a line that has blanks between them.
std::vector<std::uint64_t> numbers_in(std::string_view line) {
  std::vector<std::uint64_t> numbers;
  for (std::string_view word : split(trim(line), ' '))
    if (const auto number = to_number<std::uint64_t>(word)) numbers.push_back(*number);
  return numbers;
}

/// Documentation/block/stat.rst of Linux has the columns.
void add_device(dev_t device, os::DiskFacts& facts) {
  std::string folder = std::format("/sys/dev/block/{}:{}", major(device), minor(device));
  if (read_text(folder + "/partition", 16)) folder += "/..";
  const auto columns = numbers_in(read_text(folder + "/stat", 512).value_or(""));
  if (columns.size() < 10) return;
  facts.device = trim(read_text(folder + "/dev", 32).value_or(""));
  facts.writes = columns[4];
  facts.write_wait_ms = columns[7];
  facts.busy_ms = columns[9];
}

}  // namespace

/// By descriptors, one at a time: a pod may make folders that are deeper than paths are long, and
/// may put links in their places meanwhile.
os::FolderUse PodGround::folder_use(const std::string& folder) {
  os::FolderUse use;
  Descriptor here = open_folder(AT_FDCWD, folder.c_str());
  struct stat facts{};
  if (!here || ::fstat(here.get(), &facts) != 0) return use;
  const dev_t device = facts.st_dev;
  std::size_t unvisited = 0;
  std::vector<Level> way{read_level(here.get(), device, use, unvisited)};
  while (true) {
    if (std::vector<std::string>& names = way.back().unvisited; !names.empty()) {
      Descriptor below = open_folder(here.get(), names.back().c_str());
      names.pop_back();
      --unvisited;
      if (!below || way.size() >= depth_max) continue;
      here = std::move(below);
      way.push_back(read_level(here.get(), device, use, unvisited));
      continue;
    }
    way.pop_back();
    if (way.empty()) return use;
    here = open_folder(here.get(), "..");
    // The folder was moved meanwhile. The next measurement finds it.
    if (::fstat(here.get(), &facts) != 0 || facts.st_ino != way.back().number) return use;
  }
}

os::FileSample PodGround::sample_files(const std::string& root, const std::string& path,
                                       bool (*is_skipped)(std::string_view),
                                       std::size_t entries_max) {
  Descriptor folder = open_folder(AT_FDCWD, root.c_str());
  for (const std::string_view name : split(path, '/')) {
    if (!folder || name == "..") return {};
    if (!name.empty()) folder = open_folder(folder.get(), std::string(name).c_str());
  }
  FileSampler sampler{is_skipped, entries_max};
  if (folder) sampler.visit(folder, 0);
  return sampler.sample;
}

os::DiskFacts PodGround::disk(const std::string& path) {
  struct statvfs system{};
  struct stat file{};
  if (::statvfs(path.c_str(), &system) != 0 || ::stat(path.c_str(), &file) != 0) return {};
  os::DiskFacts facts{
      .total_bytes = std::uint64_t{system.f_blocks} * system.f_frsize,
      .free_bytes = std::uint64_t{system.f_bavail} * system.f_frsize,
      .total_inodes = system.f_files,
      .free_inodes = system.f_favail,
      .used_bytes = std::uint64_t{system.f_blocks - system.f_bfree} * system.f_frsize};
  add_device(file.st_dev, facts);
  return facts;
}

std::uint64_t PodGround::memory_free_bytes() {
  return kib_in(read_text("/proc/meminfo", 512).value_or(""), "MemAvailable:") * 1024;
}

Result<os::PodTraffic> PodGround::traffic(const std::string& place) {
  const Inside inside = TRY(Inside::enter("net", place + "/net"));
  const Bytes table = TRY(read_text("/proc/thread-self/net/dev", 16 * 1024));
  constexpr std::string_view name = "eth0:";
  for (std::string_view line : split(table, '\n')) {
    if (!trim(line).starts_with(name)) continue;
    const auto columns = numbers_in(trim(line).substr(name.size()));
    if (columns.size() < 12) break;
    return os::PodTraffic{.received_bytes = columns[0],
                          .receive_errors = columns[2],
                          .sent_bytes = columns[8],
                          .send_errors = columns[10],
                          .received_packets = columns[1],
                          .receive_drops = columns[3],
                          .sent_packets = columns[9],
                          .send_drops = columns[11]};
  }
  return fail(ErrorCode::not_found, place + " has no interface eth0");
}

}  // namespace tripod::boards
