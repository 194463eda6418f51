#pragma once
// Makes folders unreadable, as a bad block does.

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <cerrno>
#include <cstddef>
#include <functional>
#include <iterator>
#include <thread>

namespace tripod::linux_os {

inline constexpr const char* needs_seccomp = "it needs seccomp, which qemu-user does not offer";

/// Runs `work` in a thread in which each read of a folder fails. Returns false without seccomp.
inline bool run_with_unreadable_folders(const std::function<void()>& work) {
  sock_filter steps[] = {{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
                         {BPF_JMP | BPF_JEQ, 0, 1, SYS_getdents64},
                         {BPF_RET, 0, 0, SECCOMP_RET_ERRNO | EIO},
                         {BPF_RET, 0, 0, SECCOMP_RET_ALLOW}};
  const sock_fprog program{std::size(steps), steps};
  bool has_filter = false;
  std::thread([&] {
    has_filter = ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
                 ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
    if (has_filter) work();
  }).join();
  return has_filter;
}

}  // namespace tripod::linux_os
