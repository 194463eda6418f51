#include "tests/sim/failover/replicas.h"

#include <format>

#include "platform/base/text.h"

namespace tripod::storage::sim {

class SimReplicas::Job final : public os::Operation {
 public:
  Job(SimReplicas& replicas, os::ReplicaJob job, os::VolumeHelper::Done done)
      : replicas_(replicas), job_(std::move(job)), done_(std::move(done)) {
    try_after(replicas_.hooks_.job_time());
  }

 private:
  void try_after(Duration delay) {
    os::Clock& clock = replicas_.world_.clock;
    timer_ = clock.call_at(clock.now() + delay, [this] {
      std::optional<Result<std::string>> outcome = replicas_.perform(job_);
      if (!outcome) return try_after(Milliseconds(500));
      if (*outcome) replicas_.hooks_.on_success(job_);
      done_(std::move(*outcome));
    });
  }

  SimReplicas& replicas_;
  os::ReplicaJob job_;
  os::VolumeHelper::Done done_;
  std::unique_ptr<os::Operation> timer_;
};

void SimReplicas::BlockingLane::run(os::Callback work, os::Callback done) {
  queue_.emplace_back(std::move(work), std::move(done));
  if (queue_.size() == 1) begin_next();
}

void SimReplicas::BlockingLane::begin_next() {
  os::Clock& clock = replicas_.world_.clock;
  timer_ = clock.call_at(clock.now() + replicas_.hooks_.job_time() / 20, [this] {
    queue_.front().first();
    is_blocked_ = std::exchange(replicas_.read_blocks_, false);
    finish();
  });
}

void SimReplicas::BlockingLane::finish() {
  os::Clock& clock = replicas_.world_.clock;
  if (is_blocked_ && replicas_.kernel_.device.queueing) {
    timer_ = clock.call_at(clock.now() + Milliseconds(500), [this] { finish(); });
    return;
  }
  replicas_.world_.executor.post(std::move(queue_.front().second));
  queue_.pop_front();
  if (!queue_.empty()) begin_next();
}

std::unique_ptr<os::Operation> SimReplicas::run(const os::ReplicaJob& job,
                                                os::VolumeHelper::Done done) {
  return std::make_unique<Job>(*this, job, std::move(done));
}

std::optional<Result<std::string>> SimReplicas::perform(const os::ReplicaJob& job) {
  if (job.verb == os::ReplicaJob::Verb::probe) return std::string();
  if (job.verb < os::ReplicaJob::Verb::format) return kernel_.run(job);
  if (kernel_.device.state.suspended || kernel_.device.queueing) return std::nullopt;
  return perform_on_file_system(job.verb);
}

Result<std::string> SimReplicas::perform_on_file_system(os::ReplicaJob::Verb verb) {
  using FileSystemVerb = os::ReplicaJob::Verb;
  os::ReplicaState& state = kernel_.device.state;
  if (verb == FileSystemVerb::unmount) {
    if (kernel_.device.write) return fail(ErrorCode::timeout, "a write is pending");
    state.mounted = state.file_system_stopped = false;
    return std::string();
  }
  if (!state.primary) return fail(ErrorCode::io, "the device is not a primary");
  if (verb == FileSystemVerb::format) state.formatted = true;
  if (verb == FileSystemVerb::repair) *hooks_.file_system_damaged = false;
  if (verb == FileSystemVerb::grow_file_system) state.file_system_bytes = state.device_bytes;
  if (verb != FileSystemVerb::mount) return std::string();
  if (*hooks_.file_system_damaged) return fail(ErrorCode::corrupt, "run fsck manually");
  state.mounted = true;
  return std::string();
}

std::string SimReplicas::fingerprint() {
  const Kernel::Device& device = kernel_.device;
  const os::ReplicaState& state = device.state;
  return {static_cast<char>(state.link),      static_cast<char>(state.primary),
          static_cast<char>(state.suspended), static_cast<char>(state.peer_dropped),
          static_cast<char>(state.verifying), static_cast<char>(device.dropped),
          static_cast<char>(device.queueing)};
}

Result<> SimReplicas::set_user(const std::string&, const std::string& user, bool uses) {
  if (uses) kernel_.users.insert(user);
  if (!uses) kernel_.users.erase(user);
  return {};
}

Result<std::vector<std::string>> SimReplicas::volumes() {
  if (kernel_.card.files.empty()) return {};
  return std::vector{std::string(volume_name)};
}

Result<> SimReplicas::save_record(const std::string& volume, const std::string& text) {
  if (kernel_.bug == Bug::no_record) return {};
  return world_.storage.replace_file(folder_of(volume) + "/record.json", text, 0600);
}

Result<os::Extent> SimReplicas::read_snapshot(const std::string&, std::uint64_t offset,
                                              std::uint64_t end) {
  Kernel::Device& device = kernel_.device;
  const std::size_t block = (offset + block_spacing_bytes - 1) / block_spacing_bytes;
  if (!device.snapshot) return fail(ErrorCode::io, "there is no snapshot");
  if (block >= block_count) return os::Extent{end, {}};
  if (device.file->unreadable.test(block)) device.queueing = true;
  read_blocks_ = device.queueing;
  if (read_blocks_) return fail(ErrorCode::io, "input/output error");
  return os::Extent{block * block_spacing_bytes, std::to_string((*device.snapshot)[block])};
}

Result<> SimReplicas::write_staged(const std::string&, const os::Extent& extent) {
  const auto staged = kernel_.card.files.find(os::staged_copy);
  if (staged == kernel_.card.files.end()) return fail(ErrorCode::not_found, "no such file");
  staged->second->blocks.at(extent.offset / block_spacing_bytes) =
      to_number<std::int64_t>(extent.data).value_or(0);
  return {};
}

}  // namespace tripod::storage::sim
