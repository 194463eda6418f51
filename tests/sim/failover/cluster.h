#pragma once
// Three boards, one claim and its pod under one seed. Each board runs the product's storage and
// fencing agents. The kernel, etcd, the kubelet and the controllers are models.
//
// Never destroyed, because its processes do not stop: run each seed in a process of its own.

#include "firmware/kube/nodes/fencing.h"
#include "tests/sim/failover/checker.h"
#include "tests/sim/failover/server.h"
#include "tests/unit/firmware/support/memory_api.h"

namespace tripod::storage::sim {

inline constexpr std::uint64_t first_size_bytes = 16 << 20;

struct Board {
  Board(tripod::sim::Simulation& simulation, tripod::sim::SimFabric& fabric, std::size_t number);

  bool runs() const { return powered && !frozen; }

  std::size_t index;
  std::string name;
  tripod::sim::SimBoard hardware;
  Kernel kernel;
  Server* server = nullptr;  // null: it is not running
  bool powered = true;
  bool frozen = false;
  double clock_rate = 1;
  std::array<bool, 3> reaches{true, true, true};
  MonotonicTime renewed_at;   // its Lease
  MonotonicTime impaired_at;  // when it was last unable to answer
};

class Cluster {
 public:
  struct Settings {
    Bug bug = Bug::none;
    Duration verify_interval = {};
    Duration rebuild_delay = std::chrono::seconds(20);
  };

  Cluster(std::uint64_t seed, Settings settings);
  ~Cluster() = delete;

  void run(Duration duration);
  bool run_until(const std::function<bool()>& done, Duration limit);
  tripod::sim::Simulation& simulation() { return simulation_; }
  tripod::sim::Random& random() { return simulation_.random(); }
  void note(std::string_view what) { simulation_.trace(what); }

  Board& board(std::size_t index) { return *boards_[index]; }
  /// Null for a name that is none.
  Board* find(std::string_view name);
  const std::vector<Board*>& boards() const { return boards_; }
  bool has_quorum(const Board& board) const;
  kube::fencing::Phase phase_of(const Board& board) const;
  /// As etcd has it. Empty before the volume is made.
  const Record& record() const { return record_; }
  /// Null if that copy has no file.
  std::shared_ptr<File> file_of(const Copy& copy);
  /// As a board with a quorum says it.
  std::string state() const;
  const Settings& settings() const { return settings_; }
  KeyStore& etcd() { return etcd_; }
  test::MemoryApi& api() { return api_; }
  Checker& checker() { return checker_; }

  void start_server(Board& board);
  void kill_server(Board& board);
  void cut_power(Board& board);
  void power_on(Board& board);
  void set_frozen(Board& board, bool frozen);
  void set_clock_rate(Board& board, double rate);
  /// The board is off, with a blank card.
  void lose_card(Board& board);
  /// Starts all boards and servers, and ends the faults of clocks, links and disks.
  void heal();

  /// Replaces the pod by one on that board. Null: there is none from now on.
  void place_pod(const Board* board);
  const Pod& pod() const { return pod_; }
  void request_size(std::uint64_t bytes);

  bool stalls = false;  // some steps take very long
  bool pod_writes = true;
  bool folder_in_use = false;  // of a local-path claim
  bool file_system_damaged = false;
  int failovers = 0;
  int lost_cards = 0;

 private:
  void create_objects();
  void tick();
  void step_kernel(Board& board);
  void step_node(Board& board);
  void step_pod();
  void bind_claim();
  void on_commit();
  void on_job(Board& board, const os::ReplicaJob& job);
  bool are_linked(const Board& one, const Board& other) const;
  bool anybody_has_quorum() const;
  bool is_unreachable(const Board& board) const;
  Duration draw_delay(Duration usual_max, Duration stalled_max);

  Settings settings_;
  tripod::sim::Simulation simulation_;
  tripod::sim::Links links_{simulation_};
  tripod::sim::SimFabric fabric_{simulation_, links_};
  tripod::sim::BoardQueue queue_{simulation_};
  tripod::sim::DriftingClock clock_{queue_};
  test::MemoryApi api_{queue_, clock_};
  KeyStore etcd_;
  Record record_;
  std::vector<Board*> boards_;
  Checker checker_;
  Pod pod_;
  bool is_bound_ = false;
  std::int64_t last_number_ = 0;  // of writes and pods
};

}  // namespace tripod::storage::sim
