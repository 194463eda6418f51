#include "platform/boards/containers/namespaces.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace tripod::boards {
namespace {

std::string own(const char* kind) {
  return std::format("/proc/thread-self/ns/{}", kind);
}

int flag_of(std::string_view kind) {
  if (kind == "net") return CLONE_NEWNET;
  return kind == "ipc" ? CLONE_NEWIPC : CLONE_NEWUTS;
}

/// Those of a process that has just made them.
Result<> keep_namespaces(int pid, const std::string& folder, const std::string& map) {
  for (const char* file : {"uid_map", "gid_map"})
    TRY(write_text(std::format("/proc/{}/{}", pid, file), map));
  for (const char* kind : {"user", "net", "ipc", "uts"}) {
    const std::string path = std::format("{}/{}", folder, kind);
    drop_namespace(path);
    TRY(open_file(path, O_RDONLY | O_CREAT));
    const std::string source = std::format("/proc/{}/ns/{}", pid, kind);
    if (::mount(source.c_str(), path.c_str(), nullptr, MS_BIND, nullptr) != 0)
      return os_failure("keeping " + path);
  }
  return {};
}

}  // namespace

Result<Inside> Inside::enter(const char* kind, const std::string& path) {
  Descriptor before = TRY(open_file(own(kind), O_RDONLY));
  Descriptor wanted = TRY(open_file(path, O_RDONLY));
  if (::setns(wanted.get(), 0) != 0) return os_failure("entering " + path);
  return Inside(std::move(before));
}

Inside::~Inside() {
  if (before_ && ::setns(before_.get(), 0) != 0) ::_exit(70);  // lost: nothing here may go on
}

Result<> make_namespace(const char* kind, const std::string& path) {
  drop_namespace(path);
  TRY(open_file(path, O_RDONLY | O_CREAT));
  Descriptor before = TRY(open_file(own(kind), O_RDONLY));
  if (::unshare(flag_of(kind)) != 0) return os_failure(std::format("making a {} namespace", kind));
  const int kept = ::mount(own(kind).c_str(), path.c_str(), nullptr, MS_BIND, nullptr);
  const Error why = os_error(errno, "keeping " + path);
  if (::setns(before.get(), 0) != 0) ::_exit(70);
  if (kept != 0) return std::unexpected(why);
  return {};
}

/// By a child: a process with threads cannot change its user namespace.
Result<> make_user_namespaces(const std::string& folder, std::uint32_t first, std::uint32_t count) {
  const int parent = ::getpid();
  const int pid = ::fork();
  if (pid < 0) return os_failure("making a user namespace");
  if (pid == 0) {
    if (::unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS) != 0) ::_exit(errno);
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() == parent) ::kill(::getpid(), SIGSTOP);
    ::_exit(ESRCH);
  }
  int status = 0;
  while (::waitpid(pid, &status, WUNTRACED) < 0 && errno == EINTR) continue;
  if (!WIFSTOPPED(status))
    return std::unexpected(os_error(WEXITSTATUS(status), "making a user namespace"));
  const Result<> kept = keep_namespaces(pid, folder, std::format("0 {} {}\n", first, count));
  ::kill(pid, SIGKILL);
  while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) continue;
  return kept;
}

void hold_process_namespace() {
  ::signal(SIGCHLD, SIG_IGN);  // the kernel reaps them
  while (true) ::pause();
}

void drop_namespace(const std::string& path) {
  ::umount2(path.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  ::unlink(path.c_str());
}

}  // namespace tripod::boards
