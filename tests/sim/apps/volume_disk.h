#pragma once
// os::Replicas for any number of volumes: one model of DRBD (tests/sim/failover) for each.

#include <map>

#include "tests/sim/failover/replicas.h"

namespace tripod::apps_sim {

class VolumeDisk final : public os::Replicas {
 public:
  struct Device {
    explicit Device(VolumeDisk& disk);

    storage::sim::Kernel kernel;
    bool is_damaged = false;
    storage::sim::SimReplicas replicas;
    MonotonicTime written_at;  // when a write was last acknowledged
  };

  VolumeDisk(os::World world, sim::Random& random, std::uint64_t room_bytes)
      : world_(world), random_(random), room_bytes_(room_bytes) {}

  /// For the copies of each volume; volumes do not compete for it.
  std::uint64_t room_bytes() const { return room_bytes_; }
  /// By the name of the volume.
  std::map<std::string, Device>& devices() { return devices_; }
  Device& device(const std::string& volume);

  std::unique_ptr<os::Operation> run(const os::ReplicaJob& job,
                                     os::VolumeHelper::Done done) override;
  std::string fingerprint() override;
  std::string path_of(const std::string& volume) override { return "/mounts/" + volume; }
  Result<std::set<std::string>> users(const std::string& volume) override;
  Result<> set_user(const std::string& volume, const std::string& user, bool uses) override;
  os::Lane& lane() override { return world_.storage_lane; }
  std::string folder_of(const std::string& volume) override { return "/volumes/" + volume; }
  Result<os::ReplicaState> observe(const std::string& volume, std::int64_t copy) override;

  // A board starts only once, with an empty disk.
  Result<std::vector<std::string>> volumes() override { return {}; }
  Result<> save_record(const std::string&, const std::string&) override { return {}; }

  // Nobody backs up or restores.
  os::Lane& transfer_lane() override { fatal("transfer_lane"); }
  Result<os::Extent> read_snapshot(const std::string&, std::uint64_t, std::uint64_t) override {
    fatal("read_snapshot");
  }
  Result<> write_staged(const std::string&, const os::Extent&) override { fatal("write_staged"); }

 private:
  os::World world_;
  sim::Random& random_;
  std::uint64_t room_bytes_;
  std::map<std::string, Device> devices_;
};

}  // namespace tripod::apps_sim
