#pragma once
// Three boards, one volume and its pod under one seed. The deciding code is the product's
// (storage/decide.h, fencing/detector.h); etcd, the kernel and the controllers are models.
//
// A board sees the record late, acts on a decision late, and its proposals are committed late or
// never, also after it has died. Its clock runs at any speed.

#include <array>
#include <random>

#include "firmware/fencing/detector.h"
#include "tests/sim/failover/kernel.h"

namespace tripod::storage::sim {

enum class Bug : std::uint8_t {
  none,
  early_promotion,  // a replica takes over before it is recorded as current
  early_resume,     // a primary goes on before its replica is recorded as stale
  trusts_restore,   // boards do not correct a restored etcd
};

struct Board {
  std::string name;
  bool powered = true;
  bool frozen = false;
  bool serves = true;
  unsigned clock_percent = 100;
  std::array<bool, 3> reaches{true, true, true};
  bool has_pod = false;  // the current one, or one that has been replaced
  Kernel kernel = {};
  std::optional<Record> saved = {};
  fencing::Phase phase = fencing::Phase::active;  // of its Node
  int node_version = 0;
  int renewed_at = 0;  // its Lease
  int fenced_at = 0;

  /// What goes with the server.
  struct Memory {
    Record record = {};
    int version = 0;
    Boards boards = {};
    std::optional<std::pair<Verb, Record>> job = {};
    std::array<fencing::Detector, 3> detectors = {};
  } memory = {};

  bool runs() const { return powered && !frozen; }
  void cut_power();
};

class Cluster {
 public:
  explicit Cluster(std::uint64_t seed, Bug bug = Bug::none);

  void run(std::chrono::seconds duration);
  void inject_fault();
  /// Ends all faults.
  void heal();
  void pull_cable(std::size_t board);

  std::array<Board, 3> boards;
  std::size_t pod_at = 0;
  Record record;
  int version = 1;
  int acknowledged = 0;
  int failovers = 0;
  bool stalls = false;    // some steps take very long
  std::string violation;  // the first

 private:
  /// On condition of the current version.
  struct Proposal {
    Record record;
    int due_at;
  };

  unsigned below(std::size_t limit) { return static_cast<unsigned>(random_() % limit); }
  bool chance(unsigned percent) { return below(100) < percent; }
  bool are_linked(std::size_t one, std::size_t other) const;
  bool has_quorum(std::size_t board) const;
  bool is_unreachable(const Board& board) const;
  void step_etcd();
  void step_kernel(std::size_t index);
  void step_agent(std::size_t index);
  void step_fencing(std::size_t index);
  Step decide(const Record& seen, View view) const;
  void restore_etcd();
  void replace_card(Board& board);
  void require(bool holds, std::string_view what);

  std::mt19937_64 random_;
  Bug bug_;
  int round_ = 0;
  int unique_ = 0;
  std::int64_t writer_session_ = 0;
  std::string history_ = "first";
  std::optional<Record> backup_;
  std::vector<Proposal> proposals_;
};

}  // namespace tripod::storage::sim
