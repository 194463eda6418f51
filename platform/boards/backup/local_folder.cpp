#include "platform/boards/backup/local_folder.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cstdio>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/mounts.h"

namespace tripod::boards {

Result<> bind_for_reading(const std::string& folder, const std::string& point) {
  TRY(bind_folder(folder, point));
  if (::mount(nullptr, point.c_str(), nullptr,
              MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NODEV | MS_NOSYMFOLLOW, nullptr) != 0)
    return os_failure("restricting the mount of " + folder);
  return {};
}

Result<bool> is_bound_anywhere(const std::string& path) {
  const Bytes table = TRY(read_text(std::format("/proc/{}/mountinfo", ::getppid()), 16 << 20));
  const std::string name = path.substr(path.rfind('/'));
  for (const std::string_view line : split(table, '\n')) {
    // The fourth field is the folder that is mounted (proc_pid_mountinfo(5)).
    const auto fields = split(line, ' ');
    if (fields.size() > 3 && (fields[3].ends_with(name) || fields[3].contains(name + "/")))
      return true;
  }
  return false;
}

Result<> sync_file_system(const std::string& folder) {
  const Descriptor opened = TRY(open_file(folder, O_RDONLY | O_DIRECTORY));
  if (::syncfs(opened.get()) != 0) return os_failure("syncing " + folder);
  return {};
}

Result<> swap_in_folder(const std::string& staged, const std::string& path,
                        const std::function<Result<>()>& last_check) {
  const Descriptor folder = TRY(open_file(staged, O_RDONLY | O_DIRECTORY));
  if (::syncfs(folder.get()) != 0) return os_failure("syncing " + staged);
  if (last_check) TRY(last_check());
  const unsigned how = ::access(path.c_str(), F_OK) == 0 ? RENAME_EXCHANGE : RENAME_NOREPLACE;
  if (::renameat2(AT_FDCWD, staged.c_str(), AT_FDCWD, path.c_str(), how) != 0)
    return os_failure("replacing " + path);
  if (::syncfs(folder.get()) != 0) return os_failure("syncing " + path);
  return {};
}

}  // namespace tripod::boards
