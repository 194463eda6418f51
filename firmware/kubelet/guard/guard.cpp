#include "firmware/kubelet/guard/guard.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/volumes/replaced_data.h"
#include "platform/async/child_scope.h"

namespace tripod::kubelet {
namespace {

constexpr Duration look_period = std::chrono::seconds(1);
constexpr Duration rest_period = std::chrono::seconds(10);  // without pods
constexpr Duration storage_period = std::chrono::seconds(10);
constexpr int storage_pause_factor = 20;  // visiting files takes at most a twentieth of the time
constexpr Duration collect_period = std::chrono::seconds(10);
constexpr Duration release_period = std::chrono::seconds(10);
constexpr Duration eviction_pause = std::chrono::seconds(3);      // until its effect is seen
constexpr Duration eviction_patience = std::chrono::seconds(30);  // with a pod that does not go
constexpr Duration pressure_lasts = std::chrono::minutes(5);

}  // namespace

std::vector<PodSample> Guard::samples(bool (*wanted)(const json::Value& pod)) const {
  std::vector<PodSample> all;
  for (const PodWorker* worker : workers_()) {
    if (worker->view().placed && !worker->view().failed && wanted(worker->pod()))
      all.push_back(empty_sample(commons_, worker->object(), worker->view()));
  }
  return all;
}

Task<void> Guard::run() {
  os::Clock& clock = commons_.world.clock;
  const Thresholds thresholds = parse_thresholds(commons_.options.eviction_hard).value();
  async::ChildScope collecting(co_await async::current_scope());
  async::ChildScope releasing(co_await async::current_scope());
  for (bool is_first = true;; is_first = false) {
    resting_ = workers_().empty();
    const auto woken =
        co_await async::with_timeout(clock, resting_ ? rest_period : look_period, woken_.wait());
    if (!woken && woken.error() == ErrorCode::cancelled) break;
    const Vitals vitals = co_await commons_.on_lane([&] {
      os::PodGround& ground = commons_.ground;
      return Vitals{
          .memory_bytes = commons_.machine.memory_bytes,
          .memory_free_bytes = ground.memory_free_bytes(),
          .disk = ground.disk(commons_.options.folder),
          .all_pods = ground.group_use(commons_.all_pods_group()).value_or(os::GroupUse()),
          .all_pods_limits = all_pods_limits(commons_.options, commons_.machine)};
    });
    if (is_first) {
      for (const std::string_view signal : impossible_thresholds(vitals, thresholds))
        commons_.log.error("eviction-hard asks for more than this node has; the default holds",
                           LogField("signal", signal));
    }
    std::vector<Shortage> shortages = shortages_of(vitals, thresholds);
    const std::uint64_t total_bytes = vitals.disk.total_bytes;
    const kube::DiskRoom room{
        total_bytes, vitals.disk.free_bytes,
        kube::disk_eviction_threshold(total_bytes, given_disk_threshold(thresholds, total_bytes))};
    if (releasing.idle()) co_await release_replaced(room.is_short(), &releasing);
    // No pod is evicted for room that is being freed.
    if (!releasing.idle())
      std::erase_if(shortages, [](const Shortage& each) { return pressure_of({each}).disk; });
    note_pressure(pressure_of(shortages));
    for (const Shortage& shortage : shortages)
      if (co_await relieve(shortage)) break;
    // A volume may grow faster than the periodic collection of images makes room.
    const bool is_filling =
        vitals.disk.free_bytes < vitals.disk.total_bytes / 100 * (100 - Collection{}.high_percent);
    if (is_filling && collecting.idle()) collecting.spawn(commons_.images.keep_room());
    co_await hold_writes(vitals);
    if (clock.now() >= measure_at_) co_await hold_storage_limits();
  }
  co_await collecting.join();
  co_await releasing.join();
}

Task<void> Guard::release_replaced(bool is_short, Scope* releasing) {
  os::Clock& clock = commons_.world.clock;
  if (clock.now() < release_at_ && (!is_short || has_release_failed_)) co_return;
  release_at_ = clock.now() + release_period;
  const auto next = co_await commons_.on_lane(
      [&, now = clock.wall_now()] { return disks_of(commons_).next_to_release(now); });
  if (next) releasing->spawn(release(*next));
}

/// Data that cannot be deleted must not put off evictions for good.
Task<void> Guard::release(protocol::ReplacedData data) {
  const Result<> released = co_await release_replaced_data(&commons_, data);
  has_release_failed_ = !released;
  if (released) release_at_ = {};
  if (!released)
    commons_.log.warn("replaced data not deleted", LogField("why", released.error().message));
}

void Guard::note_pressure(Pressure now) {
  const MonotonicTime time = commons_.world.clock.now();
  const Pressure before = pressure_;
  std::size_t i = 0;
  for (bool Pressure::* field : {&Pressure::memory, &Pressure::disk, &Pressure::processes}) {
    MonotonicTime& until = pressed_until_[i++];
    if (now.*field) until = time + pressure_lasts;
    pressure_.*field = time < until;
  }
  if (pressure_ != before) changed_();
}

/// Room is made by images that nobody needs, then by one pod at a time.
Task<bool> Guard::relieve(Shortage shortage) {
  os::Clock& clock = commons_.world.clock;
  const bool of_disk = pressure_of({shortage}).disk;
  // As of the moment of the shortage: a pod that goes meanwhile ends it.
  const bool one_goes = std::ranges::any_of(workers_(), [](const PodWorker* worker) {
    const PodView& view = worker->view();
    return view.placed && view.failed && view.failed->reason == evicted;
  });
  if (of_disk && clock.now() >= collect_at_) {
    collect_at_ = clock.now() + collect_period;
    const auto freed = co_await commons_.images.collect({.high_percent = 0, .low_percent = 0});
    if (freed && *freed > 0) co_return true;
  }
  if (evicted_at_ != MonotonicTime() &&
      clock.now() - evicted_at_ < (one_goes ? eviction_patience : eviction_pause))
    co_return true;
  const MonotonicTime began = clock.now();
  if (began < spared_until_[shortage.kind]) co_return false;
  const std::vector<PodSample> pods =
      co_await measure(&commons_, samples([](const json::Value& pod) { return !is_critical(pod); }),
                       {.groups = !of_disk, .folders = of_disk});
  if (const PodSample* victim = choose_victim(pods, shortage.kind, shortage.threshold)) {
    evict(*victim, std::move(shortage.eviction), true);
    co_return true;
  }
  // A full claim keeps the shortage up for days.
  if (of_disk) {
    spared_until_[shortage.kind] =
        began + std::max(eviction_pause, storage_pause_factor * (clock.now() - began));
  }
  co_return false;
}

Task<void> Guard::hold_storage_limits() {
  os::Clock& clock = commons_.world.clock;
  const MonotonicTime began = clock.now();
  const std::vector<PodSample> pods = co_await measure(
      &commons_,
      samples([](const json::Value& pod) { return has_storage_limits(pod) && !is_critical(pod); }),
      {.folders = true});
  for (const PodSample& pod : pods)
    if (auto eviction = exceeded_storage_limit(pod)) evict(pod, std::move(*eviction), false);
  measure_at_ = began + std::max(storage_period, storage_pause_factor * (clock.now() - began));
}

Task<void> Guard::hold_writes(Vitals vitals) {
  const std::string& device = vitals.disk.device;
  const bool first = !writes_begun_ && !device.empty() && !workers_().empty();
  const bool wanted =
      write_limits_.observe(commons_.world.clock.now(), vitals.disk, vitals.all_pods.written_bytes);
  if (!wanted && !first) co_return;
  writes_begun_ = true;
  const std::vector<PodSample> pods = samples([](const json::Value&) { return true; });
  os::PodGround& ground = commons_.ground;
  WriteLimits::Written written;
  std::ignore = co_await commons_.on_lane([&]() -> Result<> {
    for (const PodSample& pod : pods) {
      // What an earlier process has set.
      if (first) std::ignore = ground.limit_writes(pod.group, device, 0);
      written[pod.group] = ground.group_use(pod.group).value_or(os::GroupUse()).written_bytes;
    }
    return {};
  });
  for (const WriteLimits::Change& change : write_limits_.adjust(written)) {
    const Result<> limited = co_await commons_.on_lane(
        [&] { return ground.limit_writes(change.group, device, change.bytes_per_second); });
    if (!change.first) continue;
    commons_.note(
        *std::ranges::find(pods, change.group, &PodSample::group)->pod, kube::EventType::warning,
        "DiskWritesLimited",
        limited ? "The node's disk is overloaded: the pod's writes are slowed down"
                : "The node's disk is overloaded, and the pod's writes cannot be slowed down: " +
                      limited.error().message);
  }
}

void Guard::evict(const PodSample& pod, Eviction eviction, bool at_once) {
  for (PodWorker* worker : workers_()) {
    if (kube::uid_of(worker->pod()) != kube::uid_of(*pod.pod) || worker->view().failed) continue;
    evicted_at_ = commons_.world.clock.now();
    ++evictions_[std::string(eviction.signal)];
    return worker->evict(std::move(eviction.message), at_once);
  }
}

}  // namespace tripod::kubelet
