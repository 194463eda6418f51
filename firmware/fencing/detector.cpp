#include "firmware/fencing/detector.h"

namespace tripod::fencing {
namespace {

constexpr int rounds(int seconds) {
  return static_cast<int>(std::chrono::seconds(seconds) / round_period);
}

constexpr int suspect_after = rounds(1);
constexpr int clear_after = rounds(3);
constexpr int fence_after = rounds(6);
constexpr int hold_off = rounds(20);
/// When Kubernetes evicts by default.
constexpr int overdue_after = rounds(300);

void count(int& counter, bool holds) {
  counter = holds ? std::min(counter + 1, 2 * overdue_after) : 0;
}

}  // namespace

void Detector::on_suspected() {
  hold_off_ = hold_off;
}

std::optional<Phase> Detector::on_round(const Observation& node) {
  count(unchanged_, std::exchange(version_, node.version) == node.version && node.has_quorum);
  count(silent_,
        node.pings == Pings::silent || (node.pings == Pings::unknown && node.is_unreachable));
  count(answered_, node.pings == Pings::answered);
  count(unreachable_, node.is_unreachable && node.has_quorum);
  hold_off_ = answered_ > 0 ? 0 : std::max(hold_off_ - 1, 0);
  if (!node.has_quorum || node.phase == Phase::off || node.phase == Phase::fenced)
    return std::nullopt;
  const bool is_overdue = unreachable_ >= overdue_after;
  if (node.phase == Phase::active || node.phase == Phase::stopping) {
    const bool is_silent =
        node.phase == Phase::active && silent_ >= suspect_after && hold_off_ == 0;
    return is_silent || is_overdue ? std::optional(Phase::suspected) : std::nullopt;
  }

  if (unchanged_ >= fence_after && (silent_ >= fence_after || is_overdue)) return Phase::fenced;
  // Its kernel runs, and so do its pods. Its server may be restarting.
  if (node.phase == Phase::suspected && !is_overdue &&
      std::min(unchanged_, answered_) >= clear_after)
    return Phase::active;
  return std::nullopt;
}

}  // namespace tripod::fencing
