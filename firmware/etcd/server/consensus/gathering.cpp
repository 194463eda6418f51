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
    if (now - last_news_ >= patience()) crowd_ = 0;  // it has left
  }
  held_.push_back(std::move(event));
  commands_ += commands;
  bytes_ += bytes;
  last_news_ = now;
}

std::optional<MonotonicTime> Gathering::due() const {
  if (held_.empty()) return std::nullopt;
  const std::size_t crowd = round_ ? round_->commands + commands_ : crowd_;
  if (crowd < crowd_min || commands_ >= enough_commands || bytes_ >= enough_bytes)
    return first_came_;
  if (round_) return first_came_ + wait_max;
  // Not all: some had only one thing to write.
  if (commands_ * 5 >= crowd * 4) return first_came_;
  return std::min(first_came_ + wait_max, last_news_ + patience());
}

std::vector<raft::Event> Gathering::take() {
  if (!round_) round_ = Round{};
  round_->commands += std::exchange(commands_, 0);
  bytes_ = 0;
  return std::exchange(held_, {});
}

void Gathering::sent(raft::LogIndex last, MonotonicTime now) {
  round_->last = last;
  round_->begun = now;
}

void Gathering::committed(raft::LogIndex index, MonotonicTime now) {
  if (!round_ || index < round_->last) return;
  usual_round_ += (std::min(now - round_->begun, wait_max) - usual_round_) / 4;
  crowd_ = round_->commands + commands_;
  last_news_ = now;
  round_.reset();
}

}  // namespace tripod::etcd
