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
/// After a power cut of all boards, one may boot so much later than the others.
constexpr int boot_grace = rounds(32);
/// When Kubernetes evicts by default.
constexpr int overdue_after = rounds(300);

void count(int& counter, bool holds) {
  counter = holds ? std::min(counter + 1, 2 * overdue_after) : 0;
}

}  // namespace

void Detector::on_suspected() {
  hold_off_ = hold_off;
  phase_ = Phase::suspected;
  unchanged_ = 0;
}

std::optional<Phase> Detector::on_round(const Observation& node) {
  // By the phase, not the version: any client may keep writing the Node of a dead board.
  count(unchanged_, phase_ == node.phase && node.has_quorum);
  if (node.pings == Pings::never && node.has_quorum) count(never_answered_, true);
  const bool was_active = std::exchange(phase_, node.phase) <= Phase::active;
  if ((!was_active && node.phase == Phase::active) || node.phase > Phase::fenced)
    lives_without_pings_ = true;
  const bool is_unheard = node.pings == Pings::never || node.pings == Pings::unknown;
  const bool stays_off =
      node.pings == Pings::never && never_answered_ >= boot_grace && !lives_without_pings_;
  count(silent_, node.pings == Pings::silent || stays_off || (is_unheard && node.is_unreachable));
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
