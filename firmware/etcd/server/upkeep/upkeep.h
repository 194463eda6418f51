#pragma once
// The slow parts of the Maintenance service: hashes, which read the whole state in slices, and
// defragmentation. Also the downgrade of a cluster, and automatic compaction.
//
// Lives on the loop thread. Callers are authorized before they get here.

#include "firmware/etcd/server/consensus/consensus.h"
#include "firmware/etcd/server/upkeep/housekeeper.h"
#include "firmware/etcd/server/upkeep/state_pages.h"

namespace tripod::etcd {

class Upkeep {
 public:
  Upkeep(Ground& ground, Consensus& consensus, Housekeeper& housekeeper, StatePages& pages)
      : ground_(ground), consensus_(consensus), housekeeper_(housekeeper), pages_(pages) {}

  /// Compacts by itself from now on, if the options say so.
  void start();

  /// Damage is `data_loss`. The member serves on, and the scrub is told.
  Task<grpc::Reply<KeySpaceHash>> hash(Revision revision);
  /// For the scrub, which has just checked the pages.
  Task<grpc::Reply<KeySpaceHash>> hash_rows(Revision revision);
  Task<grpc::Reply<HashKVResponse>> hash_kv(HashKVRequest request);
  /// Of the whole replicated state, leases, users and alarms too.
  Task<grpc::Reply<HashResponse>> hash_state();
  /// Gives free pages of state.db back to the file system while requests are served.
  Task<grpc::Reply<DefragmentResponse>> defragment();
  /// Remembers, or takes back, that the cluster is to be downgraded; nothing here has to change.
  Task<grpc::Reply<DowngradeResponse>> downgrade(DowngradeRequest request);

 private:
  Task<void> compact_by_itself();
  /// `version` is the target, as "3.5.0".
  Task<grpc::Reply<void>> check_downgrade(DowngradeAction action, std::string version);

  Ground& ground_;
  Consensus& consensus_;
  Housekeeper& housekeeper_;
  StatePages& pages_;
};

}  // namespace tripod::etcd
