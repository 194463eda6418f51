#pragma once
// os::Replicas on the model of the kernel, for one server process. Jobs take time and end with the
// process. A read of a bad sector blocks the lane that it runs on.

#include <deque>

#include "platform/os/board.h"
#include "tests/sim/failover/kernel.h"

namespace tripod::storage::sim {

inline constexpr std::string_view volume_name = "pvc-claim";
/// Block N of the model is at N times this in a snapshot.
inline constexpr std::uint64_t block_spacing_bytes = 1 << 20;

class SimReplicas final : public os::Replicas {
 public:
  struct Hooks {
    std::function<Duration()> job_time;
    std::function<void(const os::ReplicaJob&)> on_success;
    bool* file_system_damaged = nullptr;  // on both copies
  };

  SimReplicas(Kernel& kernel, os::World world, Hooks hooks)
      : kernel_(kernel), world_(world), hooks_(std::move(hooks)) {}

  std::unique_ptr<os::Operation> run(const os::ReplicaJob& job,
                                     os::VolumeHelper::Done done) override;
  std::string fingerprint() override;
  std::string path_of(const std::string&) override { return "/mount"; }
  Result<std::set<std::string>> users(const std::string&) override { return kernel_.users; }
  Result<> set_user(const std::string& volume, const std::string& user, bool uses) override;
  os::Lane& lane() override { return lane_; }
  os::Lane& transfer_lane() override { return transfer_lane_; }

  Result<std::vector<std::string>> volumes() override;
  std::string folder_of(const std::string&) override { return "/volume"; }
  Result<> save_record(const std::string& volume, const std::string& text) override;
  Result<os::ReplicaState> observe(const std::string&, std::int64_t copy) override {
    return kernel_.observe(copy);
  }
  Result<os::Extent> read_snapshot(const std::string& volume, std::uint64_t offset,
                                   std::uint64_t end) override;
  Result<> write_staged(const std::string& volume, const os::Extent& extent) override;

 private:
  class Job;
  class BlockingLane final : public os::Lane {
   public:
    explicit BlockingLane(SimReplicas& replicas) : replicas_(replicas) {}
    void run(os::Callback work, os::Callback done) override;
    void begin_now() override {}

   private:
    void begin_next();
    void finish();

    SimReplicas& replicas_;
    std::deque<std::pair<os::Callback, os::Callback>> queue_;
    std::unique_ptr<os::Operation> timer_;
    bool is_blocked_ = false;
  };

  /// Nothing while the job has to wait for the device.
  std::optional<Result<std::string>> perform(const os::ReplicaJob& job);
  Result<std::string> perform_on_file_system(os::ReplicaJob::Verb verb);

  Kernel& kernel_;
  os::World world_;
  Hooks hooks_;
  bool read_blocks_ = false;  // the one that the running work has just made
  BlockingLane lane_{*this};
  BlockingLane transfer_lane_{*this};
};

}  // namespace tripod::storage::sim
