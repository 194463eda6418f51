#pragma once
// The alarms of the cluster as this member raises and shows them, and the quota and the full disk
// that raise one. What is on is state (mvcc/books/alarm_book.h).
//
// A write with an AlarmExemption passes an alarm. Its entry disarms the alarm, makes the write, and
// raises the alarm again. So members of every release apply it alike, and no other write gets
// through.
//
// Lives on the loop thread.

#include <set>

#include "firmware/etcd/server/consensus/consensus.h"
#include "firmware/etcd/server/upkeep/housekeeper.h"

namespace tripod::etcd {

/// "NOSPACE".
std::string_view name_of(AlarmType type);

class Alarms {
 public:
  Alarms(Ground& ground, Consensus& consensus, const Housekeeper& housekeeper)
      : ground_(ground), consensus_(consensus), housekeeper_(housekeeper) {}

  /// Fails when the request needs more than the quota or the disk has, and raises the alarm.
  grpc::Reply<void> admit(const CommandRequest& request, bool by_board);
  /// Whether an alarm or a full disk is in the way of that request, and it is exempt.
  bool is_exempted(const CommandRequest& request) const;
  /// In place of admit() and a plain proposal, for such a request.
  Task<CommandReply> propose_exempted(CommandRequest request);
  /// state.db has had room for a while, so exempt writes no longer raise NOSPACE again.
  void set_has_room(bool has_room) { has_room_ = has_room; }
  /// Most members have room on their disks, so this board's writes go on although its own is full.
  void set_others_have_room(bool have_room) { others_have_room_ = have_room; }
  /// Entries were applied: what was on its way when the quota was passed raises the alarm, too.
  void after_apply();
  void raise(AlarmMember alarm);
  /// Those of the cluster, and NOSPACE of this member while its disk is full.
  std::vector<AlarmMember> list(AlarmType type = AlarmType::none) const;
  std::int64_t quota_bytes() const;

  /// The service; the caller was let in.
  Task<grpc::Reply<AlarmResponse>> serve(AlarmRequest request);

 private:
  Task<void> propose(AlarmMember alarm);
  /// `none`: all kinds.
  Envelope envelope_for(AlarmType passed) const;
  bool over_quota(std::size_t cost) const;

  Ground& ground_;
  Consensus& consensus_;
  const Housekeeper& housekeeper_;
  std::set<std::pair<AlarmType, MemberId>> on_their_way_;
  bool has_room_ = false;
  bool others_have_room_ = false;
};

}  // namespace tripod::etcd
