#include "platform/boards/backup/folder_records.h"

#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>

#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr const char* origin_attribute = "trusted.tripod.origin";

}  // namespace

Result<std::vector<std::string>> first_names_in(const std::string& path, std::size_t count_max) {
  const Descriptor folder(::open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!folder && (errno == ENOENT || errno == ENOTDIR)) return {};
  if (!folder) return os_failure("listing " + path);
  return names_in(folder.get(), path, count_max);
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
