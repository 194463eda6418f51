#include "firmware/etcd/server/upkeep/alarms.h"

#include <format>

namespace tripod::etcd {
namespace {

constexpr std::int64_t default_quota_bytes = std::int64_t{2} * 1024 * 1024 * 1024;
/// Larger exempt writes may exceed the quota only by a quarter, or by the reserve if that is more.
constexpr std::size_t small_write_bytes_max = std::size_t{32} * 1024;
constexpr std::int64_t reserve_bytes_min = std::int64_t{16} * 1024 * 1024;
constexpr int attempts_max = 3;

AlarmExemption exemption_of(const CommandRequest& request) {
  if (const auto* txn = std::get_if<TxnRequest>(&request)) return txn->exemption;
  const auto* grant = std::get_if<LeaseGrantRequest>(&request);
  return grant != nullptr ? grant->exemption : AlarmExemption::none;
}

}  // namespace

std::string_view name_of(AlarmType type) {
  switch (type) {
    case AlarmType::none: return "NONE";
    case AlarmType::no_space: return "NOSPACE";
    case AlarmType::corrupt: return "CORRUPT";
  }
  return "UNKNOWN";
}

std::int64_t Alarms::quota_bytes() const {
  const std::int64_t wanted = ground_.options.quota_backend_bytes;
  return wanted == 0 ? default_quota_bytes : wanted;
}

bool Alarms::over_quota(std::size_t cost) const {
  const std::int64_t quota = quota_bytes();
  return quota >= 0 && !ground_.store->db().smaller_than(quota - static_cast<std::int64_t>(cost));
}

grpc::Reply<void> Alarms::admit(const CommandRequest& request, bool by_board) {
  const std::size_t cost = quota_cost(request);
  if (cost == 0) return {};
  if (housekeeper_.no_space() && !(by_board && others_have_room_)) return reject(outcome::no_space);
  if (!over_quota(cost)) return {};
  raise({ground_.self(), AlarmType::no_space});
  return reject(outcome::no_space);
}

bool Alarms::is_exempted(const CommandRequest& request) const {
  if (exemption_of(request) == AlarmExemption::none || quota_cost(request) == 0) return false;
  return housekeeper_.no_space() || !ground_.store->alarms().list(AlarmType::none).empty() ||
         over_quota(quota_cost(request));
}

Task<CommandReply> Alarms::propose_exempted(CommandRequest request) {
  const bool passes_all = exemption_of(request) == AlarmExemption::all;
  const std::int64_t quota = quota_bytes();
  const std::int64_t ceiling = quota + std::max(quota / 4, reserve_bytes_min);
  if (quota_cost(request) > small_write_bytes_max && quota >= 0 &&
      !ground_.store->db().smaller_than(ceiling))
    co_return reject(outcome::no_space);
  for (int attempt = 1;; ++attempt) {
    // An old view of the alarms would raise one that has been disarmed.
    CO_TRY(co_await consensus_.confirm_read());
    CommandReply reply = co_await consensus_.propose(
        request, {}, envelope_for(passes_all ? AlarmType::none : AlarmType::no_space));
    // Another member may have raised its alarm meanwhile.
    if (reply || !outcome::no_space.is(reply.error()) || attempt == attempts_max) co_return reply;
  }
}

Envelope Alarms::envelope_for(AlarmType passed) const {
  Envelope envelope;
  for (const AlarmMember& alarm : ground_.store->alarms().list(passed)) {
    AlarmRequest change{
        .action = AlarmAction::deactivate, .member_id = alarm.member_id, .alarm = alarm.alarm};
    envelope.before.emplace_back(change);
    change.action = AlarmAction::activate;
    if (alarm.alarm != AlarmType::no_space || !has_room_) envelope.after.emplace_back(change);
  }
  return envelope;
}

void Alarms::after_apply() {
  if (ground_.store->take_growth() && over_quota(0)) raise({ground_.self(), AlarmType::no_space});
}

void Alarms::raise(AlarmMember alarm) {
  if (ground_.stopping || ground_.store->alarms().active(alarm)) return;
  if (!on_their_way_.emplace(alarm.alarm, alarm.member_id).second) return;
  ground_.log.error("raising an alarm", LogField("alarm", name_of(alarm.alarm)),
                    LogField("member", std::format("{:x}", alarm.member_id)),
                    LogField("size-bytes", ground_.store->db().size_bytes()));
  ground_.scope.spawn(propose(alarm));
}

Task<void> Alarms::propose(AlarmMember alarm) {
  co_await consensus_.propose(AlarmRequest{
      .action = AlarmAction::activate, .member_id = alarm.member_id, .alarm = alarm.alarm});
  on_their_way_.erase({alarm.alarm, alarm.member_id});
}

std::vector<AlarmMember> Alarms::list(AlarmType type) const {
  std::vector<AlarmMember> alarms = ground_.store->alarms().list(type);
  const AlarmMember own{ground_.self(), AlarmType::no_space};
  const bool full = housekeeper_.no_space() && type != AlarmType::corrupt;
  if (full && !ground_.store->alarms().active(own)) alarms.push_back(own);
  return alarms;
}

Task<grpc::Reply<AlarmResponse>> Alarms::serve(AlarmRequest request) {
  AlarmResponse response;
  if (request.action != AlarmAction::get) {
    response = CO_TRY(response_of<AlarmResponse>(co_await consensus_.propose(std::move(request))));
  } else {
    CO_TRY(co_await consensus_.confirm_read());
    response.alarms = list(request.alarm);
  }
  consensus_.fill(response.header);
  co_return response;
}

}  // namespace tripod::etcd
