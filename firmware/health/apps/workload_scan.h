#pragma once
// Finds the applications that are in trouble, in one pass over the cluster's objects. It keeps a
// few values for each application, and no object. Pure.

#include <map>
#include <span>

#include "firmware/health/apps/pod_trouble.h"
#include "firmware/kube/client/resource.h"

namespace tripod::health {

/// What one scan hands to the next, because a crashing pod is ready now and then.
struct TroubleRecord {
  protocol::AppTrouble trouble = {};
  WallTime since = {};
  std::string cause = {};
  bool is_lasting = false;
  bool waits_for_drain = false;  // its pod has been pending since a node was cordoned
  WallTime node_returned = {};   // from a drain or a reboot; the time counts from then
};
using TroubleHistory = std::map<std::string, TroubleRecord>;  // by the application's id

class WorkloadScan {
 public:
  /// In the order in which add() needs them.
  static std::span<const kube::Resource> resources();

  /// Trouble is lasting after `patience`. A start, and a wait for a drained node, get five times
  /// as long.
  WorkloadScan(WallTime now, Duration patience, TroubleHistory history);

  /// Returns the id of the application to which the object belongs; empty for none.
  std::string add(const kube::Resource& resource, const json::Value& object);
  /// Fills in all but the report's servers, and returns the history for the next scan.
  TroubleHistory finish(protocol::AppReport& report) const;

 private:
  struct Node {
    bool is_ready = false;
    WallTime since = {};
  };
  struct App {
    std::int64_t wanted = 0;
    std::int64_t ready = 0;
    bool counts_pods = false;  // no workload says how many it wants
    bool is_muted = false;
    bool is_recovering = false;  // it is ready again after a crash that was no problem yet
    WallTime created = {};
    std::optional<PodTrouble> worst = {};
    std::string pod = {};
    WallTime first_trouble = WallTime::max();
    WallTime last_trouble = WallTime::min();
    std::string lost_node = {};
    std::string refusal = {};  // why its controller cannot make a pod
    // Of a CronJob:
    bool is_suspended = false;
    bool has_missed_two_runs = false;
    WallTime last_success = {};
  };
  struct Job {
    std::string app;
    bool is_scheduled = false;
  };

  void add_node(const json::Value& object);
  std::string add_workload(const kube::Resource& resource, const json::Value& object);
  void add_cron_job(App& app, const std::string& id, const json::Value& object);
  std::string add_job(const json::Value& object);
  std::string add_pod(const json::Value& pod);
  void add_serving_pod(App& app, const std::string& id, const json::Value& pod);
  void add_batch_pod(App& app, const json::Value& pod, bool is_scheduled) const;
  /// Nothing if the application is well.
  std::optional<TroubleRecord> record_of(const std::string& id, const App& app) const;
  void continue_record(TroubleRecord& record, const TroubleRecord& before) const;
  WallTime unready_since(const json::Value& pod) const;
  /// The node that was lost shortly before that time; empty if there is none.
  std::string node_lost_before(WallTime time, Duration tolerance) const;
  const TroubleRecord* earlier(const std::string& id) const;
  static void note(App& app, PodTrouble trouble, std::string_view pod, WallTime since);

  WallTime now_;
  Duration patience_;
  TroubleHistory history_;
  bool is_draining_ = false;  // a cordoned node is ready, or may be rebooting
  WallTime last_node_return_ = {};
  std::map<std::string, Node, std::less<>> nodes_;
  std::map<std::string, App> apps_;
  std::map<std::string, Job, std::less<>> jobs_;                      // by uid
  std::map<std::pair<std::string, std::string>, std::string> moved_;  // by id and lost node
};

}  // namespace tripod::health
