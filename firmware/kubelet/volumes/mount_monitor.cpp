#include "firmware/kubelet/volumes/mount_monitor.h"

#include <format>

#include "firmware/kubelet/plugins/paths.h"
#include "firmware/kubelet/pods/steps.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "firmware/protocol/faults.h"
#include "platform/async/child_scope.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr Duration mount_check_period = std::chrono::seconds(15);
constexpr std::chrono::seconds mount_timeout{20};  // a sleeping disk of a NAS wakes up sooner
constexpr Duration lane_timeout = std::chrono::minutes(3);  // as for PLEG in Kubernetes
constexpr int mount_checks_max = 8;                         // at a time

bool is_at_or_below(std::string_view path, std::string_view folder) {
  while (folder.ends_with('/')) folder.remove_suffix(1);
  return path.starts_with(folder) && (path.size() == folder.size() || path[folder.size()] == '/');
}

/// Whether its mounts below that volume reach the node. Without a name: below any volume.
bool can_mount_on(const json::Value& pod, std::string_view volume = {}) {
  return std::ranges::any_of(members_of(pod), [&](const Member& member) {
    return std::ranges::any_of(json::items_of(member.spec, "volumeMounts"), [&](const auto& mount) {
      return (volume.empty() || json::get_string(mount, "name") == volume) &&
             json::get_string(mount, "mountPropagation") == "Bidirectional";
    });
  });
}

/// Takes file systems from `points`, which has one point for each device.
Task<void> find_silent(Commons* commons, std::map<std::string, std::string>* points,
                       std::set<std::string>* silent) {
  while (!points->empty()) {
    const auto next = points->extract(points->begin());
    if (!co_await has_answer(commons, next.mapped(), mount_timeout)) silent->insert(next.key());
  }
}

}  // namespace

/// The mounts below a hostPath do not count for a pod that only sees them, such as a monitor with
/// the node's root.
bool MountMonitor::is_used_by(const json::Value& pod, const os::RemoteMount& mount) const {
  const std::string_view uid = kube::uid_of(pod);
  // The kernel's table has no links, while the settings' folders may have some.
  if (mount.point.contains(std::format("/pods/{}/volumes/", uid))) return true;
  for (const auto& [path, user] : commons_.volume_users) {
    if (user == uid && (is_at_or_below(path, mount.point) || is_at_or_below(mount.point, path)))
      return true;
  }
  return std::ranges::any_of(json::items_of(pod, "spec", "volumes"), [&](const auto& volume) {
    if (json::find(volume, "hostPath") == nullptr) return false;
    const std::string path =
        to_node_path(commons_.options, json::get_string(volume, "hostPath", "path"));
    return is_at_or_below(path, mount.point) ||
           (is_at_or_below(mount.point, path) &&
            can_mount_on(pod, json::get_string(volume, "name")));
  });
}

Task<void> MountMonitor::check_mounts(std::vector<os::RemoteMount> mounts) {
  std::map<std::string, std::string> points;
  std::vector<std::pair<kube::ObjectPtr, const os::RemoteMount*>> uses;
  for (const kube::ObjectPtr& pod : pods_()) {
    for (const os::RemoteMount& mount : mounts) {
      if (!is_used_by(*pod, mount)) continue;
      uses.emplace_back(pod, &mount);
      points.emplace(mount.device, mount.point);
    }
  }
  std::set<std::string> silent;
  async::ChildScope checks(co_await async::current_scope());
  for (int i = 0; i < mount_checks_max; ++i) checks.spawn(find_silent(&commons_, &points, &silent));
  co_await checks.join();
  const std::set<std::string> before = std::exchange(reported_pods_, {});
  for (const auto& [pod, mount] : uses) {
    const std::string key = kube::key_of(*pod);
    if (!silent.contains(mount->device) || !reported_pods_.insert(key).second) continue;
    const std::string why = std::format("the {} mount at {} does not answer", to_utf8(mount->type),
                                        to_utf8(mount->point));
    commons_.log.set_fault(protocol::faults::stalled_mount, why, "pod " + key);
    if (!before.contains(key))
      commons_.note(*pod, kube::EventType::warning, "MountNotAnswering", why);
  }
  for (const std::string& key : before)
    if (!reported_pods_.contains(key))
      commons_.log.set_fault(protocol::faults::stalled_mount, "", "pod " + key);
}

Task<void> MountMonitor::probe_lane() {
  lane_asked_at_ = commons_.world.clock.now();
  std::ignore = co_await commons_.on_lane([] { return Result<>(); });
  lane_asked_at_.reset();
}

/// Without remote mounts, the lane is only busy.
void MountMonitor::report_lane(const std::vector<os::RemoteMount>& mounts) {
  std::string stall;
  if (!mounts.empty() && lane_asked_at_ &&
      commons_.world.clock.now() - *lane_asked_at_ >= lane_timeout) {
    std::vector<std::string> suspects;
    for (const kube::ObjectPtr& pod : pods_())
      if (can_mount_on(*pod)) suspects.push_back(kube::key_of(*pod));
    stall = "the node waits for a file system that does not answer";
    if (!suspects.empty()) stall += "; these pods can mount on the node: " + join(suspects, ", ");
  }
  if (std::exchange(stall_, stall) == stall) return;
  commons_.log.set_fault(protocol::faults::kubelet, stall, "mounts");
  on_stall_(std::move(stall));
}

Task<void> MountMonitor::run() {
  async::ChildScope lane_probe(co_await async::current_scope());
  while (co_await async::sleep_for(commons_.world.clock, mount_check_period)) {
    std::vector<os::RemoteMount> mounts = commons_.ground.remote_mounts();
    report_lane(mounts);
    if (!mounts.empty() && lane_probe.idle()) lane_probe.spawn(probe_lane());
    if (!mounts.empty() || !reported_pods_.empty()) co_await check_mounts(std::move(mounts));
  }
  co_await lane_probe.join();
}

}  // namespace tripod::kubelet
