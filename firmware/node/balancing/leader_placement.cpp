#include "firmware/node/balancing/leader_placement.h"

#include <algorithm>

namespace tripod::node {
namespace {

constexpr int good_rounds_min = 5;
constexpr int search_rounds_max = 30;
constexpr int backoff_rounds = 600;

}  // namespace

void LeaderPlacement::restart(int idle_rounds) {
  good_rounds_.clear();
  rounds_ = 0;
  idle_rounds_ = idle_rounds;
}

std::optional<etcd::MemberId> LeaderPlacement::on_round(const View& view) {
  if (!view.is_holder) restart(0);
  if (idle_rounds_ > 0 || !view.leads || !view.is_holder) {
    restart(std::max(idle_rounds_ - 1, 0));
    return std::nullopt;
  }
  // Where the others are no majority, the loss of this board stops the cluster in any case.
  const auto is_majority = [&](std::ptrdiff_t count) {
    return 2 * count > std::ssize(view.peers) + 1;
  };
  if (rounds_ == 0 && !is_majority(std::ranges::count(view.peers, true, &Peer::connected)))
    return std::nullopt;
  std::vector<Peer> steady;
  for (const Peer& peer : view.peers) {
    int& good = good_rounds_[peer.id];
    good = view.keeps_up && peer.keeps_up ? good + 1 : 0;
    if (good >= good_rounds_min) steady.push_back(peer);
  }
  std::optional<etcd::MemberId> target;
  if (is_majority(std::ssize(steady))) {
    target = std::ranges::max(steady, {}, [this](const Peer& peer) {
               return std::pair(good_rounds_[peer.id], !peer.may_stop);
             }).id;
  }
  ++rounds_;
  if (target || rounds_ >= search_rounds_max) restart(backoff_rounds);
  return target;
}

}  // namespace tripod::node
