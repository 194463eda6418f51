#include "firmware/storage/context.h"

namespace tripod::storage {

std::shared_ptr<Volume> Context::find(std::string_view name) const {
  const auto found = volumes.find(name);
  return found == volumes.end() ? nullptr : found->second;
}

std::int64_t new_generation(os::Entropy& entropy) {
  // It is also DRBD's UUID, whose lowest bit is the role.
  return static_cast<std::int64_t>(entropy.next() >> 2 << 1);
}

Task<Result<>> run_job(Context* context, os::ReplicaJob job) {
  // Formatting may copy a claim, and mounting may check the file system.
  const Duration timeout =
      job.verb >= Verb::format ? Duration(std::chrono::hours(24)) : std::chrono::minutes(5);
  async::Oneshot<std::string> done;
  os::Clock& clock = context->world.clock;
  const auto timer = clock.call_at(
      clock.now() + timeout, [&] { done.fail({ErrorCode::timeout, "the disk does not answer"}); });
  const auto running =
      context->replicas.run(job, [&](Result<std::string> result) { done.set(std::move(result)); });
  CO_TRY(co_await done);
  co_return Result<>();
}

}  // namespace tripod::storage
