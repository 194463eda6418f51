#pragma once
// openat2(2), for which glibc 2.41 has no wrapper.

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace tripod::linux_os {

/// Returns a descriptor, or -1 with errno.
inline int openat2(int folder, const char* path, open_how how) {
  // Without this flag, a 32-bit kernel refuses files of 2 GiB or more. O_PATH does not allow it.
  if ((how.flags & O_PATH) == 0) how.flags |= O_LARGEFILE;
  return static_cast<int>(::syscall(SYS_openat2, folder, path, &how, sizeof how));
}

}  // namespace tripod::linux_os
