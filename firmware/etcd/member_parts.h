#pragma once
// The inside of a Member: its parts, each with a header of its own, and the callbacks that pass
// them what comes from the log and from other members. See member.h for what a member promises.

#include "firmware/etcd/member.h"
#include "firmware/etcd/server/authentication.h"
#include "firmware/etcd/server/consensus/consensus.h"
#include "firmware/etcd/server/history/history_guard.h"
#include "firmware/etcd/server/leases.h"
#include "firmware/etcd/server/membership.h"
#include "firmware/etcd/server/repair/scrubber.h"
#include "firmware/etcd/server/snapshots/snapshot_exchange.h"
#include "firmware/etcd/server/snapshots/snapshot_schedule.h"
#include "firmware/etcd/server/upkeep/alarms.h"
#include "firmware/etcd/server/upkeep/comparison.h"
#include "firmware/etcd/server/upkeep/housekeeper.h"
#include "firmware/etcd/server/upkeep/space_recovery.h"
#include "firmware/etcd/server/upkeep/upkeep.h"

namespace tripod::etcd {

/// In the order they are made: each may use those before it.
struct MemberParts {
  MemberParts(Ground& ground, Consensus& consensus, Housekeeper& housekeeper,
              peer::Transport& transport, HistoryGuard& history, PeerTls tls);

  Authentication authentication;
  Leases leases;
  Membership membership;
  Alarms alarms;
  StatePages pages;
  Upkeep upkeep;
  SpaceRecovery space_recovery;
  Comparison comparison;
  repair::Scrubber scrubber;
  Snapshots snapshots;
  SnapshotExchange exchange;
  SnapshotSchedule schedule;
};

struct Member::Implementation final : ReplicaHost, peer::Receiver {
  Implementation(const os::World& world, Options options, Origin origin,
                 metrics::Registry& metrics);
  ~Implementation() override;

  // member_start.cpp
  Result<> open(PeerTls tls);
  /// What the files of a new member, or of one whose quorum is lost, begin with.
  Result<> begin_list(const raft::Recovered& recovered);
  Result<> begin_log(raft::LogStore& log_store);
  /// The last index of the log, when the setting acted, now or at an earlier start.
  Result<std::optional<std::uint64_t>> force_new_cluster(raft::LogStore& log_store);
  Result<raft::LogStore> open_log();
  Result<> open_state(const raft::LogStore& log_store);
  Result<raft::Raft> make_core(const raft::LogStore& log_store);
  Result<> listen();
  void start();
  Task<void> get_vote();
  /// Lets go of what a failed start had opened.
  void abandon();
  void register_metrics();

  // ReplicaHost
  bool apply(const raft::Entry& entry) override;
  void after_apply() override;
  void on_leadership(const raft::Leadership& leadership) override;
  void on_snapshot_wanted(raft::NodeId to) override;
  void on_snapshot_message(const raft::Message& message) override;
  bool may_send(const raft::Message& message) override;
  /// Goes on with the entry that is being applied, for a moment; true: it is done.
  bool apply_slice();

  // peer::Receiver
  void on_message(MemberId from, BytesView message) override;
  void on_unreachable(MemberId peer) override;
  Task<Bytes> on_request(MemberId from, Bytes request) override;
  Bytes describe_cluster() override;
  std::string name_of(MemberId member) override;
  bool was_removed(MemberId member) override;
  void on_removed(MemberId by) override;
  std::unique_ptr<peer::RepairHandler> accept_repair(
      std::optional<pki::CertificateFacts> certificate) override;

  /// Has the command applied for `who`, if there is room for it.
  template <typename Response>
  Task<grpc::Reply<Response>> write(CommandRequest request, Credentials who);

  Ground ground;
  raft::Limits raft_limits;
  Consensus consensus;
  HistoryGuard history;
  std::unique_ptr<Housekeeper> housekeeper;
  std::unique_ptr<peer::Transport> transport;
  std::unique_ptr<MemberParts> parts;
  bool awaits_vote = false;
  bool stopped = false;
  std::shared_ptr<Implementation*> self =
      std::make_shared<Implementation*>(this);  // for callbacks that may come later
};

template <typename Response>
Task<grpc::Reply<Response>> Member::Implementation::write(CommandRequest request, Credentials who) {
  if (ground.stopping) co_return reject(outcome::stopped);
  const bool is_exempted = who.is_board() && parts->alarms.is_exempted(request);
  if (!is_exempted) CO_TRY(parts->alarms.admit(request, who.is_board()));
  auto proposal = is_exempted ? parts->alarms.propose_exempted(std::move(request))
                              : parts->authentication.propose(std::move(request), std::move(who));
  auto response = CO_TRY(response_of<Response>(co_await std::move(proposal)));
  consensus.fill(response.header);
  co_return response;
}

}  // namespace tripod::etcd
