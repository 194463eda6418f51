#include "firmware/network/load_balancer/provisional_hold.h"

#include <utility>

namespace tripod::network {
namespace {

/// Silence to an older probe proves nothing: the process has stood still.
constexpr Duration probe_age_max = std::chrono::seconds(1);

}  // namespace

ProvisionalHold::Action ProvisionalHold::on_probe(const Probe& probe, MonotonicTime now) {
  const std::optional<MonotonicTime> before = std::exchange(probed_at_, now);
  const bool is_fresh = before && now - *before <= probe_age_max;
  if (probe.is_answered || !is_fresh) {
    const auto spread = static_cast<std::uint64_t>(vacancy_spread.count());
    vacant_at_ = now + vacancy_min + Duration(static_cast<Duration::rep>(probe.random % spread));
  }
  if (probe.is_answered) {
    is_holding_ = false;
    has_yielded_ = true;
    return Action::release;
  }
  if (!is_fresh) return Action::none;
  is_holding_ =
      is_holding_ || (probe.is_elected && !has_yielded_) || (probe.runs_pods && now >= vacant_at_);
  return is_holding_ ? Action::hold : Action::none;
}

}  // namespace tripod::network
