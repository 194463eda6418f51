#include "tests/sim/boards/faults.h"

#include <format>

namespace tripod::node::sim {
namespace {

using std::chrono::seconds;

constexpr Duration sync_max = seconds(2);
constexpr Duration run_min = std::chrono::microseconds(100);  // less than any packet takes
/// Less than etcd's reserve, so that the member calls its disk full.
constexpr std::uint64_t free_bytes_when_full = std::uint64_t{40} << 20U;

}  // namespace

std::string_view name_of(Defect defect) {
  constexpr std::string_view names[defect_count] = {"none",          "off",
                                                    "isolated",      "receives nothing",
                                                    "sends nothing", "reaches one board",
                                                    "flapping link", "frozen",
                                                    "crash loop",    "hung disk",
                                                    "full disk"};
  return names[std::to_underlying(defect)];
}

void Faults::after(Duration delay, os::Callback callback) {
  cluster_.simulation().at(cluster_.simulation().now() + delay, std::move(callback));
}

void Faults::inject_any() {
  const std::size_t board = random().below(cluster_.size());
  const std::uint64_t kind = random().below(9);
  cluster_.simulation().trace(std::format("fault {} on board-{}", kind, board + 1));
  switch (kind) {
    case 0: cluster_.kill(board); break;
    case 1: cluster_.cut_power(board); break;
    case 2:
      for (std::size_t each = 0; each < cluster_.size(); ++each) cluster_.cut_power(each);
      break;
    case 3: isolate(board, true); break;
    case 4: cluster_.block(board, random().below(cluster_.size())); break;
    case 5: cluster_.hardware(board).queue().set_paused(cluster_.runs(board)); break;
    case 6: slow_down_disk(board); break;
    default: repair(board); break;
  }
}

void Faults::repair(std::size_t board) {
  isolate(board, false);
  cluster_.hardware(board).queue().set_paused(false);
  cluster_.hardware(board).set_disk_latency(std::chrono::microseconds(200), Milliseconds(3));
  cluster_.start(board);
}

void Faults::break_board(std::size_t board, Defect defect, const std::set<std::size_t>& majority) {
  if (defect == Defect::off) return cluster_.cut_power(board);
  repair(board);
  switch (defect) {
    case Defect::none:
    case Defect::off: break;
    case Defect::isolated: isolate(board, true); break;
    case Defect::receives_nothing:
      for (const std::size_t other : majority) cluster_.block(other, board);
      break;
    case Defect::sends_nothing:
      for (const std::size_t other : majority) cluster_.block(board, other);
      break;
    case Defect::reaches_one_board:
      isolate(board, true);
      cluster_.unblock(board, *majority.begin());
      cluster_.unblock(*majority.begin(), board);
      break;
    case Defect::flapping_link: flap(board, true); break;
    case Defect::frozen: cluster_.hardware(board).queue().set_paused(true); break;
    case Defect::crash_loop: crash_repeatedly(board); break;
    case Defect::hung_disk:
      cluster_.hardware(board).set_disk_latency(std::chrono::hours(24), std::chrono::hours(24));
      break;
    case Defect::full_disk: fill_disk(board); break;
  }
}

void Faults::isolate(std::size_t board, bool isolated) {
  for (std::size_t other = 0; other < cluster_.size(); ++other) {
    for (const auto& [from, to] : {std::pair(board, other), std::pair(other, board)}) {
      if (isolated) {
        cluster_.block(from, to);
      } else {
        cluster_.unblock(from, to);
      }
    }
  }
}

void Faults::fill_disk(std::size_t board) {
  tripod::sim::Disk& disk = cluster_.hardware(board).disk();
  disk.set_capacity(disk.used_bytes() + free_bytes_when_full);
}

void Faults::slow_down_disk(std::size_t board) {
  const Duration least = random().between(Duration{}, sync_max);
  cluster_.hardware(board).set_disk_latency(least, random().between(least, sync_max));
}

void Faults::start_pauses(std::size_t board) {
  const Duration timeout = cluster_.election_timeout();
  const Duration turn_max = timeout > seconds(1) ? Milliseconds(400) : Milliseconds(30);
  const Pauses busy{turn_max / 2, turn_max, run_min};
  const Pauses occasional{{}, timeout * 3 / 10, random().between(timeout / 10, 2 * timeout)};
  pause_repeatedly(board, random().chance(0.5) ? busy : occasional);
}

void Faults::pause_repeatedly(std::size_t board, Pauses pauses) {
  if (stopped_) return;
  cluster_.hardware(board).queue().set_paused(true);
  after(random().between(pauses.length_min, pauses.length_max), [this, board, pauses] {
    cluster_.hardware(board).queue().set_paused(false);
    after(random().between(run_min, pauses.run_max),
          [this, board, pauses] { pause_repeatedly(board, pauses); });
  });
}

/// The link is down for longer than an election takes, and up for at most 5 s.
void Faults::flap(std::size_t board, bool isolated) {
  if (stopped_) return;
  isolate(board, isolated);
  const Duration timeout = cluster_.election_timeout();
  after(isolated ? random().between(4 * timeout, 8 * timeout)
                 : random().between(seconds(1), seconds(5)),
        [this, board, isolated] { flap(board, !isolated); });
}

void Faults::crash_repeatedly(std::size_t board) {
  if (stopped_) return;
  cluster_.start(board);
  after(random().between(Milliseconds(100), seconds(5)), [this, board] {
    cluster_.kill(board);
    after(random().between(seconds(5), seconds(30)), [this, board] { crash_repeatedly(board); });
  });
}

}  // namespace tripod::node::sim
