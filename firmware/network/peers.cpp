#include "firmware/network/peers.h"

#include <algorithm>

namespace tripod::network {

void Peers::set(const NodeRecords& nodes, std::string_view self) {
  auto before = std::exchange(peers_, {});
  for (const auto& [name, node] : nodes) {
    if (nodes.size() > count_max + 1) break;
    if (name == self || node.ips.empty() || kube::is_loopback(node.ips.front())) continue;
    Peer& peer = peers_[name] = {kube::address_text(node.ips.front())};
    const auto known = before.find(name);
    if (known == before.end() || known->second.address != peer.address) continue;
    peer = known->second;
    before.erase(known);
  }
  for (const auto& [name, peer] : before) {
    if (peer.misses < misses_max) continue;
    for (const auto& observer : observers_) observer(name);
  }
  has_peers_.notify();
}

bool Peers::alive(std::string_view node) const {
  const auto found = peers_.find(node);
  return found == peers_.end() || found->second.misses < misses_max;
}

bool Peers::has_answered(std::string_view node) const {
  const auto found = peers_.find(node);
  return found != peers_.end() && found->second.has_answered;
}

std::size_t Peers::silent_count() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(peers_, [this](const auto& peer) { return !alive(peer.first); }));
}

void Peers::observe(std::function<void(const std::string&)> changed) {
  observers_.push_back(std::move(changed));
}

/// Rounds are counted, not seconds: when this process stands still, nobody else is blamed.
Result<> Peers::ping() {
  std::vector<std::string> addresses;
  for (const auto& [name, peer] : peers_) addresses.push_back(peer.address);
  const std::vector<std::string> answered = TRY(links_.ping(addresses));
  for (auto& [name, peer] : peers_) {
    const bool was_alive = peer.misses < misses_max;
    peer.misses =
        std::ranges::contains(answered, peer.address) ? 0 : std::min(peer.misses + 1, misses_max);
    if (std::ranges::contains(answered, peer.address)) peer.has_answered = true;
    if (was_alive == (peer.misses < misses_max)) continue;
    log_.info(was_alive ? "a node does not answer pings; Services avoid its pods"
                        : "a node answers pings again",
              LogField("node", name));
    for (const auto& observer : observers_) observer(name);
  }
  return {};
}

Task<void> Peers::run() {
  while (peers_.empty() ? co_await has_peers_.wait() : co_await async::sleep_for(clock_, period)) {
    if (const Result<> pinged = ping(); !pinged) {
      log_.warn("cannot ping other nodes", LogField("error", pinged.error().message));
      co_return;
    }
  }
}

}  // namespace tripod::network
