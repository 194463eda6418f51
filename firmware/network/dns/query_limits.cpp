#include "firmware/network/dns/query_limits.h"

#include <algorithm>

namespace tripod::network {
namespace {

constexpr Duration burst = std::chrono::seconds(1);
constexpr int quiet_share = 20;
constexpr int clients_in_budget = 2;

bool has_room(MonotonicTime paid_at, MonotonicTime now) {
  return paid_at < now + burst;
}

void pay(MonotonicTime& paid_at, Duration cost, MonotonicTime now) {
  paid_at = std::max(paid_at, now) + cost;
}

}  // namespace

QueryLimits::QueryLimits(int per_second) : cost_(burst / per_second) {}

QueryLimits::Client& QueryLimits::find(const std::string& client, MonotonicTime now) {
  if (now >= swept_at_ + burst) {
    swept_at_ = now;
    std::erase_if(clients_, [now](const auto& each) {
      return each.second.paid_at <= now && each.second.quiet_paid_at <= now;
    });
  }
  const bool is_full = clients_.size() >= clients_max;
  return is_full && !clients_.contains(client) ? clients_[""] : clients_[client];
}

bool QueryLimits::admit(const std::string& client, MonotonicTime now) {
  Client& one = find(client, now);
  if (!has_room(one.paid_at, now)) return false;
  if (has_room(one.quiet_paid_at, now) && has_room(quiet_paid_at_, now)) {
    pay(one.quiet_paid_at, cost_ * quiet_share, now);
    pay(quiet_paid_at_, cost_ / clients_in_budget, now);
  } else if (has_room(busy_paid_at_, now)) {
    pay(busy_paid_at_, cost_ / clients_in_budget, now);
  } else {
    return false;
  }
  pay(one.paid_at, cost_, now);
  return true;
}

void QueryLimits::charge(const std::string& client, std::size_t queries, MonotonicTime now) {
  if (queries == 0) return;
  const Duration cost = cost_ * static_cast<Duration::rep>(queries);
  Client& one = find(client, now);
  pay(one.paid_at, cost, now);
  pay(busy_paid_at_, cost / clients_in_budget, now);
  one.quiet_paid_at =
      std::min(std::max(one.quiet_paid_at, now) + cost * quiet_share, now + 2 * burst);
}

}  // namespace tripod::network
