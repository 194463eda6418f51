#pragma once
// Tells whether the cluster is stable, as one member sees it: for a while, the leader has stayed
// the same and entries were applied soon after they arrived. Only then may writes be deferred.
// Pure.

#include <optional>

#include "firmware/etcd/raft/types.h"

namespace tripod::etcd {

class CommitMonitor {
 public:
  static constexpr Duration latency_max = Milliseconds(400);
  static constexpr Duration stable_after = std::chrono::seconds(30);

  explicit CommitMonitor(MonotonicTime now) : disturbed_at_(now) {}

  void on_leadership(MonotonicTime now) {
    disturbed_at_ = now;
    sample_.reset();  // the new leader may lack that entry
  }
  /// Times one entry at a time.
  void on_progress(raft::LogIndex last, raft::LogIndex applied, MonotonicTime now) {
    if (is_late(now)) disturbed_at_ = now;
    if (sample_ && applied >= std::min(sample_->index, last)) sample_.reset();
    if (!sample_ && last > applied) sample_ = Sample{last, now};
  }
  bool is_stable(MonotonicTime now) const {
    return !is_late(now) && now - disturbed_at_ >= stable_after;
  }

 private:
  struct Sample {
    raft::LogIndex index;
    MonotonicTime arrived;
  };

  bool is_late(MonotonicTime now) const { return sample_ && now - sample_->arrived > latency_max; }

  MonotonicTime disturbed_at_;
  std::optional<Sample> sample_;
};

}  // namespace tripod::etcd
