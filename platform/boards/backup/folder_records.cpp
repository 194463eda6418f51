#include "platform/boards/backup/folder_records.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr const char* origin_attribute = "trusted.tripod.origin";

}  // namespace

Result<std::vector<std::string>> first_names_in(const std::string& path, std::size_t count_max) {
  std::vector<std::string> names;
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir(path.c_str()), ::closedir);
  if (!folder && (errno == ENOENT || errno == ENOTDIR)) return names;
  if (!folder) return os_failure("listing " + path);
  while (names.size() < count_max) {
    errno = 0;
    const dirent* entry = ::readdir(folder.get());
    if (entry == nullptr && errno != 0) return os_failure("listing " + path);
    if (entry == nullptr) break;
    if (const std::string_view name = entry->d_name; name != "." && name != "..")
      names.emplace_back(name);
  }
  return names;
}

Bytes read_origin_record(const std::string& folder) {
  Bytes record(1024, '\0');
  const ssize_t size = ::getxattr(folder.c_str(), origin_attribute, record.data(), record.size());
  record.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
  return record;
}

Result<> write_origin_record(const std::string& folder, BytesView record) {
  const Descriptor opened = TRY(open_file(folder, O_RDONLY | O_DIRECTORY));
  if (::fsetxattr(opened.get(), origin_attribute, record.data(), record.size(), 0) == 0 &&
      ::fsync(opened.get()) == 0)
    return {};
  const auto failure = os_failure("recording the origin of " + folder);
  ::fremovexattr(opened.get(), origin_attribute);
  return failure;
}

}  // namespace tripod::boards
