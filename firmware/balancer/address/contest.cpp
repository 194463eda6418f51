#include "firmware/balancer/address/contest.h"

#include <algorithm>

namespace tripod::balancer {
namespace {

constexpr int patience_min = 2;
constexpr int patience_max = 64;     // for a holder that is well, though this board cannot reach it
constexpr int trusting_answers = 8;  // in a row: it was only slow, and half of that is enough
constexpr Duration knocking = Milliseconds(150);  // how long a claimant asks before its time comes
constexpr Duration idle_pause = std::chrono::seconds(5);
constexpr Duration short_pause = Milliseconds(20);
constexpr Duration vacant_pause = Milliseconds(200);

}  // namespace

Times Times::for_election_timeout(Duration timeout) {
  const auto longer = std::chrono::ceil<std::chrono::seconds>(timeout) - Times().lifetime;
  return {.extension = std::clamp(longer, std::chrono::seconds(0), Record::extension_max)};
}

Times Times::extended(std::chrono::seconds by) const {
  Times times = *this;
  times.lifetime += by;
  times.look_max += Duration(by) / 2;
  return times;
}

Contest::Contest(Candidate self, bool preferred, Times times)
    : self_(std::move(self)),
      first_tenure_(self_.tenure),
      preferred_(preferred),
      times_(times),
      patience_(patience_min),
      unable_pause_(times.settling) {}

void Contest::saw(std::int64_t version, Record record, MonotonicTime began, MonotonicTime now) {
  began_ = began;
  const bool is_new_holder = version != version_ && record.holder != record_.holder;
  if (now - began <= times_.extended(wanted_extension()).look_max) {
    late_since_.reset();
  } else if (!late_since_ || is_new_holder) {
    late_since_ = now;
  }
  if (version == version_) return;
  if (record.holder != record_.holder) {
    misses_ = 0;
    patience_ = patience_min;
    held_since_ = now;
    if (!record_.holder.nobody()) former_holder_ = record_.holder.board;
  } else if (record_.claimant == self_ && record.claimant.nobody()) {
    misses_ = 0;
    patience_ = std::min(2 * patience_, patience_max);
    refuted_ = now;
  }
  version_ = version;
  record_ = std::move(record);
  since_ = now;
}

void Contest::heard(bool answered, MonotonicTime now) {
  misses_ = answered || !well_since_ ? 0 : std::min(misses_ + 1, patience_max);
  answers_ = answered ? (answers_ + 1) % trusting_answers : 0;
  if (answered && answers_ == 0) patience_ = std::max(patience_ / 2, patience_min);
  if (now >= refuted_ + times_.forgiving) patience_ = patience_min;
}

void Contest::cannot(MonotonicTime now) {
  preferred_ = false;
  unable_until_ = now + unable_pause_;
  unable_pause_ = std::min(2 * unable_pause_, times_.forgiving);
}

void Contest::set_well(bool well, MonotonicTime now) {
  if (!well) {
    well_since_.reset();
  } else if (!well_since_) {
    well_since_ = now;
  }
}

void Contest::leave(MonotonicTime now) {
  if (!leaving_since_) leaving_since_ = now;
}

bool Contest::may_answer(MonotonicTime now) const {
  return is_holder() && record_.claimant.nobody() && now - began_ <= holder_times().look_max;
}

std::chrono::seconds Contest::wanted_extension() const {
  return extension_allowed_ ? times_.extension : std::chrono::seconds(0);
}

Times Contest::holder_times() const {
  return times_.extended(std::min(record_.extension, wanted_extension()));
}

Record Contest::own_record() const {
  Record record{.holder = self_, .extension = wanted_extension()};
  if (record_.holder.board == self_.board)
    record.extension = std::max(record.extension, record_.extension);
  return record;
}

Duration Contest::claim_time() const {
  return times_.extended(std::max(times_.extension, record_.extension)).claim();
}

bool Contest::is_former_holder() const {
  return record_.holder.board == self_.board && record_.holder.tenure >= first_tenure_ &&
         record_.holder.tenure < self_.tenure;
}

bool Contest::has_left() const {
  return leaving_since_ && !is_holder() && !is_former_holder() && record_.claimant != self_;
}

Move Contest::next_of_holder(MonotonicTime now) const {
  if (now < unable_until_) return {Move::Kind::give_up, {}};
  Record ours = own_record();
  // Its server still answers, so nobody else notices that it cannot renew the address.
  const bool is_too_slow = late_since_ && now >= *late_since_ + times_.settling;
  if (!record_.claimant.nobody()) {
    // Two boards that are both designated would take the address from each other for ever.
    const bool yields =
        leaving_since_ || is_too_slow || (record_.preferred && !preferred_) || !well_since_;
    if (yields) return {Move::Kind::give_up, {.holder = record_.claimant}};
    ours.preferred = preferred_;
    return {Move::Kind::write, std::move(ours)};
  }
  if (!leaving_since_) {
    ours.leaving = is_too_slow;
    if (ours.extension == record_.extension && ours.leaving == record_.leaving) return {};
    ours.preferred = record_.preferred;
    return {Move::Kind::write, std::move(ours)};
  }
  ours.leaving = true;
  if (!record_.leaving) return {Move::Kind::write, std::move(ours)};
  if (now >= *leaving_since_ + times_.successor_patience) return {Move::Kind::give_up, {}};
  return {};
}

Move Contest::next_of_claimant(MonotonicTime now) const {
  const MonotonicTime ripe = since_ + claim_time();
  if (now < ripe - knocking) return {};
  // A holder that answers again was only slow, and its reply to the claim is on its way.
  if (misses_ < patience_min && now < ripe + times_.settling) return {};
  return {Move::Kind::take_over, own_record(), ripe};
}

bool Contest::takes_back(MonotonicTime now) const {
  const bool holder_is_preferred = record_.preferred && record_.claimant.nobody();
  return preferred_ && !holder_is_preferred && misses_ < patience_ &&
         now >= std::max(*well_since_, held_since_) + times_.settling;
}

bool Contest::wants(MonotonicTime now) const {
  const bool invited = record_.leaving && (!leads_ || now >= since_ + times_.courtesy);
  return misses_ >= patience_ || ((invited || takes_back(now)) && !late_since_);
}

Move Contest::next(MonotonicTime now) const {
  if (version_ < 0) return {};
  if (is_holder()) return next_of_holder(now);
  Record ours = own_record();
  const bool able = !leaving_since_ && well_since_ && now >= unable_until_;
  if (is_former_holder()) {
    if (!able || !record_.claimant.nobody()) ours = {.holder = record_.claimant};
    return {Move::Kind::write, std::move(ours)};
  }
  Record changed = record_;
  if (leaving_since_ && record_.claimant == self_) {
    changed.claimant = {};
    changed.preferred = false;
    return {Move::Kind::write, std::move(changed)};
  }
  if (!able) return {};
  // From before this process began: no other machine can have the address.
  if (record_.holder.board == self_.board) return {Move::Kind::write, std::move(ours)};
  if (record_.holder.nobody()) {
    // A record that is not there may have been removed under a holder.
    const Duration wait = (version_ == 0 ? claim_time() : Duration{}) +
                          (preferred_ ? Duration{} : Duration(times_.head_start));
    if (now < since_ + wait) return {};
    return {Move::Kind::take_over, std::move(ours), now};
  }
  if (record_.claimant == self_) return next_of_claimant(now);
  const bool others_turn = !record_.claimant.nobody() && now < since_ + 2 * claim_time();
  if (others_turn || !wants(now)) return {};
  changed.claimant = self_;
  // A holder yields to this. Silence is no reason for that: the fault may be this board's link.
  changed.preferred = takes_back(now);
  return {Move::Kind::write, std::move(changed)};
}

Duration Contest::pause(MonotonicTime now) const {
  if (is_holder()) return leaving_since_ ? short_pause : times_.look_interval;
  if (record_.holder.nobody() || record_.holder.board == self_.board) return vacant_pause;
  if (record_.claimant != self_) return record_.leaving && leads_ ? short_pause : idle_pause;
  if (record_.leaving || record_.preferred) return short_pause;  // the holder is about to yield
  const Duration left = since_ + claim_time() - knocking - now;
  return std::max(left, misses_ < patience_min ? vacant_pause : short_pause);
}

}  // namespace tripod::balancer
