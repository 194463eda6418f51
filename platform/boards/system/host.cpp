#include "platform/boards/system/host.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <climits>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/net/ip.h"
#include "platform/boards/system/files.h"
#include "platform/linux/files/tree_folder.h"

namespace tripod::boards {

Result<KernelLog> read_kernel_log(std::uint64_t first) {
  const Descriptor device = TRY(open_file("/dev/kmsg", O_RDONLY | O_NONBLOCK));
  KernelLog log{.next = first};
  std::array<char, 8192> buffer{};
  while (log.text.size() < (1U << 20)) {
    const ssize_t size = ::read(device.get(), buffer.data(), buffer.size());
    if (size < 0 && errno == EPIPE) continue;  // the record was overwritten
    if (size <= 0) break;
    // "PRIORITY,SEQUENCE,MICROSECONDS,FLAGS;MESSAGE\n" and lines of attributes.
    std::string_view record(buffer.data(), static_cast<std::size_t>(size));
    record = record.substr(0, record.find('\n'));
    const auto fields = split(record, ',');
    if (fields.size() < 4) continue;
    const std::uint64_t sequence = to_number<std::uint64_t>(fields[1]).value_or(0);
    if (sequence < first) continue;
    log.next = sequence + 1;
    log.text += std::format("[{:12.6f}] {}\n", to_number<double>(fields[2]).value_or(0) / 1e6,
                            record.substr(record.find(';') + 1));
  }
  return log;
}

Result<> remove_beneath(const std::string& folder, const std::string& relative) {
  Descriptor parent = TRY(open_file(folder, O_RDONLY | O_DIRECTORY));
  const auto names = split(relative, '/');
  for (const std::string_view& name : names) {
    if (name.empty() || name == "." || name == "..")
      return fail(ErrorCode::invalid, relative + ": expected a path without . and ..");
    const bool last = &name == &names.back();
    Descriptor next(::openat(parent.get(), std::string(name).c_str(),
                             O_PATH | O_NOFOLLOW | O_CLOEXEC | (last ? 0 : O_DIRECTORY)));
    if (!next) return os_failure(relative);
    if (!last) parent = std::move(next);
  }
  return linux_os::remove_tree(parent.get(), std::string(names.back()));
}

std::string real_path(const std::string& path) {
  std::array<char, PATH_MAX> resolved{};
  return ::realpath(path.c_str(), resolved.data()) != nullptr ? resolved.data() : "";
}

Result<FileFacts> describe_file(const std::string& path) {
  struct stat file{};
  int failed = ::lstat(path.c_str(), &file);
  const bool is_link = failed == 0 && S_ISLNK(file.st_mode);
  if (is_link) failed = ::stat(path.c_str(), &file);
  if (failed != 0) {
    const int number = errno;
    Error error = os_error(number, "examining " + path);
    if (number == ENOENT || number == ENOTDIR) error.code = ErrorCode::not_found;
    if (number == EIO || number == EBADMSG || number == EUCLEAN) error.code = ErrorCode::corrupt;
    return std::unexpected(std::move(error));
  }
  if (!S_ISREG(file.st_mode)) return fail(ErrorCode::not_found, path + " is no regular file");
  struct statfs system{};
  // FAT numbers its inodes anew at each mount, and stores times in steps of two seconds.
  const bool is_fat = ::statfs(path.c_str(), &system) == 0 && system.f_type == MSDOS_SUPER_MAGIC;
  return FileFacts{.stamp = is_fat
                                ? std::format("{} {}", file.st_size, file.st_mtim.tv_sec / 2)
                                : std::format("{} {}.{:09} {}", file.st_size, file.st_mtim.tv_sec,
                                              file.st_mtim.tv_nsec, file.st_ino),
                   .bytes = static_cast<std::uint64_t>(file.st_size),
                   .mode = file.st_mode & 0777U,
                   .target = is_link ? real_path(path) : path,
                   .device = file.st_dev};
}

Result<Descriptor> lock_path(const std::string& path) {
  Descriptor file = TRY(open_file(path, O_RDONLY));
  if (::flock(file.get(), LOCK_EX) != 0) return os_failure("locking " + path);
  return file;
}

Result<Descriptor> make_memory_file(BytesView content) {
  Descriptor file(::memfd_create("tripod", MFD_CLOEXEC));
  if (!file) return os_failure("making a file in memory");
  TRY(write_at(file.get(), 0, content));
  return file;
}

std::string path_of_open_file(const Descriptor& file) {
  return std::format("/proc/{}/fd/{}", ::getpid(), file.get());
}

void drop_cached_pages(const std::string& path) {
  if (const auto file = open_file(path, O_RDONLY))
    ::posix_fadvise(file->get(), 0, 0, POSIX_FADV_DONTNEED);
}

bool has_terminal() {
  return ::isatty(STDIN_FILENO) == 1;
}

std::string default_gateway() {
  const Bytes table = read_text("/proc/net/route").value_or("");
  for (const std::string_view line : split(table, '\n')) {
    const auto fields = split(line, '\t');
    if (fields.size() < 3 || fields[1] != "00000000") continue;
    const std::uint32_t gateway = to_number<std::uint32_t>(fields[2], 16).value_or(0);
    if (gateway != 0) return ipv4_of({reinterpret_cast<const char*>(&gateway), 4}).to_string();
  }
  return "";
}

Result<> use_private_mounts() {
  if (::unshare(CLONE_NEWNS) != 0 ||
      ::mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0) {
    return os_failure("making a mount namespace");
  }
  return {};
}

void end_with_parent() {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
}

void set_process_name(const char* name) {
  ::prctl(PR_SET_NAME, name);
}

bool run_shell(const std::string& command, const std::string& argument) {
  const char* const arguments[] = {"sh", "-c", command.c_str(), "sh", argument.c_str(), nullptr};
  pid_t pid = 0;
  int status = -1;
  return posix_spawn(&pid, "/bin/sh", nullptr, nullptr, const_cast<char* const*>(arguments),
                     environ) == 0 &&
         ::waitpid(pid, &status, 0) == pid && status == 0;
}

}  // namespace tripod::boards
