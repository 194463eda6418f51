#include "firmware/node/containment/crash_history.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

using os::ExitCause;

constexpr std::size_t offenders_max = 40;
constexpr int count_max = 1'000'000;
constexpr int quarantine_growth = 4;
/// A SIGKILL may hit any work, so it takes this many in a row on the same work to blame it.
constexpr int suspect_exits_min = 3;
constexpr int crashes_without_delay = 2;
constexpr std::chrono::seconds first_delay{30};
/// Below the five minutes after which the pods of a silent node are evicted.
constexpr std::chrono::seconds delay_max{240};

std::chrono::minutes quarantine_after(int crashes) {
  std::chrono::minutes length = CrashHistory::first_quarantine;
  for (int i = 1; i < crashes && length < CrashHistory::quarantine_max; ++i)
    length *= quarantine_growth;
  return std::min<std::chrono::minutes>(length, CrashHistory::quarantine_max);
}

int count_at(const json::Value& value, std::string_view key, int max = count_max) {
  return static_cast<int>(std::clamp<std::int64_t>(json::get_int(value, key).value_or(0), 0, max));
}

json::Value to_json(const Offender& offender) {
  return json::Object{{"work", offender.work_id},
                      {"board", offender.board},
                      {"cause", static_cast<int>(offender.cause)},
                      {"crashes", offender.crashes},
                      {"until", to_rfc3339(offender.until)},
                      {"fingerprint", offender.fingerprint},
                      {"active", offender.active},
                      {"reported", offender.reported}};
}

std::optional<Offender> offender_of(const json::Value& value) {
  const auto until = parse_rfc3339(json::get_string(value, "until"));
  const std::string_view work_id = json::get_string(value, "work");
  if (!until || work_id.empty()) return std::nullopt;
  return Offender{
      .work_id = std::string(work_id),
      .board = std::string(json::get_string(value, "board")),
      .cause = static_cast<ExitCause>(count_at(value, "cause", static_cast<int>(ExitCause::hang))),
      .crashes = count_at(value, "crashes"),
      .until = *until,
      .fingerprint = std::string(json::get_string(value, "fingerprint")),
      .active = json::get_bool(value, "active"),
      .reported = json::get_bool(value, "reported")};
}

}  // namespace

std::string fingerprint_of(const json::Value* object) {
  if (object == nullptr || !object->is_object()) return "absent";
  std::string text(kube::uid_of(*object));
  for (const auto& field : object->get_object()) {
    if (field.key() != "metadata" && field.key() != "status")
      json::serialize_to(text, field.value());
  }
  for (const std::string_view key : {"labels", "annotations"}) {
    if (const json::Value* value = json::find(*object, "metadata", key))
      json::serialize_to(text, *value);
  }
  // The garbage collector needs no other task for its part. What remains may need the skipped one.
  const bool is_collected =
      kube::has_finalizer(*object, "foregroundDeletion") || kube::has_finalizer(*object, "orphan");
  if (kube::is_deleting(*object) && !is_collected) text += "deleting";
  return std::format("{:016x}", fnv1a(text));
}

CrashHistory CrashHistory::decode(std::string_view text) {
  const json::Value value = json::parse(text).value_or(json::Value());
  CrashHistory history;
  history.crashes_in_a_row_ = count_at(value, "crashesInARow");
  history.suspect_ = json::get_string(value, "suspect");
  history.suspect_exits_ = count_at(value, "suspectExits");
  if (const json::Array* offenders = json::get_array(value, "offenders")) {
    for (const json::Value& each : *offenders) {
      if (auto offender = offender_of(each)) history.put(std::move(*offender));
    }
  }
  return history;
}

std::string CrashHistory::encode() const {
  if (offenders_.empty() && crashes_in_a_row_ == 0 && suspect_.empty()) return {};
  json::Value value = json::Object{{"crashesInARow", crashes_in_a_row_},
                                   {"suspect", suspect_},
                                   {"suspectExits", suspect_exits_}};
  json::Array& offenders = json::ensure_array(value, {"offenders"});
  for (const Offender& offender : offenders_) offenders.push_back(to_json(offender));
  std::string text = json::serialize(value);
  while (text.size() > os::CrashRecord::notes_bytes_max && !offenders.empty()) {
    offenders.erase(offenders.begin());
    text = json::serialize(value);
  }
  return text;
}

std::string CrashHistory::encode_active() const {
  CrashHistory shared;
  for (const Offender& offender : offenders_) {
    if (!offender.active) continue;
    // Only the board that crashed sends the event.
    shared.offenders_.emplace_back(offender).reported = true;
  }
  return shared.encode();
}

std::string CrashHistory::blame(const os::LastExit& exit) {
  const bool is_certain = exit.cause != ExitCause::killed && !exit.work.empty();
  const std::string& work = exit.work.empty() ? exit.lane_work : exit.work;
  suspect_exits_ = work == suspect_ ? suspect_exits_ + 1 : 1;
  suspect_ = work;
  if (!is_certain && !work.empty() && suspect_exits_ < suspect_exits_min) return {};
  suspect_exits_ = 0;
  return std::exchange(suspect_, {});
}

void CrashHistory::add_exit(const os::LastExit& exit, std::string_view board, WallTime now) {
  expire(now);
  std::string work_id = blame(exit);
  if (exit.cause == ExitCause::none) crashes_in_a_row_ = 0;
  if (exit.cause > ExitCause::killed || !work_id.empty()) ++crashes_in_a_row_;
  if (work_id.empty()) return;
  const Offender* known = find(work_id);
  const int crashes = known == nullptr ? 1 : known->crashes + 1;
  put({.work_id = std::move(work_id),
       .board = std::string(board),
       .cause = exit.cause,
       .crashes = crashes,
       .until = now + quarantine_after(crashes),
       .active = true});
}

void CrashHistory::adopt(std::string_view text, WallTime now) {
  CrashHistory other = decode(text);
  other.expire(now);
  for (Offender& offender : other.offenders_) {
    const Offender* known = find(offender.work_id);
    if (offender.active && (known == nullptr || known->crashes < offender.crashes))
      put(std::move(offender));
  }
}

void CrashHistory::observe(std::string_view work_id, std::string_view fingerprint, WallTime now) {
  Offender* offender = find(work_id);
  if (offender == nullptr || !offender->active) return;
  if (offender->fingerprint.empty()) offender->fingerprint = fingerprint;
  if (offender->fingerprint == fingerprint) return;
  offender->active = false;
  offender->until = now;
}

void CrashHistory::set_reported(std::string_view work_id) {
  if (Offender* offender = find(work_id)) offender->reported = true;
}

void CrashHistory::expire(WallTime now) {
  for (Offender& offender : offenders_) {
    // A clock that was set back must not make the quarantine longer than it was to be.
    offender.until = std::min<WallTime>(offender.until, now + quarantine_after(offender.crashes));
    if (offender.until <= now) offender.active = false;
  }
  std::erase_if(offenders_, [now](const Offender& each) { return each.until + probation <= now; });
}

std::chrono::seconds CrashHistory::start_delay() const {
  if (crashes_in_a_row_ <= crashes_without_delay) return {};
  std::chrono::seconds delay = first_delay;
  for (int i = crashes_without_delay + 1; i < crashes_in_a_row_ && delay < delay_max; ++i)
    delay *= 2;
  return std::min(delay, delay_max);
}

Offender* CrashHistory::find(std::string_view work_id) {
  const auto found = std::ranges::find(offenders_, work_id, &Offender::work_id);
  return found == offenders_.end() ? nullptr : &*found;
}

void CrashHistory::put(Offender offender) {
  std::erase_if(offenders_, [&](const Offender& each) { return each.work_id == offender.work_id; });
  if (offenders_.size() == offenders_max) offenders_.erase(offenders_.begin());
  offenders_.push_back(std::move(offender));
}

}  // namespace tripod::node
