#include "platform/linux/files/folder_reader.h"

#include <dirent.h>
#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <tuple>

#include "platform/base/check.h"
#include "platform/linux/descriptor.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {
namespace {

constexpr int folder_flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;

std::unexpected<Error> listing_failed(std::string_view path) {
  return std::unexpected(file_error(errno, "listing", path));
}

/// A descriptor of the same folder with a position of its own.
Descriptor reopen_folder(int folder) {
  const int flags = ::fcntl(folder, F_GETFL);
  if (flags < 0) return {};
  return Descriptor(::openat(folder, ".", folder_flags | (flags & O_NOATIME)));
}

/// `folder` has just been opened, or errno says why not.
Result<> visit_entries(Descriptor folder, std::string_view path,
                       const std::function<bool(const FolderEntry&)>& visit) {
  if (!folder) return listing_failed(path);
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(folder.get()),
                                                   [](DIR* each) { return ::closedir(each); });
  if (!stream) return listing_failed(path);
  std::ignore = folder.release();  // the stream owns it now
  for (errno = 0; const dirent* entry = ::readdir(stream.get()); errno = 0) {
    if (const std::string_view name = entry->d_name; name == "." || name == "..") continue;
    const bool may_be_folder = entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN;
    if (!visit({.name = entry->d_name, .may_be_folder = may_be_folder})) return {};
  }
  if (errno != 0) return listing_failed(path);
  return {};
}

os::Listing sorted_names(Descriptor folder, std::string_view path, std::size_t count_max) {
  CHECK(count_max > 0);
  std::vector<std::string> names;
  TRY(visit_entries(std::move(folder), path, [&](const FolderEntry& entry) {
    names.emplace_back(entry.name);
    return names.size() < count_max;
  }));
  std::ranges::sort(names);
  return names;
}

}  // namespace

Result<> read_folder(int folder, std::string_view path,
                     const std::function<bool(const FolderEntry&)>& visit) {
  return visit_entries(reopen_folder(folder), path, visit);
}

os::Listing names_in(int folder, std::string_view path, std::size_t count_max) {
  return sorted_names(reopen_folder(folder), path, count_max);
}

os::Listing names_in(const std::string& path, std::size_t count_max) {
  return sorted_names(Descriptor(::open(path.c_str(), folder_flags)), path, count_max);
}

}  // namespace tripod::linux_os
