#pragma once
// Keeps pods from harming the node: evicts them, and slows their writes down. Loop thread only.

#include <array>

#include "firmware/kubelet/guard/eviction.h"
#include "firmware/kubelet/guard/write_limits.h"
#include "firmware/kubelet/pod_worker.h"
#include "firmware/kubelet/usage/meter.h"
#include "firmware/protocol/replaced_data.h"

namespace tripod::kubelet {

class Guard {
 public:
  /// The workers of the pods that are here now; not to be kept over a wait.
  using Workers = std::function<std::vector<PodWorker*>()>;

  /// `changed` is called when pressure() has changed.
  Guard(Commons& commons, Workers workers, std::function<void()> changed)
      : commons_(commons), workers_(std::move(workers)), changed_(std::move(changed)) {}

  /// Until its scope is cancelled.
  Task<void> run();
  /// A pod has come.
  void wake() {
    if (resting_) woken_.notify();
  }

  /// Each condition lasts five minutes longer than its cause, so that it does not flap.
  Pressure pressure() const { return pressure_; }
  /// How many there were, by their signal.
  const std::map<std::string, int>& evictions() const { return evictions_; }

 private:
  /// Of the pods that have a place, are not ending, and are `wanted`.
  std::vector<PodSample> samples(bool (*wanted)(const json::Value& pod)) const;
  void note_pressure(Pressure now);
  /// False if nothing can be done about it.
  Task<bool> relieve(Shortage shortage);
  /// Begins to delete the next data that a restore has replaced, if any have to go.
  Task<void> release_replaced(bool is_short, Scope* releasing);
  Task<void> release(protocol::ReplacedData data);
  Task<void> hold_storage_limits();
  Task<void> hold_writes(Vitals vitals);
  void evict(const PodSample& pod, Eviction eviction, bool at_once);

  Commons& commons_;
  Workers workers_;
  std::function<void()> changed_;
  Pressure pressure_;
  std::array<MonotonicTime, 3> pressed_until_{};  // in the order of its fields
  MonotonicTime evicted_at_{};
  std::map<Shortage::Kind, MonotonicTime> spared_until_;  // no pod had enough to be evicted
  MonotonicTime collect_at_{};
  MonotonicTime release_at_{};
  bool has_release_failed_ = false;
  MonotonicTime measure_at_{};
  std::map<std::string, int> evictions_;
  WriteLimits write_limits_;
  bool writes_begun_ = false;
  bool resting_ = false;
  async::Signal woken_;
};

}  // namespace tripod::kubelet
