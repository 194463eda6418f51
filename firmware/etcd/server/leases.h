#pragma once
// The leases whose time only the leader knows: it keeps them alive, says how much is left, and has
// those revoked that ran out. Which leases exist is state (mvcc/books/lease_book.h).
//
// Lives on the loop thread.

#include "firmware/etcd/server/consensus/consensus.h"

namespace tripod::etcd {

class Leases {
 public:
  Leases(Ground& ground, Consensus& consensus);

  /// Looks for leases that ran out from now on.
  void start() { look(); }
  void stop() { timer_.reset(); }
  /// The leadership changed, or entries were applied.
  void follow_leadership();

  /// ttl 0: the lease is gone.
  Task<grpc::Reply<LeaseKeepAliveResponse>> keep_alive(LeaseKeepAliveRequest request);
  Task<grpc::Reply<LeaseTimeToLiveResponse>> time_to_live(LeaseTimeToLiveRequest request);

 private:
  // The leader's part.
  Task<grpc::Reply<Bytes>> renew(Bytes request);
  Task<grpc::Reply<Bytes>> tell_time(Bytes request);
  void look();
  Task<void> revoke(LeaseId id);

  Ground& ground_;
  Consensus& consensus_;
  std::unique_ptr<os::Operation> timer_;
  std::optional<MonotonicTime> due_;  // of the next look
  bool spared_ = false;               // in the last round
};

}  // namespace tripod::etcd
