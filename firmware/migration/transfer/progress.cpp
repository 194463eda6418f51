#include "firmware/migration/transfer/progress.h"

#include <format>

#include "platform/base/human_size.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds first_progress_delay{2};
constexpr std::chrono::seconds terminal_progress_interval{5};
constexpr std::chrono::seconds log_progress_interval{30};

}  // namespace

std::string describe_transfer(std::uint64_t done_bytes, std::uint64_t total_bytes,
                              std::uint64_t bytes_per_second) {
  const auto size = [](std::uint64_t bytes) {
    return human_size(static_cast<std::int64_t>(bytes));
  };
  if (done_bytes >= total_bytes || bytes_per_second == 0)
    return std::format("{}, {}/s", size(done_bytes), size(bytes_per_second));
  const std::uint64_t seconds = (total_bytes - done_bytes - 1) / bytes_per_second + 1;
  return std::format(
      "{} of {} ({}%), {}/s, {} left", size(done_bytes), size(total_bytes),
      100 * done_bytes / total_bytes, size(bytes_per_second),
      seconds < 120 ? std::format("{} s", seconds) : std::format("{} min", seconds / 60));
}

TransferProgress::TransferProgress(const Context& context, std::string title,
                                   std::uint64_t total_bytes, std::uint64_t resumed_bytes)
    : context_(context),
      title_(std::move(title)),
      total_bytes_(total_bytes),
      resumed_bytes_(resumed_bytes) {}

void TransferProgress::add(std::size_t bytes) {
  const MonotonicTime now = context_.world.clock.now();
  if (moved_bytes_ == 0) {
    begun_ = now;
    next_report_ = now + first_progress_delay;
  }
  moved_bytes_ += bytes;
  if (now < next_report_) return;
  next_report_ = now + (context_.console.is_interactive() ? terminal_progress_interval
                                                          : log_progress_interval);
  const auto elapsed_ms = static_cast<std::uint64_t>((now - begun_) / std::chrono::milliseconds(1));
  context_.progress(std::format("{}: {}", title_,
                                describe_transfer(resumed_bytes_ + moved_bytes_, total_bytes_,
                                                  1000 * moved_bytes_ / elapsed_ms)));
}

}  // namespace tripod::operations
