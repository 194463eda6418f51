#pragma once
// os::Replicas on Linux.

#include "platform/boards/containers/volume_processes.h"
#include "platform/boards/replication/layout.h"
#include "platform/linux/worker_lane.h"
#include "platform/os/replicas.h"

namespace tripod::boards::replication {

class Replicas final : public os::Replicas {
 public:
  /// `command`: a program that passes the arguments behind these to run_job().
  Replicas(linux_os::Loop& loop, std::vector<std::string> command, const std::string& data_dir,
           const std::string& run_folder);

  std::unique_ptr<os::Operation> run(const os::ReplicaJob& job,
                                     os::VolumeHelper::Done done) override;
  std::string fingerprint() override;
  std::string path_of(const std::string& volume) override;
  Result<std::set<std::string>> users(const std::string& volume) override;
  Result<> set_user(const std::string& volume, const std::string& user, bool uses) override;
  os::Lane& lane() override;
  os::Lane& transfer_lane() override;

  Result<std::vector<std::string>> volumes() override;
  std::string folder_of(const std::string& volume) override;
  Result<> save_record(const std::string& volume, const std::string& text) override;
  Result<os::ReplicaState> observe(const std::string& volume, std::int64_t copy) override;
  Result<os::Extent> read_snapshot(const std::string& volume, std::uint64_t offset,
                                   std::uint64_t end) override;
  Result<> write_staged(const std::string& volume, const os::Extent& extent) override;

 private:
  Layout layout_of(const std::string& volume) const { return {disk_root_, run_root_, volume}; }

  linux_os::Loop& loop_;
  VolumeProcesses processes_;
  std::string disk_root_;
  std::string run_root_;
  std::optional<linux_os::WorkerLane> lane_;  // from the first volume on
  std::optional<linux_os::WorkerLane> transfer_lane_;
};

}  // namespace tripod::boards::replication
