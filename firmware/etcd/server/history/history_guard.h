#pragma once
// Keeps a member from mixing its history with another one (README.md). It writes the epoch of each
// term that this member leads, exchanges reports with the peers, disconnects those that conflict,
// and holds back elections that would lose entries which a peer is known to have.
//
// Lives on the loop thread.

#include <map>
#include <set>

#include "firmware/etcd/peer/history_check.h"
#include "firmware/etcd/server/consensus/consensus.h"
#include "firmware/etcd/server/history/report.h"

namespace tripod::etcd {

class HistoryGuard final : public peer::HistoryCheck {
 public:
  HistoryGuard(Ground& ground, Consensus& consensus);

  /// Reads the epochs of the state and of the log, before Raft starts. `forced_at`: the last index
  /// of the log when force-new-cluster acted.
  Result<> open(raft::LogStore& log, std::optional<std::uint64_t> forced_at);
  /// For raft::Setup; they refer to this object.
  raft::Hooks hooks();
  void connect(peer::Transport& transport) { transport_ = &transport; }
  /// Once the member listens, before the first turn.
  void start();

  /// Passes the message to Raft, unless its sender is refused.
  void receive(raft::Message message);
  enum class Delivery : std::uint8_t { send, drop, send_snapshot };
  /// What to do with a message of Raft. Peers get this member's new report first.
  Delivery before_sending(const raft::Message& message);
  /// Entries were applied, or a snapshot was installed.
  void after_apply();
  /// Adds to the answer to a `who` whether this member has a history.
  Bytes describe(Bytes description);

  /// 0 until the first epoch is committed.
  std::uint64_t id() const { return own_.id(); }
  /// Its `committed` and `last` may be behind.
  const HistoryReport& report() const { return own_; }
  /// What an operator has to resolve, with the way out; empty: nothing.
  std::string problem() const;
  /// Why this member can never take part again; empty: it can.
  const std::string& data_loss() const { return data_loss_; }
  Observers& data_loss_observers() { return data_loss_observers_; }

  // peer::HistoryCheck
  Bytes report_for(MemberId peer) override;
  Result<> check_report(MemberId peer, BytesView report) override;
  bool check_non_member(MemberId sender, MemberId receiver, BytesView report) override;
  bool wants_description(MemberId peer, bool refused) override;
  Result<> check_description(MemberId peer, BytesView description, bool refused) override;
  void on_dialed(MemberId peer, const Result<>& result) override;

 private:
  struct Peer {
    std::optional<HistoryReport> report;  // nothing: not heard yet, or an earlier release
    std::string conflict;                 // until it accepts a connection again
    bool dialed = false;                  // the first attempt has ended
    bool described_history = false;       // learned by `who`, without a report
  };
  /// When any of this changes, the peers get a new report.
  struct Signature {
    raft::Term term;
    raft::Term last_term;
    raft::Term committed_term;
    bool leads = false;
    std::size_t started = 0;
    friend bool operator==(const Signature&, const Signature&) = default;
  };

  const raft::Raft& core() const { return consensus_.replica().raft(); }
  SharedBytes first_entry(raft::LogPosition position, std::uint64_t random);
  bool may_elect(raft::NodeId candidate, raft::LogPosition last) const;
  bool may_found(raft::NodeId candidate) const;
  void update_own();
  void refresh(bool check_again = false);
  bool admits(const raft::Message& message);
  bool reports_decide(const Peer& peer) const;
  std::string describe_conflict(MemberId id, const HistoryReport* report,
                                std::string_view reason) const;
  Error conflict_with(MemberId peer, std::string_view reason);
  void set_conflict(MemberId peer, std::string text);
  void count_conflicts();
  void lose_data(std::string text);
  void found_blank(MemberId told_by);
  bool has_started(MemberId member) const;
  std::string name_of(MemberId member) const;

  Ground& ground_;
  Consensus& consensus_;
  peer::Transport* transport_ = nullptr;
  Epochs applied_;
  Epochs logged_;  // in the log, perhaps not applied yet
  std::uint64_t applied_term_ = 0;
  HistoryReport own_;
  Signature signature_;
  std::size_t started_ = 0;  // members that the state lists as started
  std::map<MemberId, Peer> peers_;
  std::set<MemberId> strangers_;  // no members, whose other history was logged
  std::optional<std::uint64_t> forced_at_;
  bool saw_history_ = false;  // an earlier start with this empty log was refused
  MonotonicTime started_at_;
  std::uint64_t logged_id_ = 0;
  std::string data_loss_;
  Observers data_loss_observers_;
  metrics::Gauge& conflicts_;
};

}  // namespace tripod::etcd
