#include "platform/boards/net/mdns/mdns_probe.h"

#include <algorithm>

namespace tripod::boards {
namespace {

constexpr Duration taken_probe_interval = std::chrono::minutes(1);
constexpr Duration standby_probe_interval = std::chrono::seconds(30);
/// Longer than a holder may wait between two answers.
constexpr Duration peer_answer_timeout = std::chrono::milliseconds(1500);
/// Longer than two holders need to settle their conflict.
constexpr Duration conflict_settle_time = std::chrono::seconds(3);
/// An answer arrives once for each IP family, and its second copy is no answer to the new probe.
constexpr Duration duplicate_window = std::chrono::milliseconds(100);

}  // namespace

MdnsRival MdnsRival::of(const MdnsOwner& own, const MdnsOwner& other) {
  const bool is_peer = std::ranges::find_first_of(own.groups, other.groups) != own.groups.end();
  if (!is_peer && own.priority != 0 && other.priority != 0) return {};
  return {is_peer, other.priority <=> own.priority};
}

void MdnsProbe::restart(MonotonicTime first) {
  sent_ = 0;
  wake_ = first;
}

MdnsProbe::Step MdnsProbe::on_time(MonotonicTime now) {
  constexpr int announcement_count = 2;
  ++sent_;
  if (owns_name()) holder_ = MdnsHolder::self;
  wake_ = now + std::chrono::milliseconds(owns_name() ? 1000 : 250);
  if (sent_ == probe_count + announcement_count) wake_.reset();
  return owns_name() ? Step::announce : Step::probe;
}

void MdnsProbe::yield_to(MdnsRival rival, MonotonicTime now) {
  holder_ = rival.is_peer ? MdnsHolder::peer : MdnsHolder::stranger;
  restart(now + (rival.is_peer ? standby_probe_interval : taken_probe_interval));
}

void MdnsProbe::on_conflict(MonotonicTime now, MdnsRival rival) {
  if (std::is_gt(rival.priority)) return yield_to(rival, now);
  if (owns_name()) return restart(now + duplicate_window);
  if (std::is_lt(rival.priority)) return;
  if (sent_ == 0 && !(rival.is_peer && holder_ == MdnsHolder::peer)) return;
  if (rival.is_peer || holder_ != MdnsHolder::peer) return yield_to(rival, now);
  // The peer may yet win against this stranger.
  holder_ = MdnsHolder::unknown;
  restart(now + conflict_settle_time);
}

void MdnsProbe::on_query(MonotonicTime now) {
  if (holder_ == MdnsHolder::peer && wake_) wake_ = std::min(*wake_, now + peer_answer_timeout);
}

void MdnsProbe::on_other_probe(std::vector<Ip> own, std::vector<Ip> others, MonotonicTime now,
                               MdnsRival rival) {
  if (std::is_gt(rival.priority)) return yield_to(rival, now);
  if (sent_ == 0 || owns_name() || std::is_lt(rival.priority)) return;
  std::ranges::sort(own);  // by type, then by data, as section 8.2 asks
  std::ranges::sort(others);
  if (own < others) restart(now + std::chrono::seconds(1));
}

}  // namespace tripod::boards
