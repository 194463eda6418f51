#include "platform/linux/descendants.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <format>
#include <set>

#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/linux/files/file_storage.h"
#include "platform/os/listing.h"

namespace tripod::linux_os {
namespace {

constexpr int process_scans_max = 8;

std::string proc_link(const std::string& path) {
  std::array<char, 64> text{};
  const ssize_t size = ::readlink(path.c_str(), text.data(), text.size());
  return {text.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
}

Bytes proc_text(const std::string& path) {
  return FileStorage().read_file(path, 4096).value_or("");
}

/// The oldest first. The kernel assigns ids in a cycle, and unsigned differences keep its order.
std::vector<int> processes_since(int first) {
  const auto names = os::empty_on_error(FileStorage().list("/proc"));
  const auto last = to_number<int>(trim(proc_text("/proc/sys/kernel/ns_last_pid")));
  const auto position = [first](int pid) { return static_cast<unsigned>(pid - first); };
  std::vector<int> pids;
  for (const std::string& name : names) {
    const auto pid = to_number<int>(name);
    if (pid && (!last || position(*pid) <= position(*last))) pids.push_back(*pid);
  }
  std::ranges::sort(pids, {}, position);
  return pids;
}

bool is_descendant(int pid, const Ancestor& ancestor, const std::set<int>& known) {
  if (ancestor.session > 0 && ::getsid(pid) == ancestor.session) return true;
  for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) {
    const std::string output = proc_link(std::format("/proc/{}/fd/{}", pid, stream));
    if (!output.empty() && std::ranges::contains(ancestor.outputs, output)) return true;
  }
  // proc(5): "PID (NAME) STATE PARENT ...", where NAME may contain any character.
  const Bytes status = proc_text(std::format("/proc/{}/stat", pid));
  const auto fields = split(BytesView(status).substr(status.rfind(')') + 1), ' ');
  return fields.size() > 2 && known.contains(to_number<int>(fields[2]).value_or(0));
}

}  // namespace

std::string output_name(int descriptor) {
  return proc_link(std::format("/proc/self/fd/{}", descriptor));
}

void kill_descendants(const Ancestor& ancestor) {
  CHECK(ancestor.pid > 1);
  // The /proc of another PID namespace has other ids.
  const bool has_own_proc = to_number<int>(proc_link("/proc/self")) == ::getpid();
  // A stopped process starts no further children, and stays the parent of those that it has.
  std::set<int> stopped;
  for (int scan = 0; has_own_proc && scan < process_scans_max; ++scan) {
    const std::size_t before = stopped.size();
    for (const int pid : processes_since(ancestor.pid)) {
      if (stopped.contains(pid) || !is_descendant(pid, ancestor, stopped)) continue;
      ::kill(pid, SIGSTOP);
      stopped.insert(pid);
    }
    if (stopped.size() == before) break;
  }
  if (ancestor.session > 1) ::kill(-ancestor.session, SIGKILL);
  for (const int pid : stopped) ::kill(pid, SIGKILL);
}

}  // namespace tripod::linux_os
