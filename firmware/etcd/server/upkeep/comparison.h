#pragma once
// Whether the members hold the same data: the leader's periodic check, which raises the CORRUPT
// alarm, and the check of a member that starts (corruption.h decides). The question is a
// HashKVRequest, the answer a HashKVResponse whose header has the revision of who answered, and
// whose field 100 is 1 if that member's state is an unconfirmed copy.
//
// Lives on the loop thread.

#include "firmware/etcd/server/upkeep/alarms.h"
#include "firmware/etcd/server/upkeep/corruption.h"
#include "firmware/etcd/server/upkeep/upkeep.h"

namespace tripod::etcd {

class Comparison {
 public:
  Comparison(Ground& ground, Consensus& consensus, peer::Transport& transport, Upkeep& upkeep,
             Alarms& alarms);

  /// Compares while this member leads, if the options say so.
  void start();
  /// Before clients are served: `corrupt`, naming who differs.
  Task<Result<>> with_others();
  /// For the scrub. It reads all rows of this member, and fails with `corrupt` if one is damaged.
  Task<Result<Agreement>> with_majority();
  /// This member's hash, as another one gets it.
  Task<grpc::Reply<PeerHash>> own_hash(Revision revision);
  /// Whether the state came from another member, and no comparison has confirmed it yet.
  Task<bool> is_copy();

 private:
  Task<grpc::Reply<Bytes>> answer(Bytes request);
  Task<void> ask(MemberId peer, Revision revision, std::vector<PeerHash>* answers);
  Task<std::vector<PeerHash>> ask_all(Revision revision);
  Task<grpc::Reply<void>> check();
  Task<void> check_periodically();

  Ground& ground_;
  Consensus& consensus_;
  peer::Transport& transport_;
  Upkeep& upkeep_;
  Alarms& alarms_;
};

}  // namespace tripod::etcd
