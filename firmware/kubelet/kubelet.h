#pragma once
// A node that runs pods: what the original calls the kubelet, with the container runtime beside it.
//
//   Kubelet kubelet(transport, world, machine, images, options);
//   scope.spawn(kubelet.run());   // until the scope is cancelled; containers run on
//
// Loop thread only. What is given outlives it.

#include <map>
#include <memory>

#include "firmware/kube/client/informer.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/devices/device_plugins.h"
#include "firmware/kubelet/devices/dra.h"
#include "firmware/kubelet/guard/guard.h"
#include "firmware/kubelet/images/scrub/options.h"
#include "firmware/kubelet/node/node_object.h"
#include "firmware/kubelet/node/reporter.h"
#include "firmware/kubelet/pod_worker.h"
#include "firmware/kubelet/static/static_pods.h"
#include "firmware/kubelet/volumes/csi/csi.h"

namespace tripod::kubelet {

/// What runs containers here.
struct PodMachine {
  os::Containers& containers;
  os::PodGround& ground;
  os::VolumeHelper& volume_helper;
  os::Lane& lane;  // of the ground
  network::PodNetwork& network;
};

class Kubelet {
 public:
  Kubelet(http::Transport& api, os::World world, PodMachine machine, Images& images,
          Options options, kube::SharedTexts texts = {});
  ~Kubelet();

  /// Before run().
  void observe_image_damage(std::function<void(const ImageDamage&)> observer) {
    on_image_damage_ = std::move(observer);
  }
  Task<void> run();
  /// While run() goes on: ends all containers with their hooks, because the machine goes down. The
  /// pods stay on this node, and start again after the reboot.
  Task<void> shut_down();

  /// Kills the containers of the pods that the API server has given up, without hooks and grace.
  /// Fails with `timeout` while some have not ended yet.
  Task<Result<>> kill_deleted_pods();
  /// Both ignore a pod that is not here.
  void resync_pod(const std::string& uid);
  void evict_pod(const std::string& uid, std::string message);

  /// For its doors. Null: no such pod is here.
  const PodWorker* find(std::string_view name_space, std::string_view pod) const;
  Commons& commons() { return commons_; }
  const Guard& guard() const { return guard_; }
  std::uint64_t image_bytes() const;
  /// Of all pods here but the retired ones.
  std::vector<const PodWorker*> pods() const;
  /// Finished pods that have no worker any more (PodWorker::retired()), by "namespace/name".
  std::vector<std::string> retired_keys() const;
  /// Null: there is no such pod, or it has a worker.
  kube::ObjectPtr find_retired(std::string_view key) const;

 private:
  struct Entry;
  /// A pod of an earlier process.
  struct Restored {
    kube::ObjectPtr pod;  // as it was when it began
    PodView view;
  };

  Task<Result<>> prepare();
  Task<Result<>> restore();
  Task<Result<>> restore_and_report();
  Task<void> restore_runs(std::vector<std::pair<std::string, json::Value>> records);
  Task<void> watch();
  /// What is left of pods that are gone, once all pods are known.
  Task<void> sweep();
  Task<void> monitor_mounts();
  Task<void> look_at_images();
  Task<void> scrub_images();
  Task<void> poll_plugins();
  void on_devices_changed();
  std::vector<PodWorker*> workers();
  /// Those that have not ended.
  std::vector<kube::ObjectPtr> active_pods() const;
  std::optional<std::set<std::string>> needed_images() const;
  void note_pressure();
  /// Reads the static pods once; then follows their files and mirror pods.
  Task<void> update_static_pods();
  Task<void> follow_static_pods();
  void on_mirror(const json::Value& mirror);
  /// `allocated`: an earlier version of the pod, whose resources it has until it is resized.
  void begin(kube::ObjectPtr pod, PodView view, const json::Value* allocated = nullptr);
  /// Called whenever the pods or their resources may have changed.
  void admit_resizes();
  Task<void> weigh_burstable_pods();
  Task<void> live(std::string uid);
  /// Gives a retired pod a worker again if it is being deleted or is gone, to remove its logs.
  void clean_up_if_deleted(const kube::ObjectPtr& pod);
  void on_change(const kube::Change& change);
  /// By the pods that are here.
  kube::Amounts requested() const;
  /// A pod here has one of its host ports.
  bool has_port_of(const json::Value& pod) const;
  std::vector<kube::ObjectPtr> services_for(std::string_view name_space, bool all) const;

  Options options_;
  os::World world_;
  PodMachine machine_;
  Logger log_;
  OperationMetrics metrics_{world_};
  kube::Client api_;
  kube::Client events_api_ = api_.with_own_rate_limit(1);  // events do not hold up statuses
  kube::EventRecorder events_;
  kube::Informer pods_;
  kube::Informer services_;
  Commons commons_;
  StatusWriter statuses_;
  NodeFacts facts_;
  NodeReporter reporter_;
  Guard guard_;
  Csi csi_{commons_};
  Dra dra_{commons_, [this] { on_devices_changed(); }};
  DevicePlugins device_plugins_{commons_, [this] { on_devices_changed(); }};
  StaticPods static_pods_{commons_, pods_};
  std::map<std::string, std::unique_ptr<Entry>> workers_;  // by uid
  std::map<std::string, Restored> restored_;    // by uid, until it is known which are still wanted
  std::map<std::string, std::string> retired_;  // keys by uid
  std::function<void(const ImageDamage&)> on_image_damage_;
  Scope* living_ = nullptr;
  std::uint64_t burstable_shares_ = 0;
  bool shuts_down_ = false;
  bool knows_all_pods_ = false;
};

}  // namespace tripod::kubelet
