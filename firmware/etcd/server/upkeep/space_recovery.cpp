#include "firmware/etcd/server/upkeep/space_recovery.h"

#include "platform/async/sync.h"

namespace tripod::etcd {
namespace {

constexpr Duration round_interval = std::chrono::seconds(5);
/// An owner's script that compacts, defragments and disarms by etcdctl has finished by then.
constexpr int idle_rounds = 3;
/// So that the other members have defragmented, too.
constexpr int rounds_with_room_min = 2;
constexpr Duration question_timeout = std::chrono::seconds(2);
constexpr std::string_view yes = "1";

}  // namespace

/// With less than the largest request or 2 % free, the alarm would be back at once.
std::int64_t size_to_resume(std::int64_t quota, const Options& options) {
  const auto request = static_cast<std::int64_t>(options.max_request_bytes);
  return quota - std::min(std::max(request, quota / 50), quota / 3);
}

SpaceRecovery::SpaceRecovery(Ground& ground, Consensus& consensus, const Housekeeper& housekeeper,
                             Upkeep& upkeep, Alarms& alarms)
    : ground_(ground),
      consensus_(consensus),
      housekeeper_(housekeeper),
      upkeep_(upkeep),
      alarms_(alarms) {
  consensus.answer(Question::disk_has_room, Consensus::AnsweredBy::anybody,
                   [this](const Bytes&) { return answer_disk_question(); });
}

void SpaceRecovery::start() {
  if (!ground_.options.recovers_space) return;
  ground_.scope.spawn(recover_quota());
  ground_.scope.spawn(poll_disks());
}

Task<void> SpaceRecovery::recover_quota() {
  Episode episode;
  bool has_disarmed = false;
  while (co_await async::sleep_for(ground_.world.clock, round_interval)) {
    const bool is_active = ground_.store->alarms().active(AlarmType::no_space);
    if (has_disarmed) {
      ground_.log.info(is_active ? "this member has room again, but the alarm NOSPACE is still on"
                                 : "there is room again, so the alarm NOSPACE is disarmed",
                       LogField("size-bytes", ground_.store->db().size_bytes()));
    }
    has_disarmed = false;
    if (!is_active) {
      episode = {};
      alarms_.set_has_room(false);
      continue;
    }
    co_await compact(&episode);
    if (++episode.rounds <= idle_rounds) continue;
    const Revision compacted = ground_.store->space().compact_revision();
    if (std::exchange(episode.defragmented_at, compacted) != compacted)
      std::ignore = co_await upkeep_.defragment();
    episode.rounds_with_room = has_room() ? episode.rounds_with_room + 1 : 0;
    alarms_.set_has_room(episode.rounds_with_room >= rounds_with_room_min);
    if (episode.rounds_with_room < rounds_with_room_min) continue;
    co_await disarm();
    has_disarmed = true;
    episode = {};  // a member with less room may raise it again at once
    alarms_.set_has_room(false);
  }
}

/// Once for each alarm, and again after deletions. It keeps the history of the last round. Every
/// member does it, because the leader may be of a release that does not.
Task<void> SpaceRecovery::compact(Episode* episode) {
  const KeySpace& space = ground_.store->space();
  const Revision revision = std::exchange(episode->revision, space.revision());
  const std::uint64_t deletes = std::exchange(episode->deletes, space.counts().deletes);
  if (episode->rounds < idle_rounds || episode->compacted_deletes == deletes) co_return;
  const CommandReply reply = co_await consensus_.propose(CompactionRequest{.revision = revision});
  if (reply || outcome::compacted.is(reply.error())) episode->compacted_deletes = deletes;
}

Task<void> SpaceRecovery::disarm() {
  for (const AlarmMember& alarm : ground_.store->alarms().list(AlarmType::no_space)) {
    const CommandReply reply = co_await consensus_.propose(AlarmRequest{
        .action = AlarmAction::deactivate, .member_id = alarm.member_id, .alarm = alarm.alarm});
    if (!reply) co_return;
  }
}

bool SpaceRecovery::has_room() const {
  const std::int64_t quota = alarms_.quota_bytes();
  return quota < 0 || ground_.store->db().smaller_than(size_to_resume(quota, ground_.options));
}

/// A member stores the others' writes in any case. So if it refused only its own board's, it would
/// save nothing and stop the controllers that run here.
Task<void> SpaceRecovery::poll_disks() {
  while (co_await async::sleep_for(ground_.world.clock, round_interval))
    alarms_.set_others_have_room(housekeeper_.no_space() && co_await most_disks_have_room());
}

Task<bool> SpaceRecovery::most_disks_have_room() {
  std::size_t voters = 0;
  std::size_t with_room = 0;
  for (const MemberInfo& member : ground_.store->members().list()) {
    if (member.is_learner) continue;
    ++voters;
    if (member.id == ground_.self()) continue;
    const auto answer =
        co_await consensus_.ask(member.id, Question::disk_has_room, {}, question_timeout);
    if (answer && *answer && **answer == yes) ++with_room;
  }
  co_return 2 * with_room > voters;
}

Task<grpc::Reply<Bytes>> SpaceRecovery::answer_disk_question() {
  co_return Bytes(housekeeper_.no_space() ? "0" : yes);
}

}  // namespace tripod::etcd
