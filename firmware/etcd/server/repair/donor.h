#pragma once
// The healthy member's side of a repair: it hands out its state, or has the cluster replace the
// damaged member by a learner. One for each connection.
//
// Lives on the loop thread.

#include "firmware/etcd/server/history/history_guard.h"
#include "firmware/etcd/server/repair/protocol.h"
#include "firmware/etcd/server/snapshots/snapshots.h"
#include "firmware/etcd/server/upkeep/comparison.h"

namespace tripod::etcd::repair {

/// As this member's state has the cluster, for the member `self`.
MemberRecord record_of(const Ground& ground, const HistoryGuard& history, MemberId self);

class Donor final : public peer::RepairHandler {
 public:
  struct Dependencies {
    Ground& ground;
    Consensus& consensus;
    const HistoryGuard& history;
    const peer::Transport& transport;
    Snapshots& snapshots;
    Comparison& comparison;
  };

  Donor(Dependencies member, std::optional<pki::CertificateFacts> certificate)
      : member_(member), certificate_(std::move(certificate)) {}

  Task<Bytes> answer(Bytes request) override;

 private:
  Task<Result<Response>> dispatch(Bytes bytes);
  /// The member that the caller may speak for. `not_found` if the owner has removed it.
  Result<MemberInfo> authorize(const Request& request) const;
  Result<> check_history(const Request& request) const;
  Result<> check_state(const Request& request) const;
  Task<Result<MemberInfo>> check_rejoin(Request request);
  Task<Result<Response>> describe(Revision hash_revision);
  Task<Result<Response>> open_state(Request request);
  Task<Result<Response>> rejoin(Request request);
  Task<grpc::Reply<void>> replace(MemberInfo damaged);

  Dependencies member_;
  std::optional<pki::CertificateFacts> certificate_;
  std::shared_ptr<SnapshotStream> stream_;
};

}  // namespace tripod::etcd::repair
