#include "platform/linux/files/working_directory.h"

#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {

Result<> work_in_directory(const std::string& path) {
  int status = uv_chdir(path.c_str());
  if (status == 0) status = uv_os_setenv("TMPDIR", path.c_str());
  if (status == 0) return {};
  return std::unexpected(uv_error(status, path));
}

}  // namespace tripod::linux_os
