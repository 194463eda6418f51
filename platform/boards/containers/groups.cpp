#include "platform/boards/containers/groups.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr std::string_view root = "/sys/fs/cgroup";
constexpr std::uint64_t no_limit = std::uint64_t{1} << 60;  // version 1 says a number near 2^63

/// Where the group is: one folder, or one for each controller.
os::Listing folders_of(const std::string& group) {
  if (is_second_version()) return std::vector{std::string(root) + group};
  std::vector<std::string> folders;
  for (const std::string& controller : TRY(os::empty_if_missing(names_in(std::string(root))))) {
    if (controller != "unified") folders.push_back(std::format("{}/{}{}", root, controller, group));
  }
  return folders;
}

Bytes text_in(const std::string& file) {
  return read_text(file, 16 * 1024).value_or("");
}

/// The number behind `key` at the beginning of a line.
std::uint64_t number_behind(std::string_view text, std::string_view key) {
  for (std::string_view line : split(text, '\n')) {
    if (!line.starts_with(key)) continue;
    line.remove_prefix(key.size());
    return to_number<std::uint64_t>(trim(line)).value_or(0);
  }
  return 0;
}

/// The number in a file; behind `key` in one of many lines.
std::uint64_t number_in(const std::string& file, std::string_view key = {}) {
  return number_behind(text_in(file), key);
}

/// The sum of the numbers behind each `key`: there is one for every disk.
std::uint64_t sum_behind(std::string_view text, std::string_view key) {
  std::uint64_t sum = 0;
  for (std::size_t at; (at = text.find(key)) != text.npos;) {
    text.remove_prefix(at + key.size());
    sum += take_number<std::uint64_t>(text).value_or(0);
  }
  return sum;
}

os::Listing groups_below(const std::string& folder) {
  std::vector<std::string> found;
  for (const std::string& name : TRY(os::empty_if_missing(names_in(folder)))) {
    std::string path = std::format("{}/{}", folder, name);
    struct stat facts{};
    if (::lstat(path.c_str(), &facts) == 0 && S_ISDIR(facts.st_mode))
      found.push_back(std::move(path));
  }
  return found;
}

std::uint64_t without(std::uint64_t whole, std::uint64_t part) {
  return whole > part ? whole - part : 0;
}

std::string limit_text(std::uint64_t limit, std::string_view none) {
  return limit == 0 ? std::string(none) : std::to_string(limit);
}

/// The kernel's scale from 1 to 10,000 for shares from 2 to 262,144, as runtimes have it.
std::uint64_t weight_of(std::uint64_t shares) {
  constexpr std::uint64_t least = 2;
  return 1 + (std::clamp<std::uint64_t>(shares, least, 262'144) - least) * 9'999 / 262'142;
}

/// The period is the kernel's default. A kernel without CPU quotas has none to lift.
Result<> write_cpu_quota(const std::string& file, std::uint64_t quota_us, std::string_view none) {
  if (quota_us == 0 && ::access(file.c_str(), F_OK) != 0) return {};
  return write_text(file, limit_text(quota_us, none));
}

/// Controllers are handed on from above, group by group.
Result<> bound_second(const std::string& group, const os::GroupLimits& limits) {
  std::string folder(root);
  for (std::size_t at = 0; at != std::string::npos;) {
    for (std::string_view controller : {"+cpu", "+memory", "+pids", "+io", "+cpuset"})
      std::ignore = write_text(folder + "/cgroup.subtree_control", controller);
    at = group.find('/', at + 1);
    folder = std::string(root) + group.substr(0, at);
    TRY(make_folders(folder, 0755));
  }
  if (limits.cpu_shares != 0)
    TRY(write_text(folder + "/cpu.weight", std::to_string(weight_of(limits.cpu_shares))));
  TRY(write_cpu_quota(folder + "/cpu.max", limits.cpu_quota_us, "max"));
  // Kubernetes' default, NoSwap. A kernel without swap has no such file.
  std::ignore = write_text(folder + "/memory.swap.max", "0");
  TRY(write_text(folder + "/memory.max", limit_text(limits.memory_bytes, "max")));
  return write_text(folder + "/pids.max", limit_text(limits.processes, "max"));
}

Result<> bound_first(const std::string& group, const os::GroupLimits& limits) {
  const auto folder = [&](std::string_view controller) {
    return std::format("{}/{}{}", root, controller, group);
  };
  for (std::string_view controller : {"cpu", "memory", "pids"})
    TRY(make_folders(folder(controller), 0755));
  std::ignore = make_folders(folder("blkio"), 0755);  // not every kernel has it
  if (limits.cpu_shares != 0)
    TRY(write_text(folder("cpu") + "/cpu.shares", std::to_string(limits.cpu_shares)));
  TRY(write_cpu_quota(folder("cpu") + "/cpu.cfs_quota_us", limits.cpu_quota_us, "-1"));
  std::ignore = write_text(folder("memory") + "/memory.use_hierarchy", "1");
  TRY(write_text(folder("memory") + "/memory.limit_in_bytes",
                 limit_text(limits.memory_bytes, "-1")));
  return write_text(folder("pids") + "/pids.max", limit_text(limits.processes, "max"));
}

Result<> remove_folder(const std::string& folder) {
  for (const std::string& below : TRY(groups_below(folder))) TRY(remove_folder(below));
  if (::rmdir(folder.c_str()) == 0 || errno == ENOENT) return {};
  const auto failure = os_failure("removing " + folder);
  const Bytes processes = text_in(folder + "/cgroup.procs");
  for (std::string_view line : split(processes, '\n'))
    if (const int pid = to_number<int>(line).value_or(0); pid > 1) ::kill(pid, SIGKILL);
  return failure;
}

Result<os::GroupUse> use_in_second(const std::string& group) {
  const std::string folder = std::string(root) + group;
  if (::access(folder.c_str(), F_OK) != 0) return os_failure("finding " + folder);
  const Bytes memory = text_in(folder + "/memory.stat");
  const Bytes cpu = text_in(folder + "/cpu.stat");
  const Bytes disks = text_in(folder + "/io.stat");
  const std::uint64_t all = number_in(folder + "/memory.current");
  return os::GroupUse{.cpu_ns = 1000 * number_behind(cpu, "usage_usec "),
                      .memory_bytes = without(all, number_behind(memory, "inactive_file ")),
                      .memory_max_bytes = number_in(folder + "/memory.max"),
                      .out_of_memory_kills = number_in(folder + "/memory.events", "oom_kill "),
                      .memory_with_cache_bytes = all,
                      .anonymous_bytes = number_behind(memory, "anon "),
                      .page_faults = number_behind(memory, "pgfault "),
                      .major_page_faults = number_behind(memory, "pgmajfault "),
                      .processes = number_in(folder + "/pids.current"),
                      .read_bytes = sum_behind(disks, " rbytes="),
                      .written_bytes = sum_behind(disks, " wbytes="),
                      .reads = sum_behind(disks, " rios="),
                      .writes = sum_behind(disks, " wios="),
                      .cache_bytes = number_behind(memory, "file "),
                      .swap_bytes = number_in(folder + "/memory.swap.current"),
                      .cpu_periods = number_behind(cpu, "nr_periods "),
                      .throttled_periods = number_behind(cpu, "nr_throttled "),
                      .throttled_ns = 1000 * number_behind(cpu, "throttled_usec "),
                      .cpu_stall = parse_pressure(text_in(folder + "/cpu.pressure")),
                      .memory_stall = parse_pressure(text_in(folder + "/memory.pressure")),
                      .io_stall = parse_pressure(text_in(folder + "/io.pressure"))};
}

Result<os::GroupUse> use_in_first(const std::string& group) {
  const auto file = [&](std::string_view controller, std::string_view name) {
    return std::format("{0}/{1}{2}/{1}.{3}", root, controller, group, name);
  };
  const Bytes memory = TRY(read_text(file("memory", "stat")));
  const Bytes cpu = text_in(file("cpu", "stat"));
  const Bytes requests = text_in(file("blkio", "throttle.io_serviced_recursive"));
  const Bytes disks = text_in(file("blkio", "throttle.io_service_bytes_recursive"));
  const std::uint64_t all = number_in(file("memory", "usage_in_bytes"));
  const std::uint64_t limit = number_in(file("memory", "limit_in_bytes"));
  return os::GroupUse{.cpu_ns = number_in(file("cpuacct", "usage")),
                      .memory_bytes = without(all, number_behind(memory, "total_inactive_file ")),
                      .memory_max_bytes = limit < no_limit ? limit : 0,
                      .out_of_memory_kills = number_in(file("memory", "oom_control"), "oom_kill "),
                      .memory_with_cache_bytes = all,
                      .anonymous_bytes = number_behind(memory, "total_rss "),
                      .page_faults = number_behind(memory, "total_pgfault "),
                      .major_page_faults = number_behind(memory, "total_pgmajfault "),
                      .processes = number_in(file("pids", "current")),
                      .read_bytes = sum_behind(disks, " Read "),
                      .written_bytes = sum_behind(disks, " Write "),
                      .reads = sum_behind(requests, " Read "),
                      .writes = sum_behind(requests, " Write "),
                      .cache_bytes = number_behind(memory, "total_cache "),
                      .swap_bytes = number_behind(memory, "total_swap "),
                      .cpu_periods = number_behind(cpu, "nr_periods "),
                      .throttled_periods = number_behind(cpu, "nr_throttled "),
                      .throttled_ns = number_behind(cpu, "throttled_time ")};
}

}  // namespace

std::optional<os::PressureStall> parse_pressure(std::string_view text) {
  if (!text.starts_with("some ")) return std::nullopt;
  os::PressureStall stall;
  for (const std::string_view line : split(text, '\n')) {
    const auto average = [line](std::string_view key) {
      const std::size_t at = line.find(key);
      std::string_view rest = at == line.npos ? "" : line.substr(at + key.size());
      return take_number<double>(rest).value_or(0);
    };
    const os::PressureStall::Line read{average(" avg10="), average(" avg60="), average(" avg300="),
                                       sum_behind(line, " total=")};
    if (line.starts_with("some ")) stall.some = read;
    if (line.starts_with("full ")) stall.full = read;
  }
  return stall;
}

bool is_second_version() {
  return ::access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0;
}

void join_root_group() {
  for (const std::string& folder : os::empty_on_error(folders_of("")))
    std::ignore = write_text(folder + "/cgroup.procs", "0");
}

Result<> bound_group(const std::string& group, const os::GroupLimits& limits) {
  return is_second_version() ? bound_second(group, limits) : bound_first(group, limits);
}

Result<os::GroupUse> use_of_group(const std::string& group) {
  return is_second_version() ? use_in_second(group) : use_in_first(group);
}

Result<> limit_writes_of_group(const std::string& group, const std::string& device,
                               std::uint64_t bytes_per_second) {
  if (is_second_version()) {
    return write_text(std::format("{}{}/io.max", root, group),
                      std::format("{} wbps={}", device, limit_text(bytes_per_second, "max")));
  }
  // In version 1 a limit does not hold for the groups below, so each container gets it.
  const std::string folder = std::format("{}/blkio{}", root, group);
  const auto limit = [&](const std::string& one) {
    return write_text(one + "/blkio.throttle.write_bps_device",
                      std::format("{} {}", device, bytes_per_second));
  };
  for (const std::string& below : TRY(groups_below(folder))) std::ignore = limit(below);
  return limit(folder);
}

Result<> limit_io_of_group(const std::string& group, const std::string& device,
                           std::uint64_t bytes_per_second) {
  TRY(limit_writes_of_group(group, device, bytes_per_second));
  if (is_second_version()) {
    return write_text(std::format("{}{}/io.max", root, group),
                      std::format("{} rbps={}", device, limit_text(bytes_per_second, "max")));
  }
  return write_text(std::format("{}/blkio{}/blkio.throttle.read_bps_device", root, group),
                    std::format("{} {}", device, bytes_per_second));
}

Result<> join_group(const std::string& group) {
  for (const std::string& folder : TRY(folders_of(group))) {
    if (::access(folder.c_str(), F_OK) == 0) TRY(write_text(folder + "/cgroup.procs", "0"));
  }
  return {};
}

Result<> remove_group(const std::string& group) {
  for (const std::string& folder : TRY(folders_of(group))) TRY(remove_folder(folder));
  return {};
}

}  // namespace tripod::boards
