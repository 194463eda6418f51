#include "firmware/etcd/server/consensus/gathering.h"

#include <algorithm>
#include <utility>

namespace tripod::etcd {

Duration Gathering::patience() const {
  return std::min(4 * usual_round_, wait_max);
}

void Gathering::add(raft::Event event, std::size_t commands, std::size_t bytes, MonotonicTime now) {
  if (held_.empty()) {
    first_came_ = now;
    if (now - last_news_ >= patience()) expected_ = 0;  // they have left
  }
  held_.push_back(std::move(event));
  commands_ += commands;
  bytes_ += bytes;
  expected_ -= std::min(expected_, commands);
  last_news_ = now;
}

std::optional<MonotonicTime> Gathering::due() const {
  if (held_.empty()) return std::nullopt;
  const std::size_t crowd = commands_ + under_way_ + expected_;
  if (crowd < crowd_min || commands_ >= enough_commands || bytes_ >= enough_bytes)
    return first_came_;
  if (!rounds_.empty()) return first_came_ + wait_max;
  if (commands_ * 5 >= crowd * 4) return first_came_;  // not all: some had one thing to write
  return std::min(first_came_ + wait_max, last_news_ + patience());
}

std::vector<raft::Event> Gathering::take() {
  return std::exchange(held_, {});
}

void Gathering::sent(raft::LogIndex last, MonotonicTime now) {
  // What was refused has added nothing to the log, and would add rounds without end.
  if (rounds_.empty() || rounds_.back().last != last) rounds_.push_back({last, 0, now});
  rounds_.back().commands += commands_;
  under_way_ += commands_;
  commands_ = bytes_ = expected_ = 0;
}

void Gathering::committed(raft::LogIndex index, MonotonicTime now) {
  for (; !rounds_.empty() && rounds_.front().last <= index; rounds_.pop_front()) {
    const Round& round = rounds_.front();
    usual_round_ += (std::min(now - round.begun, wait_max) - usual_round_) / 4;
    under_way_ -= round.commands;
    expected_ += round.commands;
    last_news_ = now;
  }
}

}  // namespace tripod::etcd
