#pragma once
// The damaged member's side of a repair, before it starts: finds out which file is damaged, and has
// another member make up for it.
//
// Lives on the loop thread.

#include "firmware/etcd/server/repair/donor_client.h"

namespace tripod::etcd::repair {

class Healer {
 public:
  /// `options` outlive it.
  Healer(os::World world, const Options& options, PeerTls tls);

  /// Does what the last process has left to do. Fails with `corrupt` if a repair is due.
  Task<Result<>> check_marks();
  /// Repairs what made that, or the member's start, fail with `damage`. Succeeds when the start is
  /// to be tried again: after a repair, and now and then while no member helps, since a read error
  /// may pass. Fails, with a remedy, if the others will never help.
  Task<Result<>> heal(Error damage);
  /// The log is only good for force-new-cluster, which must act now.
  bool is_salvaged() const { return is_salvaged_; }

 private:
  Result<Damage::Part> find_damaged_part();
  Task<Result<>> ask_until_healed(DonorClient* client);
  /// True after a repair. Otherwise it adds to the refusals.
  Task<Result<bool>> ask_donors(DonorClient* client, DonorClient::Survey* survey);
  Task<Result<>> repair_by(DonorClient* client, DonorClient::Peer donor);
  Task<Result<>> install_spare();
  Result<> mark_rejoin();
  Task<Result<>> wait_for_disk(Error error);
  void report_waiting(const DonorClient::Survey& survey);
  void report(Damage::Stage stage, const std::string& progress, std::string remedy);
  std::unexpected<Error> give_up(const std::string& why, const std::string& remedy);

  os::World world_;
  const Options& options_;
  PeerTls tls_;
  Logger log_;
  DataFiles files_;
  Damage::Part part_ = Damage::Part::log;
  std::string damage_;
  std::string reported_;
  MemberRecord record_;
  raft::Recovered whole_log_;  // if the state is what is damaged
  DonorClient::Differing differing_;
  int repairs_ = 0;
  std::optional<MonotonicTime> waiting_since_;  // for the repair that is due
  std::optional<MonotonicTime> donors_due_at_;
  Duration recheck_backoff_{};
  Duration disk_backoff_{};
  bool passes_checks_ = false;  // both files do, although the start has failed
  bool has_retried_ = false;
  bool is_disk_at_fault_ = false;  // for the last error
  bool is_salvaged_ = false;
};

}  // namespace tripod::etcd::repair
