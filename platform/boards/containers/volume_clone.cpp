// The part of PodGround that copies the folder of a persistent volume. Containers may write the
// source meanwhile, so no link in it is followed, and a copy counts only if nothing has changed.

#include "platform/boards/containers/volume_clone.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <format>
#include <map>
#include <memory>

#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr int clone_depth_max = 400;  // each level holds a descriptor
constexpr off_t clone_piece_bytes = 1 << 20;

/// It stays the same file, whatever becomes of its name.
std::string path_of_descriptor(const Descriptor& file) {
  return std::format("/proc/self/fd/{}", file.get());
}

/// Holes stay holes.
Result<> copy_content(const std::string& source, const std::string& target, off_t size) {
  const Descriptor from = TRY(open_file(source, O_RDONLY | O_NOATIME));
  const Descriptor to = TRY(open_file(target, O_WRONLY | O_CREAT | O_EXCL));
  for (off_t at = 0; at < size;) {
    at = ::lseek(from.get(), at, SEEK_DATA);
    if (at < 0 && errno == ENXIO) break;
    const off_t end = at < 0 ? at : ::lseek(from.get(), at, SEEK_HOLE);
    if (end < 0) return os_failure("reading the original of " + target);
    const off_t bytes = std::min(end - at, clone_piece_bytes);
    const auto offset = static_cast<std::uint64_t>(at);
    const Bytes piece = TRY(read_at(from.get(), offset, static_cast<std::size_t>(bytes)));
    TRY(write_at(to.get(), offset, piece));
    // Waits for the piece before this one: etcd's syncs must not queue behind many.
    if (::sync_file_range(to.get(), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) != 0)
      return os_failure("writing " + target);
    at += bytes;
  }
  if (::ftruncate(to.get(), size) != 0) return os_failure("writing " + target);
  return {};
}

Result<std::map<std::string, Bytes>> extended_attributes_of(const std::string& path) {
  std::string names(XATTR_LIST_MAX, '\0');
  const ssize_t size = ::listxattr(path.c_str(), names.data(), names.size());
  if (size < 0 && errno != ENOTSUP) return os_failure("listing the attributes of a file");
  names.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  std::map<std::string, Bytes> attributes;
  for (const std::string_view each : split(names, '\0')) {
    if (each.empty()) continue;
    const std::string name(each);
    std::string value(XATTR_SIZE_MAX, '\0');
    const ssize_t bytes = ::getxattr(path.c_str(), name.c_str(), value.data(), value.size());
    if (bytes < 0) return os_failure("reading the attribute " + name);
    attributes[name] = value.substr(0, static_cast<std::size_t>(bytes));
  }
  return attributes;
}

Result<> copy_extended_attributes(const std::string& source, const std::string& target) {
  const auto attributes = TRY(extended_attributes_of(source));
  for (const auto& [name, value] : attributes) {
    if (::lsetxattr(target.c_str(), name.c_str(), value.data(), value.size(), 0) != 0)
      return os_failure(std::format("copying the attribute {} to {}", name, target));
  }
  return {};
}

/// The owner comes first: a new one takes the setuid bit and capabilities away.
Result<> copy_metadata(const std::string& source, const struct stat& status,
                       const std::string& target) {
  if (::lchown(target.c_str(), status.st_uid, status.st_gid) != 0)
    return os_failure("setting the owner of " + target);
  if (!S_ISLNK(status.st_mode)) {
    if (::chmod(target.c_str(), status.st_mode & 07777) != 0)
      return os_failure("setting the mode of " + target);
    TRY(copy_extended_attributes(source, target));
  }
  const timespec times[] = {status.st_atim, status.st_mtim};
  if (::utimensat(AT_FDCWD, target.c_str(), times, AT_SYMLINK_NOFOLLOW) != 0)
    return os_failure("setting the times of " + target);
  return {};
}

/// An empty folder, if it is one.
Result<> copy_entry(const Descriptor& file, const struct stat& status, const std::string& target) {
  if (S_ISREG(status.st_mode))
    return copy_content(path_of_descriptor(file), target, status.st_size);
  int made = 0;
  if (S_ISLNK(status.st_mode)) {
    char link[PATH_MAX + 1] = {};
    made = ::readlinkat(file.get(), "", link, PATH_MAX) < 0 ? -1 : ::symlink(link, target.c_str());
  } else if (S_ISDIR(status.st_mode)) {
    made = ::mkdir(target.c_str(), 0700);
  } else {
    made = ::mknod(target.c_str(), status.st_mode, status.st_rdev);
  }
  if (made != 0) return os_failure("making " + target);
  return {};
}

class TreeWalk {
 public:
  /// A digest that changes with each file below `top`. They are copied unless `target` is empty.
  static Result<Bytes> run(const Descriptor& top, const std::string& target) {
    TreeWalk walk;
    TRY(walk.visit(top, target, 0));
    return walk.versions_.finish();
  }

 private:
  Result<> visit(const Descriptor& file, const std::string& target, int depth) {
    struct stat status{};
    if (::fstat(file.get(), &status) != 0) return os_failure("reading the volume");
    if (depth > clone_depth_max) return fail(ErrorCode::too_large, "its folders are too deep");
    versions_.update(std::format("{} {} {} {};", status.st_ino, status.st_size,
                                 status.st_ctim.tv_sec, status.st_ctim.tv_nsec));
    const bool copies = !target.empty();
    if (copies && !S_ISDIR(status.st_mode) && status.st_nlink > 1) {
      const auto [first, is_new] = linked_.try_emplace({status.st_dev, status.st_ino}, target);
      if (!is_new && ::link(first->second.c_str(), target.c_str()) != 0)
        return os_failure("linking " + target);
      if (!is_new) return {};
    }
    if (copies) TRY(copy_entry(file, status, target));
    if (S_ISDIR(status.st_mode)) {
      const std::vector<std::string> names = TRY(names_in(file.get(), "a folder of the volume"));
      for (const std::string& name : names) {
        const Descriptor inner(::openat(file.get(), name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
        if (!inner) return os_failure("opening " + name);
        TRY(visit(inner, copies ? std::format("{}/{}", target, name) : "", depth + 1));
      }
    }
    return copies ? copy_metadata(path_of_descriptor(file), status, target) : Result<>();
  }

  Sha256 versions_;
  std::map<std::pair<dev_t, ino_t>, std::string> linked_;  // the first copy of each
};

/// It skips what is a hole in both.
Result<bool> have_same_content(const Descriptor& one, const Descriptor& other, off_t size) {
  const Descriptor left = TRY(open_file(path_of_descriptor(one), O_RDONLY | O_NOATIME));
  const Descriptor right = TRY(open_file(path_of_descriptor(other), O_RDONLY | O_NOATIME));
  for (off_t at = 0; at < size; at += clone_piece_bytes) {
    off_t next = size;
    for (const int file : {left.get(), right.get()}) {
      const off_t data = ::lseek(file, at, SEEK_DATA);
      if (data < 0 && errno != ENXIO) return os_failure("reading a file of the volume");
      if (data >= 0) next = std::min(next, data);
    }
    at = next;
    const auto offset = static_cast<std::uint64_t>(at);
    const auto bytes = static_cast<std::size_t>(std::min(size - at, clone_piece_bytes));
    const Bytes expected = TRY(read_at(left.get(), offset, bytes));
    const Bytes found = TRY(read_at(right.get(), offset, bytes));
    if (expected != found) return false;
  }
  return true;
}

class TreeComparison {
 public:
  Result<> visit(const Descriptor& one, const Descriptor& other, const std::string& path,
                 int depth) {
    if (depth > clone_depth_max) return fail(ErrorCode::too_large, "its folders are too deep");
    const Entry expected = TRY(read_entry(one, path));
    const Entry found = TRY(read_entry(other, path));
    bool is_same = expected == found;
    if (is_same && expected.size > 0 && expected.first_name == path)
      is_same = TRY(have_same_content(one, other, expected.size));
    if (!is_same)
      return fail(ErrorCode::corrupt, std::format("the copy of {} differs from it", path));
    for (const std::string& name : expected.names) {
      const Descriptor left(::openat(one.get(), name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
      const Descriptor right(::openat(other.get(), name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
      if (!left || !right) return os_failure("opening " + name);
      TRY(visit(left, right, std::format("{}/{}", path, name), depth + 1));
    }
    return {};
  }

 private:
  struct Entry {
    std::tuple<mode_t, uid_t, gid_t, dev_t, time_t, long> status;
    off_t size = 0;          // of a regular file
    std::string first_name;  // of its hard links
    std::string target = {};
    std::vector<std::string> names = {};
    std::map<std::string, Bytes> attributes = {};

    bool operator==(const Entry&) const = default;
  };

  Result<Entry> read_entry(const Descriptor& file, const std::string& path) {
    struct stat status{};
    if (::fstat(file.get(), &status) != 0) return os_failure("reading " + path);
    Entry entry{{status.st_mode, status.st_uid, status.st_gid, status.st_rdev,
                 status.st_mtim.tv_sec, status.st_mtim.tv_nsec},
                S_ISREG(status.st_mode) ? status.st_size : 0,
                path};
    if (S_ISDIR(status.st_mode)) {
      entry.names = TRY(names_in(file.get(), "a folder of the volume"));
    } else if (status.st_nlink > 1) {
      entry.first_name =
          first_names_.try_emplace({status.st_dev, status.st_ino}, path).first->second;
    }
    if (S_ISLNK(status.st_mode)) {
      char link[PATH_MAX + 1] = {};
      if (::readlinkat(file.get(), "", link, PATH_MAX) < 0) return os_failure("reading " + path);
      entry.target = link;
    } else {
      entry.attributes = TRY(extended_attributes_of(path_of_descriptor(file)));
    }
    return entry;
  }

  std::map<std::pair<dev_t, ino_t>, std::string> first_names_;
};

}  // namespace

Result<> copy_unchanged(const std::string& source, const std::string& target) {
  const Descriptor top = TRY(open_file(source, O_PATH | O_DIRECTORY));
  const Result<Bytes> copied = TreeWalk::run(top, target);
  if (!copied && copied.error() != ErrorCode::not_found) return std::unexpected(copied.error());
  const Result<Bytes> now = TreeWalk::run(top, "");
  if (!now && now.error() != ErrorCode::not_found) return std::unexpected(now.error());
  if (!copied || !now || *copied != *now)
    return fail(ErrorCode::conflict, "the source has changed during the copy; stop its pods");
  const Descriptor copy = TRY(open_file(target, O_RDONLY | O_DIRECTORY));
  if (::syncfs(copy.get()) != 0) return os_failure("syncing " + target);
  return {};
}

Result<> compare_trees(const std::string& source, const std::string& copy) {
  const Descriptor one = TRY(open_file(source, O_PATH | O_DIRECTORY));
  const Descriptor other = TRY(open_file(copy, O_PATH | O_DIRECTORY));
  return TreeComparison().visit(one, other, ".", 0);
}

Result<> PodGround::clone_volume(const std::string& source, const std::string& path) {
  const std::string parent = path.substr(0, path.rfind('/'));
  const std::string partial = path + ".partial";
  if (TRY(os::empty_if_missing(names_in(path))).empty()) {
    TRY(make_folder(parent, 0700, {}));
    TRY(remove_tree(partial));
    Result<> copied = copy_unchanged(source, partial);
    if (copied && ::rename(partial.c_str(), path.c_str()) != 0)
      copied = os_failure("making " + path);
    if (!copied) {
      std::ignore = remove_tree(partial);
      return copied;
    }
  }
  const Descriptor folder = TRY(open_file(parent, O_RDONLY | O_DIRECTORY));
  if (::fsync(folder.get()) != 0) return os_failure("syncing " + parent);
  return {};
}

}  // namespace tripod::boards
