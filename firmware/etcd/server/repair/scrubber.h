#pragma once
// Looks for damage while the member runs. It slowly reads both databases from the disk, compares
// the state with the other members', and keeps the MemberRecord current. Most repairs need a
// restart. It asks for one only when it has all that the repair needs: until then the member serves
// on.
//
// Lives on the loop thread.

#include "firmware/etcd/server/history/history_guard.h"
#include "firmware/etcd/server/repair/donor_client.h"
#include "firmware/etcd/server/upkeep/comparison.h"

namespace tripod::etcd::repair {

class Scrubber {
 public:
  struct Dependencies {
    Ground& ground;
    Consensus& consensus;
    const HistoryGuard& history;
    const peer::Transport& transport;
    Housekeeper& housekeeper;
    StatePages& pages;
    Comparison& comparison;
  };

  Scrubber(Dependencies member, PeerTls tls);

  void start();
  /// Entries were applied, or a snapshot was installed.
  void after_apply();
  /// Once the replica has halted: writes a damaged log anew from memory.
  void after_stop();

  /// Why the member is to be stopped and started; empty if it is not.
  const std::string& restart_reason() const { return restart_reason_; }
  Observers& restart_observers() { return restart_observers_; }

 private:
  enum class Extent { own_files, with_comparison };
  struct Findings {
    std::map<Damage::Part, std::string> damage = {};
    Agreement agreement = Agreement::unknown;
  };
  /// What keeps a repair from being done.
  struct Obstacle {
    std::string why;
    std::string remedy;
  };

  Task<void> run();
  Task<Result<>> wait(Duration pause);
  Task<Result<Findings>> scrub(Duration* waited);
  Task<Result<Findings>> scrub_and_confirm(Extent extent);
  Task<Result<Findings>> scrub_once(Extent extent);
  Task<Result<>> scrub_log();
  Task<Result<Agreement>> scrub_state(Extent extent);
  Task<void> write_record();
  Task<void> act_on(Findings findings);
  Task<std::optional<Obstacle>> prepare_repair(bool of_log, bool of_state, bool is_outvoted);
  Task<std::optional<Obstacle>> fetch_spare(bool is_outvoted);
  std::optional<raft::PersistBatch> log_in_memory() const;
  Result<> rewrite_log();
  void report(const Damage& damage);

  Ground& ground_;
  Dependencies member_;
  PeerTls tls_;
  async::Signal wakeup_;
  bool has_damaged_read_ = false;  // since the last pass with a comparison began
  std::pair<std::uint64_t, std::uint64_t>
      recorded_;                                  // the applied term, and the index of the members
  std::map<Damage::Part, std::string> reported_;  // and not healed
  DonorClient::Differing differing_;
  bool is_log_damaged_ = false;
  std::string restart_reason_;
  Observers restart_observers_;
};

}  // namespace tripod::etcd::repair
