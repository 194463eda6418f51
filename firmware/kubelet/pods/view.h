#pragma once
// What is there of a pod on this node. Data alone.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/kubelet/making/user.h"
#include "platform/base/time.h"

namespace tripod::kubelet {

struct RunEnd {
  int code = 0;
  WallTime at{};
  std::string reason;  // "Completed", "Error", "OOMKilled", ...
  std::string message;
};

/// What a container's cgroup was given.
struct AppliedResources {
  json::Value spec;    // its `resources`; null if it has none
  json::Value cgroup;  // of make_resources(), with the limits that it has from its pod

  friend bool operator==(const AppliedResources&, const AppliedResources&) = default;
};

/// One run of a container. A restart is another one.
struct Run {
  std::string id;         // of the runtime
  std::string container;  // its name in the pod
  int attempt = 0;        // 0 is the first
  std::string image;
  std::string image_id;
  int stop_signal = 15;
  WallTime started{};
  std::optional<RunEnd> end;
  std::optional<User> user = {};
  bool superseded = false;                         // by a restart of all containers
  bool again = false;                              // as of ContainerView
  bool ended_with_pod = false;                     // its code triggers no restart rule
  std::optional<AppliedResources> resources = {};  // unknown if release 0.2.0 has started it
};

struct Reason {
  std::string reason;  // "CrashLoopBackOff"
  std::string message;

  friend bool operator==(const Reason&, const Reason&) = default;
};

/// How often probes ran, by type ("Readiness") and by whether they succeeded.
using ProbeTotals = std::map<std::pair<std::string_view, bool>, std::uint64_t>;

struct ContainerView {
  std::optional<Run> latest;
  std::optional<RunEnd> before;     // how the run before it ended
  std::string before_id;            //
  std::optional<Reason> waiting;    // why the next run has not begun
  bool started = false;             // has passed its startup probe, or has none
  bool ready = false;               // the same of its readiness probe
  std::optional<Reason> unhealthy;  // a probe wants it to be ended
  bool again = false;               // it was ended to be started again, whatever its code is
  bool earlier = false;             // what ran was lost with the pod's place, as in a power cut
  WallTime before_started{};
  ProbeTotals probes = {};

  bool runs() const { return latest && !latest->end; }
  /// In the place that the pod has now.
  bool begun() const { return latest && !earlier; }
};

/// Of a pod that failed because the node was short of something.
inline constexpr std::string_view evicted = "Evicted";

struct PodView {
  bool placed = false;  // it has its namespaces and its address
  std::vector<std::string> ips;
  std::map<std::string, ContainerView, std::less<>> containers;  // by name
  std::optional<Reason> failed;  // the node gave it up: "Evicted", "DeadlineExceeded"
  bool restarts_all = false;     // its containers are being killed for RestartAllContainers
  json::Value resources = {};    // of pod_resources(), as the pod's cgroup was given them
  std::optional<Reason> resize_pending = {};  // why the resources of its spec are not allocated
  std::string resize_error = {};              // why the allocated ones are not applied

  const ContainerView& of(std::string_view name) const {
    const auto found = containers.find(name);
    return found == containers.end() ? missing_ : found->second;
  }

 private:
  ContainerView missing_;
};

}  // namespace tripod::kubelet
