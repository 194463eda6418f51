#pragma once
// Removes pods that nobody will ever finish: bound to nodes that no longer exist, being deleted
// without ever having been bound or on a node that is out of service, and finished ones above a
// threshold, oldest first.
//
// The default threshold is strict only in clusters that began with it (kube/pods/finished_pods.h).
// Older ones keep up to 12,500 finished pods, and lose those above the threshold only while memory
// is short.

#include <functional>
#include <map>
#include <set>

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

inline constexpr int upstream_pod_gc_threshold = 12'500;

/// As in Config.
struct PodGcConfig {
  int threshold = 0;
  bool is_threshold_set = false;
  const std::function<Task<bool>()>* is_api_memory_short = nullptr;
};

struct PodGcView {
  std::vector<kube::ObjectPtr> pods;
  std::set<std::string> nodes;
  std::map<std::string, MonotonicTime>
      missing_since;  // nodes that pods are bound to and that are not there
  int terminated_max = upstream_pod_gc_threshold;
  std::set<std::string> out_of_service{};  // nodes that an operator has declared shut down
};

Decision collect_pods(const PodGcView& view, MonotonicTime now, WallTime wall_now);

class PodGcController final : public Controller {
 public:
  PodGcController(Hub& hub, PodGcConfig config);
  Task<void> tick() override;
  int workers() const override { return 0; }

 private:
  bool is_threshold_strict() const;
  std::size_t finished_count() const;
  Task<void> collect();
  Task<bool> is_api_memory_short() const;
  Task<void> free_memory();
  std::vector<kube::ObjectPtr> candidates(const PodGcView& view) const;

  PodGcConfig config_;
  kube::Store& pods_;
  kube::Store& nodes_;
  kube::Store& namespaces_;
  std::map<std::string, MonotonicTime> missing_since_;
};

}  // namespace tripod::controllers
