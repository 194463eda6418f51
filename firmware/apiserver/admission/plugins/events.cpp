#include "firmware/apiserver/admission/plugins/events.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "platform/base/hash/sha256.h"

namespace tripod::apiserver::admission {

namespace {

std::string key_of(std::string_view type, const json::Value& event, std::string_view user) {
  if (type == "Namespace") return std::string(kube::namespace_of(event));
  if (type == "User") return std::string(user);
  if (type != "SourceAndObject") return {};
  std::string key;
  for (std::string_view part : {"component", "host"})
    key += json::get_string(event, "source", part);
  for (std::string_view part : {"kind", "namespace", "name", "uid", "apiVersion"})
    key += json::get_string(event, "involvedObject", part);
  return key;
}

}  // namespace

EventLimits::EventLimits(const std::vector<EventLimit>& limits) {
  for (const EventLimit& limit : limits) accounts_.push_back({.limit = limit, .paid_at = {}});
}

std::string EventLimits::count(const json::Value& event, std::string_view user, WallTime now) {
  std::string reached;
  for (auto& [limit, paid_at] : accounts_) {
    const std::string key = key_of(limit.type, event, user);
    const std::chrono::microseconds cost(1'000'000 / limit.qps);
    const WallTime latest = now + cost * limit.burst;
    WallTime& paid = paid_at[sha256(key)];  // the key can be as long as the event
    // Later than that it is only when the clock was set back.
    const WallTime next = (paid > latest ? now : std::max(paid, now)) + cost;
    if (next > latest) {
      reached += std::format("{}limit reached on type {} for key {}", reached.empty() ? "" : ", ",
                             limit.type, key);
      continue;
    }
    paid = next;
    if (paid_at.size() > limit.cache_size)
      paid_at.erase(
          std::ranges::min_element(paid_at, {}, &std::pair<const std::string, WallTime>::second));
  }
  return reached;
}

kube::Outcome<> limit_events(Write& write) {
  if (!write.is_of({"", "events"}) || write.operation == Operation::remove || write.context.dry_run)
    return {};
  const std::string reached =
      write.event_limits.count(write.object, write.context.user.user, write.context.now);
  if (reached.empty()) return {};
  return std::unexpected(
      kube::errors::too_many_requests(std::format("Too many requests: {}", reached), 0));
}

}  // namespace tripod::apiserver::admission
