#pragma once
// Fetches the images that other nodes use or have imported, before those nodes fail: one at a
// time, slowly, and only while the disk stays below the thresholds of garbage collection.
//
// Loop thread only. What is given outlives it.

#include "firmware/kubelet/images/images.h"
#include "firmware/kubelet/images/peers/peer_set.h"
#include "platform/base/metrics.h"

namespace tripod::kubelet {

class Prefetcher {
 public:
  Prefetcher(os::World world, Images& images, PeerSet& peers, metrics::Registry& metrics);

  /// Until its scope is cancelled.
  Task<void> run();

 private:
  struct Job {
    Offer offer;
    PrefetchAction action = PrefetchAction::none;
  };
  struct Progress {
    bool was_here = false;
    Duration pause{};
    MonotonicTime retry_at{};
  };

  Task<std::vector<Job>> plan();
  Task<Result<>> fetch(Job job);
  Task<Result<>> check_disk(std::uint64_t bytes, unsigned percent);
  Task<Result<>> throttle(std::uint64_t bytes);

  os::Clock& clock_;
  Images& images_;
  PeerSet& peers_;
  Logger log_;
  metrics::Gauge& pending_;
  std::map<std::string, Progress> progress_;  // of the offers that are wanted now
};

}  // namespace tripod::kubelet
