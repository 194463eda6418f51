#include "firmware/storage/context.h"

#include <format>

#include "platform/base/text.h"

namespace tripod::storage {

std::shared_ptr<Volume> Context::find(std::string_view name) const {
  const auto found = volumes.find(name);
  return found == volumes.end() ? nullptr : found->second;
}

Record Context::new_record(std::string claim, std::string source, std::uint64_t size_bytes) const {
  return {.claim = std::move(claim),
          .source = std::move(source),
          .secret = std::format("{:016x}{:016x}", world.entropy.next(), world.entropy.next()),
          .size_bytes = size_bytes,
          .primary = {.board = options.board, .id = new_generation(world.entropy)},
          .history = history};
}

void Context::report_failure(const std::string& volume, std::string message) {
  log.warn("a copy has failed", LogField("volume", volume), LogField("error", message));
  incidents[volume] = std::move(message);
  changed.notify();
}

std::int64_t new_generation(os::Entropy& entropy) {
  // It is also DRBD's UUID, whose lowest bit is the role.
  return static_cast<std::int64_t>(entropy.next() >> 2 << 1);
}

Task<bool> make_room(Context* context, std::uint64_t bytes, bool is_needed) {
  constexpr std::uint64_t margin_bytes = 16 << 20;  // for what others write meanwhile
  if (!context->pods.make_room) co_return false;
  co_return co_await context->pods.make_room(bytes + margin_bytes, is_needed);
}

Task<Result<std::string>> run_job(Context* context, os::ReplicaJob job) {
  // Formatting may copy a claim, and mounting may check the file system.
  const Duration timeout =
      job.verb >= Verb::format ? Duration(std::chrono::hours(24)) : std::chrono::minutes(5);
  async::Oneshot<std::string> done;
  os::Clock& clock = context->world.clock;
  const auto timer = clock.call_at(
      clock.now() + timeout, [&] { done.fail({ErrorCode::timeout, "the disk does not answer"}); });
  const auto running =
      context->replicas.run(job, [&](Result<std::string> result) { done.set(std::move(result)); });
  co_return co_await done;
}

Task<Result<os::CopyHeader>> inspect_copy(Context* context, std::string volume, std::int64_t copy) {
  const std::string text = CO_TRY(co_await run_job(
      context, {.verb = Verb::inspect, .volume = std::move(volume), .copy = copy}));
  std::vector<std::int64_t> numbers;
  for (const std::string_view word : split(text, ' '))
    if (const auto number = to_number<std::int64_t>(word)) numbers.push_back(*number);
  if (numbers.size() != 3) co_return fail(ErrorCode::io, "the header of a copy reads: " + text);
  co_return os::CopyHeader{numbers[0], numbers[1], numbers[2] != 0};
}

}  // namespace tripod::storage
