#pragma once
// One pod on this node, from the first container to the last trace: asks the pure part what is next
// (pods/steps.h) and does it. Its containers run on while this program does not, and the next one
// finds them again.
//
// Loop thread only.

#include "firmware/kubelet/probing/checker.h"
#include "firmware/kubelet/probing/count.h"
#include "firmware/kubelet/starter.h"
#include "firmware/kubelet/status_writer.h"

namespace tripod::kubelet {

class PodWorker {
 public:
  /// `view`: what an earlier process left behind.
  PodWorker(Commons& commons, StatusWriter& statuses, kube::ObjectPtr pod, PodView view);

  /// Until the pod is gone() or retired(), or its scope is cancelled: then all stays as it is.
  Task<void> run();

  void update(kube::ObjectPtr pod);
  /// Before run(): the pod has the resources of `allocated`, and waits for those of its spec.
  void restore_allocation(const json::Value& allocated);
  /// The pod with the resources that it waits for, or null. pod() has those that are allocated.
  const json::Value* pending_resize() const {
    return must_end() || finished_ ? nullptr : resize_to_.get();
  }
  /// Allocates them, unless there is a refusal.
  void answer_resize(std::optional<Reason> refusal);
  /// The API server does not have it any more.
  void remove();
  /// The node cannot keep it: it ends for good. `at_once`: without hooks and grace.
  void evict(std::string message, bool at_once);
  /// The machine goes down. The pod is reported as not ready, and after `notice` its containers are
  /// stopped. Their ends are not reported: they say nothing of whether the pod's work was done.
  void shut_down(Duration notice, Duration grace_max);
  bool has_shut_down() const { return shutdown_ && shutdown_->is_done; }
  /// Something may have happened to its containers.
  void look();

  const json::Value& pod() const { return *pod_; }
  const kube::ObjectPtr& object() const { return pod_; }
  const PodView& view() const { return view_; }
  const PodVolumes& volumes() const { return volumes_; }
  /// The API server no longer has the pod, although its containers may still be ending.
  bool removed() const { return removed_; }
  bool gone() const { return gone_; }
  /// The pod has finished, and the API server has its last status. Only its logs are left here.
  bool retired() const { return retired_; }

 private:
  struct Shutdown {
    Duration notice;
    Duration grace_max;
    bool is_reported = false;
    bool is_done = false;
  };

  bool must_end() const { return removed_ || kube::is_deleting(*pod_) || view_.failed.has_value(); }
  Task<void> live();
  Task<void> sync();
  /// False: it is tried again later.
  Task<bool> prepare_sandbox(Steps* steps);
  Task<void> refresh_volumes();
  Task<void> restart_all();
  Task<void> stop_for_shutdown();
  /// Returns `desired` with the resources of `allocated`, and notes whether it waits for others.
  kube::ObjectPtr keep_allocation(kube::ObjectPtr desired, const json::Value& allocated);
  /// The cgroups get the allocated resources.
  Task<void> resize();
  Task<Result<>> apply_resources(kube::ObjectPtr pod);
  /// False: the pod has had its time.
  bool within_deadline();
  Task<void> settle();
  Task<void> settle_run(std::string container, os::ContainerEnd end);
  Task<std::string> last_words(const Run* run, const Member* member, int code);
  Task<Result<>> check_runtime();
  Task<Result<>> make_folder();
  Task<Result<>> make_place();
  Task<Result<>> write_names(std::vector<std::string> ips);
  Task<Result<>> keep_record();
  Task<void> start(std::string container);
  Task<void> forget_run(std::string container, std::string id, int latest_attempt);
  Task<void> begun(std::string container);
  enum class Probe : std::uint8_t { startup, readiness, liveness };
  Task<void> probe(std::string container, std::string id, Probe which, ProbeTimes times);
  Task<Result<>> probe_once(std::string container, std::string id, Probe which,
                            Checker::Attempt* attempt);
  void begin_probes(const std::string& container);
  void heed(const std::string& container, Probe which, bool good);
  Task<Duration> say_goodbye(const Run* run, Duration grace);
  Task<Result<>> await_ends(std::vector<std::string> folders, Duration timeout);
  /// Between its hook and its signal, it waits for the containers whose folders are in `earlier`.
  Task<void> stop(std::string container, std::string why, Duration grace,
                  std::vector<std::string> earlier = {});
  Task<void> stop_all();
  Task<void> finish();
  Task<void> retire();
  std::vector<std::string> container_folders() const;
  Task<void> clean();
  /// A damaged file may be why a container has failed.
  void suspect_images(const Run& run);
  void report(bool ended = false);
  void try_again(Duration pause);
  Duration grace() const;
  Duration grace_after_probe(std::string_view container) const;

  Commons& commons_;
  StatusWriter& statuses_;
  kube::ObjectPtr pod_;
  PodView view_;
  PodVolumes volumes_;
  Starter starter_;
  Checker checker_;
  std::map<std::string, RestartPause> pauses_;  // by container
  kube::ObjectPtr resize_to_;
  bool resize_started_ = false;
  WallTime since_;
  bool volumes_ready_ = false;
  bool finished_ = false;  // nothing runs, and nothing will
  bool removed_ = false;
  bool gone_ = false;
  bool retired_ = false;
  Scope* working_ = nullptr;  // what it does just now; cancelled when that is no longer wanted
  std::optional<MonotonicTime> ending_since_;
  Scope* probing_ = nullptr;
  MonotonicTime refresh_at_{};
  async::Signal woken_;
  async::Signal ended_;  // one of its containers, perhaps
  std::unique_ptr<os::Operation> again_;
  MonotonicTime again_at_ = MonotonicTime::max();
  int failures_ = 0;
  std::optional<Shutdown> shutdown_;
  std::optional<MonotonicTime> pending_since_;  // until it has run
};

}  // namespace tripod::kubelet
