#include "tests/sim/apps/volume_disk.h"

namespace tripod::apps_sim {

VolumeDisk::Device::Device(VolumeDisk& disk)
    : kernel(disk.world_.board.hostname(), disk.random_),
      replicas(kernel, disk.world_,
               {.job_time =
                    [&disk] { return disk.random_.between(Milliseconds(20), Milliseconds(200)); },
                .on_success = [](const os::ReplicaJob&) {},
                .file_system_damaged = &is_damaged}) {
  kernel.capacity_bytes = disk.room_bytes_;
}

VolumeDisk::Device& VolumeDisk::device(const std::string& volume) {
  return devices_.try_emplace(volume, *this).first->second;
}

std::unique_ptr<os::Operation> VolumeDisk::run(const os::ReplicaJob& job,
                                               os::VolumeHelper::Done done) {
  return device(job.volume).replicas.run(job, std::move(done));
}

std::string VolumeDisk::fingerprint() {
  std::string all;
  for (auto& [volume, each] : devices_) all += each.replicas.fingerprint();
  return all;
}

Result<std::set<std::string>> VolumeDisk::users(const std::string& volume) {
  return device(volume).replicas.users(volume);
}

Result<> VolumeDisk::set_user(const std::string& volume, const std::string& user, bool uses) {
  return device(volume).replicas.set_user(volume, user, uses);
}

Result<os::ReplicaState> VolumeDisk::observe(const std::string& volume, std::int64_t copy) {
  return device(volume).replicas.observe(volume, copy);
}

}  // namespace tripod::apps_sim
