#include "platform/linux/files/tree_writer.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <format>

#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/linux/files/openat2.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {
namespace {

// Goes to the disk at once: somebody else's sync waits for no more than that.
constexpr std::uint64_t portion_bytes = 8 * 1024 * 1024;
constexpr std::uint64_t entry_bytes = 4096;  // what one counts for, beside its content
// Folders beyond this keep the time at which they were unpacked.
constexpr std::size_t folder_times_bytes_max = 8 * 1024 * 1024;
constexpr std::size_t folder_time_overhead_bytes = 96;
constexpr unsigned folder_mode = 0755;  // of those that the tree does not mention

std::unexpected<Error> failed(std::string_view doing, std::string_view path) {
  return std::unexpected(file_error(errno, doing, path));
}

/// "./a//b/../c" -> "a/c".
Result<std::string> clean(std::string_view path) {
  std::vector<std::string_view> parts;
  for (const std::string_view part : split(path, '/')) {
    if (part.empty() || part == ".") continue;
    if (part != "..") {
      parts.push_back(part);
    } else if (parts.empty()) {
      return fail(ErrorCode::invalid, std::format("\"{}\" leads out of its tree", path));
    } else {
      parts.pop_back();
    }
  }
  return join(parts, "/");
}

std::pair<std::string, std::string> parent_and_name(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return {"", path};
  return {path.substr(0, slash), path.substr(slash + 1)};
}

std::array<timespec, 2> times_of(std::int64_t seconds, std::int32_t nanoseconds) {
  const timespec changed{.tv_sec = static_cast<time_t>(seconds), .tv_nsec = nanoseconds};
  return {changed, changed};
}

Result<> set_attributes(int descriptor, const os::TreeEntry& entry) {
  // A new owner takes capabilities and set-user-id bits away: hence the order.
  if (::fchown(descriptor, entry.user, entry.group) != 0) return failed("giving away", entry.path);
  for (const auto& [name, value] : entry.attributes) {
    if (::fsetxattr(descriptor, name.c_str(), value.data(), value.size(), 0) == 0) continue;
    if (errno != ENOTSUP) return failed(std::format("setting {} of", name), entry.path);
  }
  if (::fchmod(descriptor, entry.mode) != 0) return failed("changing the mode of", entry.path);
  return {};
}

Result<> hide_below(int place, std::string_view path) {
  // What was opened as a place alone has no attributes.
  const Descriptor folder(::openat(place, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder || ::fsetxattr(folder.get(), "trusted.overlay.opaque", "y", 1, 0) != 0)
    return failed("hiding what is below", path);
  return {};
}

}  // namespace

DirectoryWriter::~DirectoryWriter() {
  if (!finished_) std::ignore = remove_tree(AT_FDCWD, root_.path);
}

Descriptor DirectoryWriter::open_existing(const std::string& path) const {
  if (path.empty()) return Descriptor(::fcntl(root_.folder.get(), F_DUPFD_CLOEXEC, 0));
  open_how how{};
  how.flags = O_PATH | O_DIRECTORY | O_CLOEXEC;
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  return Descriptor(openat2(root_.folder.get(), path.c_str(), how));
}

Result<Descriptor> DirectoryWriter::make_folder(int parent, const std::string& path) {
  TRY(count(entry_bytes));
  const std::string name = parent_and_name(path).second;
  // A whiteout may stand there: what comes below it is new.
  struct stat there{};
  const bool hidden = ::fstatat(parent, name.c_str(), &there, AT_SYMLINK_NOFOLLOW) == 0 &&
                      S_ISCHR(there.st_mode) && ::unlinkat(parent, name.c_str(), 0) == 0;
  if (::mkdirat(parent, name.c_str(), folder_mode) != 0 && errno != EEXIST)
    return failed("making folder", path);
  Descriptor folder = open_existing(path);
  if (!folder) return failed("opening folder", path);
  if (hidden) TRY(hide_below(folder.get(), path));
  if (!hidden) implied_.add(path);
  return folder;
}

/// This only computes a name. The kernel keeps each use of it inside the tree (open_existing()).
Result<std::string> DirectoryWriter::resolve_links(const std::string& path) const {
  constexpr int jumps_max = 64;  // links and "..": each walks from the root again
  std::string resolved;
  Descriptor parent = open_existing(resolved);  // empty if `resolved` does not exist
  std::string rest = path;
  std::array<char, PATH_MAX> target{};
  for (int jumps = 0, steps = 0; !rest.empty(); ++steps) {
    if (jumps > jumps_max || steps > PATH_MAX)
      return std::unexpected(file_error(ELOOP, "opening folder", path));
    const std::string name = rest.substr(0, rest.find('/'));
    rest.erase(0, name.size() + 1);
    if (name == "..") {
      resolved = parent_and_name(resolved).first;
      parent = open_existing(resolved);
      ++jumps;
    }
    if (name.empty() || name == "." || name == "..") continue;
    const ssize_t size =
        parent ? ::readlinkat(parent.get(), name.c_str(), target.data(), target.size()) : -1;
    if (size <= 0) {
      resolved += resolved.empty() ? name : "/" + name;
      constexpr int flags = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
      if (parent) parent = Descriptor(::openat(parent.get(), name.c_str(), flags));
      continue;
    }
    ++jumps;
    if (target.front() == '/') resolved.clear();
    parent = open_existing(resolved);
    rest.insert(0, std::string(target.data(), static_cast<std::size_t>(size)) + "/");
  }
  return resolved;
}

/// Without recursion: a path can have two thousand components.
Result<Descriptor> DirectoryWriter::open_folder(const std::string& wanted) {
  if (Descriptor present = open_existing(wanted)) return present;
  const std::string path = TRY(resolve_links(wanted));
  std::string existing = path;
  Descriptor folder = open_existing(existing);
  while (!folder) {
    if (existing.empty() || (errno != ENOENT && errno != ENOTDIR))
      return failed("opening folder", existing);
    existing = parent_and_name(existing).first;
    folder = open_existing(existing);
  }
  for (std::size_t end = existing.size(); end < path.size();) {
    end = std::min(path.find('/', end + 1), path.size());
    folder = TRY(make_folder(folder.get(), path.substr(0, end)));
  }
  return folder;
}

Result<DirectoryWriter::Spot> DirectoryWriter::spot(const std::string& path) {
  const std::string cleaned = TRY(clean(path));
  auto [parent, name] = parent_and_name(cleaned);
  if (!near_ || parent != near_path_) {
    near_.reset();
    near_ = TRY(open_folder(parent));
    near_path_ = std::move(parent);
  }
  return Spot{near_.get(), std::move(name)};
}

Result<DirectoryWriter::Room> DirectoryWriter::make_room(const Spot& spot, bool for_directory) {
  struct stat there{};
  if (::fstatat(spot.folder, spot.name.c_str(), &there, AT_SYMLINK_NOFOLLOW) != 0) {
    if (errno == ENOENT) return Room::free;
    return failed("looking at", spot.name);
  }
  if (for_directory && S_ISDIR(there.st_mode)) return Room::has_directory;
  TRY(remove_tree(spot.folder, spot.name));
  return S_ISCHR(there.st_mode) ? Room::hidden_before : Room::free;
}

Result<> DirectoryWriter::add(const os::TreeEntry& entry) {
  using enum os::TreeEntry::Kind;
  TRY(finish_file());
  TRY(count(entry_bytes));
  for (const auto& [name, value] : entry.attributes) TRY(count(name.size() + value.size()));
  const Spot spot = TRY(this->spot(entry.path));
  if (entry.kind == directory) return add_directory(spot, entry);
  if (spot.name.empty()) {
    return fail(ErrorCode::invalid, "the root of a tree is something else than a directory");
  }
  if (entry.kind == hard_link) return add_link(spot, entry);
  TRY(make_room(spot, false));
  const char* name = spot.name.c_str();
  if (entry.kind == file) {
    file_ = Descriptor(
        ::openat(spot.folder, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file_) return failed("making", entry.path);
    last_ = entry;
    return {};
  }
  const int made = entry.kind == pipe ? ::mkfifoat(spot.folder, name, 0600)
                                      : ::symlinkat(entry.target.c_str(), spot.folder, name);
  if (made != 0) return failed("making", entry.path);
  const auto times = times_of(entry.changed_s, entry.changed_ns);
  if (::fchownat(spot.folder, name, entry.user, entry.group, AT_SYMLINK_NOFOLLOW) != 0 ||
      (entry.kind == pipe && ::fchmodat(spot.folder, name, entry.mode, 0) != 0) ||
      ::utimensat(spot.folder, name, times.data(), AT_SYMLINK_NOFOLLOW) != 0) {
    return failed("giving away", entry.path);
  }
  return {};
}

Result<> DirectoryWriter::add_directory(const Spot& spot, const os::TreeEntry& entry) {
  Descriptor folder;
  if (spot.name.empty()) {
    folder = TRY(open_folder(""));
  } else {
    const Room room = TRY(make_room(spot, true));
    if (room != Room::has_directory && ::mkdirat(spot.folder, spot.name.c_str(), 0700) != 0)
      return failed("making folder", entry.path);
    folder = Descriptor(
        ::openat(spot.folder, spot.name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!folder) return failed("opening folder", entry.path);
    if (room == Room::hidden_before) TRY(hide_below(folder.get(), entry.path));
  }
  implied_.remove(TRY(clean(entry.path)));
  if (folder_times_bytes_ < folder_times_bytes_max) {
    std::string path = TRY(clean(entry.path));
    folder_times_bytes_ += path.capacity() + folder_time_overhead_bytes;
    folder_times_.emplace_back(std::move(path), std::pair(entry.changed_s, entry.changed_ns));
  }
  return set_attributes(folder.get(), entry);
}

Result<> DirectoryWriter::add_link(const Spot& spot, const os::TreeEntry& entry) {
  const std::string target = TRY(clean(entry.target));
  if (target == TRY(clean(entry.path))) return {};
  const auto [above, name] = parent_and_name(target);
  const Descriptor parent = TRY(open_folder(above));
  struct stat there{};
  if (::fstatat(parent.get(), name.c_str(), &there, AT_SYMLINK_NOFOLLOW) != 0 ||
      S_ISDIR(there.st_mode)) {
    return fail(ErrorCode::invalid, std::format("{}: a hard link to {}, which is no file there",
                                                entry.path, entry.target));
  }
  TRY(make_room(spot, false));
  if (::linkat(parent.get(), name.c_str(), spot.folder, spot.name.c_str(), 0) != 0)
    return failed("linking", entry.path);
  return {};
}

Result<> DirectoryWriter::append(BytesView content) {
  CHECK(file_, "content without a file");
  TRY(count(content.size()));
  while (!content.empty()) {
    const ssize_t written = ::write(file_.get(), content.data(), content.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return failed("writing", last_.path);
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

Result<> DirectoryWriter::finish_file() {
  if (!file_) return {};
  const Descriptor file = std::move(file_);
  TRY(set_attributes(file.get(), last_));
  if (::futimens(file.get(), times_of(last_.changed_s, last_.changed_ns).data()) != 0)
    return failed("dating", last_.path);
  return {};
}

Result<> DirectoryWriter::count(std::uint64_t bytes) {
  unsynced_bytes_ += bytes;
  if (unsynced_bytes_ < portion_bytes) return {};
  unsynced_bytes_ = 0;
  if (::syncfs(root_.folder.get()) != 0) return failed("syncing", root_.path);
  struct statvfs disk{};
  if (::fstatvfs(root_.folder.get(), &disk) != 0) return failed("measuring the disk of", place_);
  // Some file systems do not count their files.
  if (disk.f_bavail < disk.f_blocks / 100 * spare_percent ||
      disk.f_favail < disk.f_files / 100 * spare_percent) {
    return fail(ErrorCode::no_space,
                std::format("less than {} % of the disk is left", spare_percent));
  }
  return {};
}

Result<> DirectoryWriter::hide(const std::string& path) {
  TRY(finish_file());
  TRY(count(entry_bytes));
  const Spot spot = TRY(this->spot(path));
  if (spot.name.empty()) return hide_content(path);
  if (::mknodat(spot.folder, spot.name.c_str(), S_IFCHR, makedev(0, 0)) == 0) return {};
  if (errno != EEXIST) return failed("hiding", path);
  const Descriptor folder(
      ::openat(spot.folder, spot.name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  return folder ? hide_below(folder.get(), path) : Result<>();
}

Result<> DirectoryWriter::hide_content(const std::string& path) {
  TRY(finish_file());
  const std::string cleaned = TRY(clean(path));
  return hide_below(TRY(open_folder(cleaned)).get(), path);
}

Result<> DirectoryWriter::finish() {
  TRY(finish_file());
  for (const auto& [path, changed] : folder_times_) {
    const Spot spot = TRY(this->spot(path));
    const auto times = times_of(changed.first, changed.second);
    const char* name = spot.name.empty() ? "." : spot.name.c_str();
    std::ignore = ::utimensat(spot.folder, name, times.data(), AT_SYMLINK_NOFOLLOW);
  }
  near_.reset();
  implied_.save(root_.folder.get());
  if (::syncfs(root_.folder.get()) != 0) return failed("syncing", root_.path);
  while (true) {
    auto renamed = rename_tree(root_.path, place_);
    if (renamed) break;
    if (renamed.error() != ErrorCode::exists) return renamed;
    auto other = open_tree(place_, false);
    if (!other && other.error() == ErrorCode::not_found) continue;       // discarded meanwhile
    const TreeFolder own = std::exchange(root_, TRY(std::move(other)));  // locked against sweeps
    finished_ = true;
    return remove_tree(AT_FDCWD, own.path);
  }
  finished_ = true;
  root_.path = place_;
  ::flock(root_.folder.get(), LOCK_SH);
  return {};
}

}  // namespace tripod::linux_os
