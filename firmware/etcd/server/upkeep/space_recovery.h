#pragma once
// Lets writes resume without etcdctl after NOSPACE, if Options::recovers_space asks for it. Each
// member compacts the history, defragments its state.db, and disarms the alarm once it has room
// again. A member whose disk is full asks whether the others' disks are, too.
//
// Lives on the loop thread.

#include "firmware/etcd/server/upkeep/alarms.h"
#include "firmware/etcd/server/upkeep/upkeep.h"

namespace tripod::etcd {

/// The alarm ends once state.db has fewer bytes than this.
std::int64_t size_to_resume(std::int64_t quota, const Options& options);

class SpaceRecovery {
 public:
  SpaceRecovery(Ground& ground, Consensus& consensus, const Housekeeper& housekeeper,
                Upkeep& upkeep, Alarms& alarms);

  void start();

 private:
  /// What a member remembers while the alarm lasts.
  struct Episode {
    int rounds = 0;
    int rounds_with_room = 0;
    /// The state of the previous round, and how many deletions the last compaction covered.
    Revision revision = 0;
    std::uint64_t deletes = 0;
    std::optional<std::uint64_t> compacted_deletes;
    std::optional<Revision> defragmented_at;  // the compact revision
  };

  Task<void> recover_quota();
  Task<void> compact(Episode* episode);
  Task<void> disarm();
  bool has_room() const;
  Task<void> poll_disks();
  Task<bool> most_disks_have_room();
  Task<grpc::Reply<Bytes>> answer_disk_question();

  Ground& ground_;
  Consensus& consensus_;
  const Housekeeper& housekeeper_;
  Upkeep& upkeep_;
  Alarms& alarms_;
};

}  // namespace tripod::etcd
