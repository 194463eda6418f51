#include "firmware/alerts/tracker.h"

#include "platform/base/check.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::alerts {
namespace {

constexpr std::chrono::days repeat_interval{1};
constexpr std::chrono::days resolved_kept_for{7};
constexpr Duration maintenance_delay_max = std::chrono::minutes(30);
constexpr Duration resolve_delay_max = std::chrono::hours(12);
constexpr std::size_t record_text_bytes_max = 500;

/// Either way, because a clock may have been set back.
WallTime::duration age_of(const std::string& time, WallTime now) {
  return std::chrono::abs(now - parse_rfc3339(time).value_or(WallTime()));
}

bool is_expired(const AlertRecord& record, WallTime now) {
  return !record.is_firing() && age_of(record.ended, now) > resolved_kept_for;
}

const health::Check& known_check(const AlertRecord& record) {
  const health::Check* check = health::find_check(record.alert);
  CHECK(check != nullptr, record.alert);
  return *check;
}

bool can_observe(const health::ClusterFacts& facts, const AlertRecord& record) {
  return health::is_observable(facts, known_check(record),
                               {record.board, record.claim, record.app});
}

void append_bounded(std::string& text, const std::string& more) {
  text = to_utf8((text.empty() ? more : text + "; " + more).substr(0, record_text_bytes_max));
}

/// Problems of one check and subject share an alert.
std::map<std::string, AlertRecord> alerts_of(const health::Problems& problems, WallTime now) {
  std::map<std::string, AlertRecord> alerts;
  for (const health::Problem& problem : problems) {
    const AlertRecord blank{.alert = std::string(health::check_of(problem.id).name),
                            .board = problem.subject.name,
                            .claim = problem.subject.claim,
                            .began = to_rfc3339_micro(now),
                            .app = problem.subject.app,
                            .impact = to_utf8(problem.impact.substr(0, 2 * record_text_bytes_max))};
    AlertRecord& alert = alerts.try_emplace(blank.key(), blank).first->second;
    append_bounded(alert.detail, problem.text());
    if (alert.fix != problem.fix()) append_bounded(alert.fix, problem.fix());
    alert.is_error |= problem.is_error();
  }
  return alerts;
}

/// The sequence follows the clock, so that it also exceeds that of a record that has expired here.
AlertRecord stamped(AlertRecord record, const Tracker::Round& round) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(round.wall.time_since_epoch());
  record.sequence = std::max<std::int64_t>(record.sequence + 1, seconds.count());
  record.sent = to_rfc3339_micro(round.wall);
  record.receiver = round.receiver;
  return record;
}

/// A problem that keeps coming back must stay away longer each time.
Duration resolve_delay(const AlertRecord& record, Duration patience) {
  if (record.episodes <= 1) return patience / 4;
  const std::int64_t factor = std::int64_t{1}
                              << (2 * std::min<std::int64_t>(record.episodes - 1, 8));
  return std::min(std::min(patience, resolve_delay_max) * factor, resolve_delay_max);
}

std::string webhook_digest(const health::BoardFacts& board) {
  if (!board.status.shared_settings) return "";
  const auto& settings = *board.status.shared_settings;
  const auto found = std::ranges::find(settings, "alerts.webhook", &protocol::SettingDigest::name);
  return found == settings.end() ? "" : found->digest;
}

const protocol::AlertsReport* sender_report(const health::BoardFacts& board) {
  return board.status.alerts && !board.is_removed && !board.is_worker() ? &*board.status.alerts
                                                                        : nullptr;
}

}  // namespace

bool Tracker::has_lasted(const Sighting& sighting, const Round& round) const {
  Duration delay = round.patience * std::to_underlying(known_check(sighting.alert).delay);
  if (delay > Duration::zero() && last_maintenance_ &&
      round.now - *last_maintenance_ <= round.patience)
    delay += maintenance_delay_max;
  return round.now - sighting.since >= delay;
}

std::optional<AlertRecord> Tracker::next_firing(AlertRecord alert, const Round& round) const {
  const auto known = records_.find(alert.key());
  if (known == records_.end()) return stamped(std::move(alert), round);
  const AlertRecord& last = known->second;
  alert.sequence = last.sequence;
  if (!last.is_firing()) {
    alert.episodes = age_of(last.ended, round.wall) < repeat_interval ? last.episodes + 1 : 1;
    return stamped(std::move(alert), round);
  }
  const bool is_repeated =
      alert.is_error && (!last.is_error || age_of(last.sent, round.wall) >= repeat_interval);
  if (!is_repeated && (last.receiver.empty() || last.receiver == round.receiver))
    return std::nullopt;
  alert.began = last.began;
  alert.episodes = last.episodes;
  return stamped(std::move(alert), round);
}

Records Tracker::update(const health::ClusterFacts& facts, const health::Problems& problems,
                        const Round& round) {
  if (facts.is_in_maintenance()) last_maintenance_ = round.now;
  std::map<std::string, AlertRecord> present = alerts_of(problems, round.wall);
  const auto is_gone = [&](const AlertRecord& alert) {
    return !present.contains(alert.key()) && can_observe(facts, alert);
  };
  std::erase_if(sightings_, [&](const auto& each) {
    // A board may be off for months, and each rollout makes the others differ for a while.
    const bool compares_boards = known_check(each.second.alert).needs == health::Needs::all_boards;
    return compares_boards ? !present.contains(each.first) : is_gone(each.second.alert);
  });
  std::erase_if(records_, [&](const auto& each) { return is_expired(each.second, round.wall); });

  Records due;
  std::size_t room = records_max;
  const auto gone_before = std::exchange(gone_since_, {});
  for (const auto& [key, record] : records_) {
    if (!record.is_firing()) continue;
    --room;
    if (!is_gone(record)) continue;
    gone_since_[key] = gone_before.contains(key) ? gone_before.at(key) : round.now;
    if (round.now - gone_since_[key] < resolve_delay(record, round.patience)) continue;
    due.push_back(stamped(record, round));
    due.back().ended = due.back().sent;
  }
  for (auto& [key, alert] : present) {
    const Sighting& sighting =
        sightings_.try_emplace(key, Sighting{round.now, alert}).first->second;
    const bool fires = records_.contains(key) && records_.at(key).is_firing();
    // An alert that cannot be recorded would be sent in every round.
    if (!fires && (room == 0 || !has_lasted(sighting, round))) continue;
    if (!fires) --room;
    alert.began = sighting.alert.began;
    if (auto next = next_firing(alert, round)) due.push_back(std::move(*next));
  }
  return due;
}

Records Tracker::fire_now(const health::Problem& problem, const Round& round) const {
  const auto next = next_firing(alerts_of({problem}, round.wall).begin()->second, round);
  return next ? Records{*next} : Records();
}

bool Tracker::merge(const Records& sent, WallTime now) {
  const auto rank = [](const AlertRecord& each) {
    return std::pair(each.sequence, each.is_firing());
  };
  bool is_new = false;
  for (const AlertRecord& record : sent) {
    if (health::find_check(record.alert) == nullptr || is_expired(record, now)) continue;
    const auto known = records_.find(record.key());
    if (known != records_.end() && rank(record) <= rank(known->second)) continue;
    if (known == records_.end() && records_.size() == records_max) {
      const auto resolved =
          std::ranges::find_if(records_, [](const auto& each) { return !each.second.is_firing(); });
      if (!record.is_firing() || resolved == records_.end()) continue;
      records_.erase(resolved);
    }
    records_[record.key()] = record;
    is_new = true;
  }
  CHECK(records_.size() <= records_max);
  return is_new;
}

Records Tracker::records() const {
  Records all;
  all.reserve(records_.size());
  for (const auto& [key, record] : records_) all.push_back(record);
  return all;
}

std::string choose_sender(const health::ClusterFacts& facts) {
  std::optional<std::tuple<std::int64_t, std::ptrdiff_t, std::string>> best;
  for (const health::BoardFacts& board : facts.boards) {
    const protocol::AlertsReport* report = sender_report(board);
    if (report == nullptr || !report->has_webhook) continue;
    // A board that was off may have missed a change of the webhook.
    const std::string webhook = webhook_digest(board);
    const std::ptrdiff_t alike =
        webhook.empty() ? 0 : std::ranges::count(facts.boards, webhook, webhook_digest);
    const std::tuple candidate(report->failures, -alike, board.name);
    if (!best || candidate < *best) best = candidate;
  }
  return best ? std::get<std::string>(*best) : "";
}

bool sends_heartbeat(const health::ClusterFacts& facts, std::string_view name) {
  for (const health::BoardFacts& board : facts.boards) {
    const protocol::AlertsReport* report = sender_report(board);
    if (report == nullptr || !report->has_heartbeat) continue;
    if (board.name == name) return facts.has_quorum;
    if (report->heartbeat_failure.empty()) break;
  }
  return false;
}

}  // namespace tripod::alerts
