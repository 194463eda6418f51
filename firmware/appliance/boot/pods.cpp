#include "firmware/appliance/boot/pods.h"

#include <algorithm>
#include <format>

#include "firmware/appliance/boot/boot.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/boards/containers/ending.h"
#include "platform/boards/containers/host_paths.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/drivers/drivers.h"
#include "platform/boards/replication/jobs.h"
#include "platform/boards/supervise/child.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/mounts.h"

namespace tripod::appliance {
namespace {

constexpr int signal_terminate = 15;

constexpr const char* runtime_program = "/usr/bin/crun";
constexpr const char* run_folder = "/run/tripod";
constexpr Duration others_notice = std::chrono::seconds(3);
constexpr Duration grace = std::chrono::seconds(15);
constexpr Duration patience_after_kill = std::chrono::seconds(20);
constexpr Duration poll_interval = std::chrono::milliseconds(100);

/// /etc/machine-id, which nodes report and log collectors mount. It lasts until a factory reset.
Result<> write_machine_id(os::Storage& storage) {
  const std::string kept = std::string(state_folder) + "/machine-id";
  if (!storage.exists(kept)) {
    std::string id = TRY(boards::read_text("/proc/sys/kernel/random/uuid"));
    std::erase(id, '-');
    TRY(storage.replace_file(kept, id, 0644));
  }
  return storage.replace_file("/etc/machine-id", TRY(boards::read_text(kept)), 0644);
}

/// What charts mount from their host, because every distribution has it.
Result<> write_host_files(os::Storage& storage) {
  // RFC 8536, version 2: one time type and no transitions, said twice, and the rule for the future.
  const Bytes utc = "TZif2" + Bytes(34, '\0') + Bytes("\1\0\0\0\4\0\0\0\0\0\0UTC\0", 15);
  TRY(storage.replace_file("/etc/localtime", utc + utc + "\nUTC0\n", 0644));
  TRY(storage.replace_file("/etc/timezone", "Etc/UTC\n", 0644));
  return boards::PodGround().link("/run", "/var/run");
}

/// Those that can be listed. end_pods() kills the others with all remaining processes.
std::vector<int> containers() {
  std::vector<int> all;
  for (const std::string& node : os::empty_on_error(boards::names_in(run_folder))) {
    const auto own = boards::container_processes(std::format("{}/{}/containers", run_folder, node));
    if (own) all.insert(all.end(), own->begin(), own->end());
  }
  return all;
}

/// What the server has left attached.
void stop_replicas(const Logger& log) {
  const os::Listing nodes = os::empty_if_missing(boards::names_in(run_folder));
  if (!nodes) return log.warn(nodes.error().message);
  for (const std::string& node : *nodes) {
    const std::string folder = std::format("{}/{}", run_folder, node);
    if (boards::PodGround().kind_of(folder) != "directory") continue;
    if (const auto stopped = boards::replication::stop_all(folder); !stopped)
      log.warn(stopped.error().message);
  }
}

/// False when it has not come true in that time.
Task<bool> wait_until(os::Clock* clock, Duration limit, bool (*condition)()) {
  const MonotonicTime deadline = clock->now() + limit;
  while (!condition()) {
    if (clock->now() >= deadline || !co_await async::sleep_for(*clock, poll_interval))
      co_return false;
  }
  co_return true;
}

}  // namespace

std::string missing_controllers(std::string_view offered) {
  const auto names = split(trim(offered), ' ');
  std::vector<std::string> missing;
  for (std::string_view needed : {"cpu", "memory", "pids"}) {
    if (!std::ranges::contains(names, needed)) missing.emplace_back(needed);
  }
  return join(missing, ", ");
}

Result<> prepare_for_pods(os::Storage& storage, const Logger& log) {
  if (!storage.exists(runtime_program)) {
    return fail(ErrorCode::not_found,
                "[node] roles has kubelet, but this image was made without crun; "
                "make the card or the update with `tools/image --pods`, or take "
                "kubelet out of the roles");
  }
  const std::string missing =
      missing_controllers(boards::read_text("/sys/fs/cgroup/cgroup.controllers").value_or(""));
  if (!missing.empty()) {
    return fail(ErrorCode::unsupported,
                std::format("pods need these controllers of cgroup v2, which the kernel does not "
                            "offer: {}; is cgroup_disable on its command line?",
                            missing));
  }
  // Their settings in /proc/sys are wanted before their first use.
  if (auto loaded = boards::load_named_modules({"br_netfilter", "nf_conntrack"}); !loaded)
    log.warn(loaded.error().message);
  TRY(boards::mount_for_containers());
  TRY(boards::allow_programs(data_folder));  // volumes lie there
  const std::string logs = std::string(data_folder) + "/log";
  TRY(storage.make_directories(logs, 0755));
  TRY(boards::bind_folder(logs, "/var/log"));
  // As kubelets set it: what pods may have is decided by their control groups.
  std::ignore = boards::write_text("/proc/sys/vm/overcommit_memory", "1");
  // A second or two of a card's work. The kernel would let a pod fill a fifth of the memory with
  // what is not written yet, and everybody who wants the card or memory would wait behind that.
  std::ignore = boards::write_text("/proc/sys/vm/dirty_bytes", "16777216");
  std::ignore = boards::write_text("/proc/sys/vm/dirty_background_bytes", "8388608");
  TRY(write_host_files(storage));
  return write_machine_id(storage);
}

void answer_pings(bool answers) {
  for (const char* setting : {"ipv4/icmp_echo_ignore_all", "ipv6/icmp/echo_ignore_all"})
    std::ignore = boards::write_text(std::format("/proc/sys/net/{}", setting), answers ? "0" : "1");
}

Task<void> end_pods(os::Clock* clock, Logger log) {
  const std::vector<int> running = containers();
  // Other nodes send no new connections to the pods of a node that does not answer their pings
  // (firmware/network/peers.h). They stop before the pods do.
  answer_pings(false);
  if (!running.empty()) std::ignore = co_await async::sleep_for(*clock, others_notice);
  log.info("ending containers", LogField("containers", running.size()));
  for (const int pid : running) boards::signal_child(pid, signal_terminate);
  if (!co_await wait_until(clock, grace, [] { return containers().empty(); }))
    log.warn("containers do not end; killing them", LogField("containers", containers().size()));
  boards::kill_all_others();
  stop_replicas(log);  // processes may wait for a suspended volume
  if (!co_await wait_until(clock, patience_after_kill, [] { return !boards::has_children(); }))
    log.error("processes are left that cannot be killed");
  boards::unmount_host_paths(std::string(data_folder) + "/host");
  for (const char* folder : {"/var", "/run"}) boards::unmount_below(folder, data_folder);
  stop_replicas(log);
}

}  // namespace tripod::appliance
