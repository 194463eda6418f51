#include "platform/boards/backup/snapshot/freezer.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <format>
#include <thread>

#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/boards/containers/groups.h"

namespace tripod::boards {
namespace {

using std::chrono::steady_clock;

constexpr Duration thaw_lead_max = Milliseconds(50);  // the thaw begins so long before the bound
constexpr Duration freezing_timeout = Milliseconds(250);
constexpr Duration kernel_tick_max = Milliseconds(10);
constexpr int watchdog_poll_ms = 5;

// These three functions allocate nothing, so they are safe after a fork.

void write_kernel_file(const char* path, std::string_view text) {
  const Descriptor file(::open(path, O_WRONLY | O_CLOEXEC));
  if (file) std::ignore = ::write(file.get(), text.data(), text.size());
}

bool is_first_version_freezer(std::string_view control_file) {
  return control_file.ends_with("/freezer.state");
}

/// A container that has ended has no such file.
void set_frozen(const std::string& control_file, bool frozen) {
  if (is_first_version_freezer(control_file)) {
    write_kernel_file(control_file.c_str(), frozen ? "FROZEN" : "THAWED");
  } else {
    write_kernel_file(control_file.c_str(), frozen ? "1" : "0");
  }
}

bool is_frozen_or_gone(const std::string& control_file) {
  if (is_first_version_freezer(control_file))
    return read_text(control_file).value_or("FROZEN").starts_with("FROZEN");
  const std::string events = control_file.substr(0, control_file.rfind('/')) + "/cgroup.events";
  return !read_text(events).value_or("").contains("frozen 0");
}

struct WatchdogPlan {
  std::vector<std::string> control_files = {};
  std::vector<std::string> markers = {};
  std::string frozen;
  std::string thawed;
  steady_clock::time_point deadline = {};
};

/// Sends the length of the pause to `socket`. It runs after the fork of a process with threads.
[[noreturn]] void run_freeze_watchdog(const WatchdogPlan& plan, int socket) {
  sigset_t all;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  ::setsid();
  ::prctl(PR_SET_NAME, "backup-pause");
  ::setpriority(PRIO_PROCESS, 0, -20);
  for (const char* score : {"0", "-1000"}) write_kernel_file("/proc/self/oom_score_adj", score);
  const auto began = steady_clock::now();
  for (const std::string& file : plan.control_files) set_frozen(file, true);
  const auto exists = [](const std::string& path) { return ::access(path.c_str(), F_OK) == 0; };
  pollfd parent{socket, POLLIN, 0};
  while (steady_clock::now() < plan.deadline && std::ranges::none_of(plan.markers, exists)) {
    if (::poll(&parent, 1, watchdog_poll_ms) > 0) break;
  }
  for (const std::string& file : plan.control_files) set_frozen(file, false);
  const Duration length = steady_clock::now() - began;
  ::rename(plan.frozen.c_str(), plan.thawed.c_str());
  ::send(socket, &length, sizeof length, MSG_NOSIGNAL);
  ::_exit(0);
}

/// `groups` is a /proc/PID/cgroup. Empty if that process is not in the container.
std::string freezer_of_container(std::string_view groups, const std::string& id) {
  const bool is_second = is_second_version();
  for (const std::string_view line : split(groups, '\n')) {
    const auto fields = split(line, ':');
    if (fields.size() < 3 || fields[1] != (is_second ? "" : "freezer")) continue;
    const std::size_t at = fields[2].find("/" + id);
    if (at == std::string_view::npos) continue;
    return std::format("/sys/fs/cgroup/{}{}/{}/{}", fields[1], fields[2].substr(0, at), id,
                       is_second ? "cgroup.freeze" : "freezer.state");
  }
  return "";
}

}  // namespace

bool mounts_for_writing(std::string_view mountinfo, std::string_view folder_name) {
  const std::string component = std::format("/{}/", folder_name);
  return std::ranges::any_of(split(mountinfo, '\n'), [&](std::string_view line) {
    // Root, mount point and options are the fourth to sixth fields (proc_pid_mountinfo(5)).
    const auto fields = split(line, ' ');
    if (fields.size() < 6 || !fields[5].starts_with("rw")) return false;
    // A node agent that mounts the host's folders sees the kubelet's mounts for other pods.
    const std::string_view point = fields[4];
    if (point.contains("/pods/") && (point.contains("/volumes/") || point.contains("/parts/")))
      return false;
    return std::format("{}/", fields[3]).contains(component) ||
           line.contains(std::format(" /dev/{} ", folder_name));
  });
}

Result<std::vector<FreezableContainer>> containers_writing_to(const std::string& run_folder,
                                                              const std::vector<std::string>& paths,
                                                              Stopping stopping) {
  std::vector<FreezableContainer> found;
  for (const std::string& id : TRY(os::empty_if_missing(names_in(run_folder + "/containers")))) {
    const std::string folder = std::format("{}/containers/{}", run_folder, id);
    const Bytes pid = read_text(folder + "/pid", 32).value_or("");
    if (pid.empty() || (stopping == Stopping::omitted &&
                        ::access((folder + std::string(stopping_marker)).c_str(), F_OK) == 0))
      continue;
    const auto of_process = [&](std::string_view name) {
      return read_text(std::format("/proc/{}/{}", trim(pid), name), 16 << 20).value_or("");
    };
    std::string control_file = freezer_of_container(of_process("cgroup"), id);
    const Bytes mounts = of_process("mountinfo");
    const auto is_written = [&](const std::string& path) {
      return mounts_for_writing(mounts, path.substr(path.rfind('/') + 1));
    };
    if (!control_file.empty() && std::ranges::any_of(paths, is_written))
      found.push_back({folder, std::move(control_file)});
  }
  return found;
}

void thaw_abandoned(const std::string& run_folder) {
  const std::string path = run_folder + std::string(frozen_record);
  const Descriptor record(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!record || ::flock(record.get(), LOCK_EX | LOCK_NB) != 0) return;
  const Result<Bytes> lines = read_text(path, 1 << 20);
  if (!lines) return;
  for (const std::string_view line : split(*lines, '\n')) set_frozen(std::string(line), false);
  ::rename(path.c_str(), (run_folder + std::string(thawed_record)).c_str());
}

Result<std::unique_ptr<ContainerPause>> ContainerPause::begin(
    const std::string& run_folder, const std::vector<FreezableContainer>& containers,
    Duration bound) {
  CHECK(bound > Duration() && !containers.empty());
  thaw_abandoned(run_folder);
  WatchdogPlan plan{.frozen = run_folder + std::string(frozen_record),
                    .thawed = run_folder + std::string(thawed_record)};
  for (const FreezableContainer& container : containers) {
    plan.control_files.push_back(container.control_file);
    plan.markers.push_back(container.folder + std::string(stopping_marker));
  }
  std::unique_ptr<ContainerPause> pause(new ContainerPause());
  pause->run_folder_ = run_folder;
  pause->control_files_ = plan.control_files;
  const std::string draft = plan.frozen + ".new";
  pause->record_ = TRY(open_file(draft, O_WRONLY | O_CREAT | O_TRUNC));
  TRY(write_at(pause->record_.get(), 0, join(plan.control_files, "\n")));
  int ends[2];
  if (::flock(pause->record_.get(), LOCK_EX | LOCK_NB) != 0 ||
      ::renameat2(AT_FDCWD, draft.c_str(), AT_FDCWD, plan.frozen.c_str(), RENAME_NOREPLACE) != 0 ||
      ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return os_failure("preparing the pause");
  pause->socket_ = Descriptor(ends[0]);
  const Descriptor other_end(ends[1]);
  pause->began_ = steady_clock::now();
  pause->deadline_ = plan.deadline = pause->began_ + bound - std::min(thaw_lead_max, bound / 4);
  pause->watchdog_ = ::fork();
  if (pause->watchdog_ < 0) return os_failure("starting the watchdog of the pause");
  if (pause->watchdog_ == 0) {
    pause->socket_.reset();
    run_freeze_watchdog(plan, other_end.get());
  }
  const auto until = std::min(plan.deadline, pause->began_ + freezing_timeout);
  while (steady_clock::now() < until && !std::ranges::all_of(plan.control_files, is_frozen_or_gone))
    std::this_thread::sleep_for(Milliseconds(1));
  // A scan does not trust a ctime of the current tick, and would need a second round.
  std::this_thread::sleep_for(kernel_tick_max);
  return pause;
}

ContainerPause::~ContainerPause() {
  if (record_) end();
}

bool ContainerPause::has_timed_out() const {
  return steady_clock::now() >= deadline_;
}

bool ContainerPause::is_intact() const {
  return std::ranges::all_of(control_files_, [](const std::string& file) {
    const Bytes state = read_text(file).value_or("");
    return state.starts_with("FROZEN") || state.starts_with("FREEZING") || state.starts_with('1');
  });
}

Duration ContainerPause::end() {
  CHECK(record_.get() >= 0);
  Duration length = steady_clock::now() - began_;
  if (watchdog_ > 0) {
    ::shutdown(socket_.get(), SHUT_WR);
    while (::waitpid(watchdog_, nullptr, 0) < 0 && errno == EINTR) continue;
    ::recv(socket_.get(), &length, sizeof length, MSG_DONTWAIT);
  }
  record_.reset();
  thaw_abandoned(run_folder_);
  return length;
}

}  // namespace tripod::boards
