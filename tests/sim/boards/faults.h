#pragma once
// What happens to the boards of a cluster: passing faults, lasting faults, and slowness.

#include "tests/sim/boards/cluster.h"

namespace tripod::node::sim {

/// How a board outside the majority stays broken.
enum class Defect : std::uint8_t {
  none,
  off,
  isolated,
  receives_nothing,
  sends_nothing,
  reaches_one_board,
  flapping_link,
  frozen,
  crash_loop,
  hung_disk,
  full_disk,
};
inline constexpr std::size_t defect_count = 11;
std::string_view name_of(Defect defect);

/// Never destroyed, like the cluster.
class Faults {
 public:
  explicit Faults(Cluster& cluster) : cluster_(cluster) {}
  ~Faults() = delete;

  /// One random fault or repair.
  void inject_any();
  /// Starts the board if it is down, and ends its passing faults.
  void repair(std::size_t board);
  /// For good. `majority` has the boards that work.
  void break_board(std::size_t board, Defect defect, const std::set<std::size_t>& majority);
  void isolate(std::size_t board, bool isolated);
  void fill_disk(std::size_t board);
  /// Each disk operation takes up to 2 s from now on.
  void slow_down_disk(std::size_t board);
  /// The process stops now and then for up to 0.3 election timeouts. Or its processor is busy, and
  /// each turn of its loop takes up to 400 ms with the timing for slow cards, else up to 30 ms.
  void start_pauses(std::size_t board);
  /// Ends pauses, flapping and crash loops.
  void stop_recurring() { stopped_ = true; }

 private:
  struct Pauses {
    Duration length_min;
    Duration length_max;
    Duration run_max;  // between two of them
  };

  tripod::sim::Random& random() { return cluster_.simulation().random(); }
  void after(Duration delay, os::Callback callback);
  void pause_repeatedly(std::size_t board, Pauses pauses);
  void flap(std::size_t board, bool isolated);
  void crash_repeatedly(std::size_t board);

  Cluster& cluster_;
  bool stopped_ = false;
};

}  // namespace tripod::node::sim
