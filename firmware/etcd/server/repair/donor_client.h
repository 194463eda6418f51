#pragma once
// Asks the other members for a repair: finds those that can and may help, fetches a state from
// one of them, or has it replace this member. A running member uses it, too, before it stops.
//
// Lives on the loop thread.

#include <set>

#include "firmware/etcd/peer/discover.h"
#include "firmware/etcd/server/repair/data_files.h"
#include "platform/async/sync.h"

namespace tripod::etcd::repair {

class DonorClient {
 public:
  /// What the damaged member knows about itself.
  struct Recipient {
    MemberRecord record = {};
    HistoryReport committed = {};
    std::uint64_t log_base = 0;  // a state must have applied the entries up to it
    /// A state that would leave less room on the disk is not fetched.
    std::uint64_t disk_reserve_bytes = 0;
    std::weak_ptr<sqlite::ScratchWal> open_state = {};  // of a member that runs
    bool is_outvoted = false;                           // so its own rows prove nothing
  };
  struct Peer {
    std::string name;
    os::Address address;
    bool is_confirmed = false;  // its state has two votes or more
  };
  /// The names of donors whose rows have differed from this member's. They are not fetched again.
  using Differing = std::set<std::string>;
  struct Survey {
    std::vector<Peer> donors = {};
    std::vector<std::string> refusals = {};  // "NAME: why"
    bool is_complete = false;                // every other member has agreed
    bool has_conflict = false;               // their states differ
  };

  /// The references outlive it.
  DonorClient(os::World world, const Options& options, PeerTls tls, Recipient recipient,
              Differing& differing);

  std::vector<Peer> peers() const;
  /// Who would repair that part. If their states differ, only those with the most votes give a
  /// state (after a tie, all may), and nobody replaces a member.
  /// Fails with `not_found` if the owner has removed this one.
  Task<Result<Survey>> survey(Damage::Part part);
  /// Makes that member's state the spare one (DataFiles). Unless it is confirmed, it must agree
  /// with every row that this member can still read.
  Task<Result<>> fetch_state(Peer donor);
  /// Has this member replaced by a learner, and gives the data directory to that one.
  Task<Result<>> rejoin(os::Address donor);
  /// Whether the last of those two calls has failed because of this board's disk.
  bool is_disk_at_fault() const { return is_disk_at_fault_; }

 private:
  struct Answer {
    Peer peer;
    Result<Response> response = {};
  };

  Request request_for(Request::Kind kind) const;
  Task<Result<>> connect(peer::GuestConnection* connection, os::Address address);
  Task<Result<Response>> call(peer::GuestConnection* connection, Request request);
  Task<void> ask(Request request, Answer* answer);
  Task<Result<>> ask_all(Request request, std::vector<Answer>* answers, Survey* survey);

  template <typename Work>
  Task<std::invoke_result_t<Work>> on_disk(Work work) {
    auto result = co_await async::run_on(world_.storage_lane, std::move(work));
    is_disk_at_fault_ = !result;
    co_return result;
  }

  os::World world_;
  const Options& options_;
  PeerTls tls_;
  Recipient recipient_;
  DataFiles files_;
  Differing& differing_;
  bool is_disk_at_fault_ = false;
};

}  // namespace tripod::etcd::repair
