#include "platform/linux/files/tree_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <format>
#include <vector>

#include "platform/linux/files/folder_reader.h"
#include "platform/linux/files/openat2.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {
namespace {

/// Of one folder, in memory at a time: a pod or an image can put millions of names into one.
constexpr std::size_t names_max = 4096;

std::unexpected<Error> failed(std::string_view doing, std::string_view path) {
  return std::unexpected(file_error(errno, doing, path));
}

std::string numbered(const std::string& place, unsigned number) {
  return std::format("{}{}{}", place, unfinished_mark, number);
}

Descriptor open_directory(int parent, const std::string& name) {
  return Descriptor(
      ::openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

/// Takes away what is mounted there; nothing that it holds.
bool uncover(int parent, const std::string& name) {
  const std::string path = std::format("/proc/self/fd/{}/{}", parent, name);
  return ::umount2(path.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) == 0;
}

/// Without what is mounted over it.
Descriptor open_bare(int parent, const std::string& name) {
  open_how how{};
  how.flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
  how.resolve = RESOLVE_NO_XDEV;
  while (true) {
    Descriptor folder(openat2(parent, name.c_str(), how));
    if (folder || errno != EXDEV || !uncover(parent, name)) return folder;
  }
}

bool remove_file(int parent, const std::string& name) {
  while (::unlinkat(parent, name.c_str(), 0) != 0) {
    if (errno != EBUSY || !uncover(parent, name)) return false;
  }
  return true;
}

}  // namespace

Result<TreeFolder> open_tree(const std::string& path, bool alone) {
  TreeFolder tree{path, open_directory(AT_FDCWD, path)};
  if (!tree.folder) return failed("opening", path);
  while (::flock(tree.folder.get(), alone ? LOCK_EX | LOCK_NB : LOCK_SH) != 0) {
    if (errno != EINTR) return fail(ErrorCode::conflict, std::format("{} is in use", path));
  }
  struct stat opened{};
  struct stat there{};
  if (::fstat(tree.folder.get(), &opened) != 0 || ::lstat(path.c_str(), &there) != 0 ||
      opened.st_ino != there.st_ino) {  // it went before the lock was had
    return fail(ErrorCode::not_found, std::format("{} was removed", path));
  }
  return tree;
}

Result<TreeFolder> make_unfinished(const std::string& place) {
  for (unsigned number = 0;; ++number) {
    const std::string path = numbered(place, number);
    if (::mkdir(path.c_str(), 0755) != 0) {
      if (errno == EEXIST) continue;
      return failed("making folder", path);
    }
    auto tree = open_tree(path, true);
    if (!tree) continue;  // somebody sweeps at this moment
    // Swept, and the name is another tree's.
    if (!TRY(names_in(tree->folder.get(), path, 1)).empty()) continue;
    if (::fchmod(tree->folder.get(), 0755) != 0) return failed("making folder", path);
    return tree;
  }
}

Result<> rename_tree(const std::string& from, const std::string& to) {
  if (::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) != 0) {
    return failed("renaming", from);
  }
  const Descriptor folder = open_directory(AT_FDCWD, to.substr(0, to.rfind('/') + 1) + ".");
  if (!folder || ::fsync(folder.get()) != 0) return failed("syncing the folder of", to);
  return {};
}

Result<> unfinish(const TreeFolder& tree) {
  for (unsigned number = 0;; ++number) {
    auto done = rename_tree(tree.path, numbered(tree.path, number));
    if (done || done.error() != ErrorCode::exists) return done;
  }
}

/// A tree may be deeper than descriptors or the stack would do: what is not empty moves up, until
/// all is near.
Result<> remove_tree(int parent, const std::string& name) {
  if (const std::size_t slash = name.rfind('/'); slash != std::string::npos) {
    const Descriptor above(
        ::openat(parent, name.substr(0, slash + 1).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (above) return remove_tree(above.get(), name.substr(slash + 1));
    if (errno == ENOENT) return {};
    return failed("removing", name);
  }
  if (remove_file(parent, name) || errno == ENOENT) return {};
  if (errno != EISDIR) return failed("removing", name);
  const Descriptor top = open_bare(parent, name);
  if (!top) return failed("removing", name);
  unsigned number = 0;
  while (true) {
    const std::vector<std::string> names = TRY(names_in(top.get(), name, names_max));
    if (names.empty()) break;
    for (const std::string& each : names) {
      if (remove_file(top.get(), each)) continue;
      const Descriptor folder = open_bare(top.get(), each);
      if (!folder) return failed("removing", each);
      const std::vector<std::string> inside = TRY(names_in(folder.get(), each, names_max));
      for (const std::string& below : inside) {
        if (::unlinkat(folder.get(), below.c_str(), 0) == 0) continue;
        if (::unlinkat(folder.get(), below.c_str(), AT_REMOVEDIR) == 0) continue;
        while (::renameat2(folder.get(), below.c_str(), top.get(),
                           std::format("{}", number++).c_str(), RENAME_NOREPLACE) != 0) {
          const bool covered = errno == EBUSY && uncover(folder.get(), below);
          if (!covered && errno != EEXIST) return failed("removing", below);
        }
      }
      if (::unlinkat(top.get(), each.c_str(), AT_REMOVEDIR) == 0) continue;
      // The next round takes the rest of a large folder.
      if (errno != ENOTEMPTY || inside.size() < names_max) return failed("removing", each);
    }
  }
  if (::unlinkat(parent, name.c_str(), AT_REMOVEDIR) != 0) return failed("removing", name);
  return {};
}

}  // namespace tripod::linux_os
