#include "tests/sim/etcd/mistakes.h"

#include <algorithm>
#include <cstdlib>
#include <format>
#include <map>
#include <numeric>
#include <set>

#include "tests/sim/etcd/cards.h"

namespace tripod::etcd {
namespace {

using std::chrono::seconds;
using Keys = Cards::Keys;
using Boards = std::vector<std::size_t>;

constexpr int steps = 10;
/// After a power cut a member does not know that its newest entries are committed: 16, and those
/// that it had applied ahead of its disk.
constexpr std::size_t unconfirmed_max = 20;

bool is_prefix(const Keys& prefix, const Keys& whole) {
  return prefix.size() <= whole.size() && std::equal(prefix.begin(), prefix.end(), whole.begin());
}

/// Every other seed cuts the log early, so that snapshots are sent.
SimCluster::Change options_of(std::uint64_t seed) {
  if (seed % 2 == 0) return {};
  return [](Options& options) {
    options.log_entries_kept = 10;
    options.wal_bytes_max = 32 * 1024;
  };
}

class Run {
 public:
  explicit Run(std::uint64_t seed)
      : size_(seed % 5 == 0 ? 5 : 3),
        cards_(seed, size_, options_of(seed)),
        cluster_(cards_.cluster()),
        held_(size_),
        images_(size_) {}

  MistakesResult run() {
    boot_all();
    cards_.serves(0);
    work();
    for (int step = 0; step < steps && result_.violations.empty(); ++step) {
      if (lucky(2)) take_copies();
      work();
      make_trouble();
      boot_all();
      if (lucky(2)) cluster_.heal();
      pass(between(seconds(2), seconds(9)));
      work();
    }
    if (result_.violations.empty()) take_the_way_out();
    result_.histories = histories_.size();
    result_.trace_hash = cluster_.trace_hash();
    return result_;
  }

 private:
  bool lucky(std::uint64_t one_in) { return cluster_.random().below(one_in) == 0; }
  std::size_t below(std::size_t bound) {
    return static_cast<std::size_t>(cluster_.random().below(bound));
  }
  Duration between(Duration low, Duration high) { return cluster_.random().between(low, high); }
  Boards some(std::size_t count) {
    Boards boards(size_);
    std::iota(boards.begin(), boards.end(), 0);
    for (std::size_t i = 0; i + 1 < size_; ++i) std::swap(boards[i], boards[i + below(size_ - i)]);
    boards.resize(count);
    return boards;
  }
  void note(const std::string& text) const {
    if (std::getenv("TRIPOD_TRACE") != nullptr)
      std::fprintf(stderr, "operator: %s\n", text.c_str());
  }
  void violation(std::string text) {
    note(text);
    result_.violations.push_back(std::move(text));
  }

  // --- the checks ---

  void check_member(std::size_t board, const Keys& keys) {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const std::string before = i == 0 ? "" : keys[i - 1];
      const std::string& known = predecessors_.try_emplace(keys[i], before).first->second;
      if (known == before) continue;
      return violation(std::format("node{} mixes histories: {} follows \"{}\", elsewhere \"{}\"",
                                   board, keys[i], before, known));
    }
    if (is_prefix(held_[board], keys)) {
      held_[board] = keys;
    } else {
      violation(std::format("node{} held {} keys up to {}, now {}", board, held_[board].size(),
                            held_[board].back(), keys.size()));
    }
    const Member& member = cluster_.member(board);
    if (member.history_id() != 0) histories_.insert(member.history_id());
    if (member.history_problem().contains("different histories")) ++result_.conflicts;
    if (member.lost_data()) ++result_.data_losses;
  }

  bool connected(std::size_t from, std::size_t to) {
    const std::string name = std::format("node{}", to);
    return std::ranges::any_of(cluster_.member(from).neighbours(), [&](const auto& other) {
      return other.connected && other.id == cluster_.member(to).id() && other.name == name;
    });
  }

  void check() {
    std::map<std::size_t, Keys> all;
    for (std::size_t board = 0; board < size_; ++board) {
      if (cluster_.running(board)) check_member(board, all[board] = cards_.keys(board));
    }
    // A connection that a partition or a power cut has ended is noticed only after some seconds.
    std::map<std::pair<std::size_t, std::size_t>, MonotonicTime> differing;
    for (const auto& [one, ones] : all) {
      for (const auto& [other, others] : all) {
        if (is_prefix(ones, others) || is_prefix(others, ones) || !connected(one, other)) continue;
        const auto known = differing_.find({one, other});
        const MonotonicTime since = known == differing_.end() ? cluster_.now() : known->second;
        differing[{one, other}] = since;
        if (cluster_.now() - since < seconds(8)) continue;
        violation(std::format("node{} and node{} are connected and differ", one, other));
      }
    }
    differing_ = std::move(differing);
    cards_.reap();
  }

  void pass(Duration time) {
    for (const MonotonicTime end = cluster_.now() + time; cluster_.now() < end;) {
      cluster_.run_for(std::min<Duration>(end - cluster_.now(), seconds(1)));
      check();
    }
  }

  // --- the users ---

  void work() {
    for (const std::size_t board : some(size_)) {
      if (!cluster_.running(board) || !cluster_.member(board).hears_leader()) continue;
      cards_.write(board, lucky(3) ? 25 : below(4));
    }
    check();
  }

  // --- the operator ---

  void take_down(std::size_t board) {
    if (!cluster_.running(board)) return;
    if (lucky(3)) return cluster_.stop(board);
    if (lucky(2)) {
      cluster_.kill(board);
    } else {
      cluster_.crash(board);
    }
    held_[board].resize(held_[board].size() - std::min(held_[board].size(), unconfirmed_max));
  }

  void boot(std::size_t board) {
    if (cluster_.running(board)) return;
    const auto started = cards_.boot(board);
    note(std::format("boots node{}: {}", board, started ? "runs" : started.error().message));
    cluster_.run_for(Milliseconds(300));  // it applies its log
  }

  void boot_all() {
    const bool slowly = lucky(2);
    for (const std::size_t board : some(size_)) {
      if (cluster_.running(board)) continue;
      boot(board);
      if (!slowly) continue;
      pass(between(Duration{}, seconds(12)));
      work();
    }
  }

  void take_copies() {
    for (std::size_t board = 0; board < size_; ++board) {
      if (!lucky(4)) images_[board].push_back(cards_.image(board));
    }
    const std::size_t board = below(size_);
    if (!cluster_.running(board) || cluster_.member(board).revision() <= 1) return;
    if (Bytes snapshot = cards_.snapshot(board); !snapshot.empty()) {
      snapshots_.push_back(std::move(snapshot));
    }
  }

  /// Does something to the card of a board that is down.
  void mistreat(std::size_t board, std::size_t kind, std::size_t choice) {
    const std::size_t other = (board + 1) % size_;
    if (kind == 0) {
      note(std::format("wipes node{}", board));
      cards_.wipe(board);
    } else if (kind <= 3 && !images_[board].empty()) {
      note(std::format("rolls node{} back", board));
      cards_.write_image(board, images_[board][choice % images_[board].size()]);
    } else if (kind == 4) {
      note(std::format("clones node{} onto node{}", other, board));
      cards_.write_image(board, cards_.image(other));
    } else if (kind == 5 && !snapshots_.empty()) {
      note(std::format("restores node{}", board));
      const Bytes& snapshot = snapshots_[(lucky(4) ? below(100) : choice) % snapshots_.size()];
      if (auto done = cards_.restore(board, snapshot); !done) violation(done.error().message);
    } else {
      return;
    }
    held_[board].clear();
    ++result_.mistakes;
  }

  void make_trouble() {
    const std::size_t kind = below(8);
    const std::size_t choice = below(100);
    if (lucky(3)) cluster_.isolate(below(size_));
    if (lucky(2)) {
      for (const std::size_t board : some(1 + below(size_))) take_down(board);
    }
    for (const std::size_t board : some(kind == 6 ? 1 : 1 + below(size_))) {
      take_down(board);
      if (kind != 6) {
        mistreat(board, kind, choice);
        continue;
      }
      note(std::format("sets force-new-cluster on node{}", board));
      cards_.set_force(board, true);
      ++result_.mistakes;
    }
  }

  /// As the members' message and the manual say it. The setting stays on the card afterwards.
  void take_the_way_out() {
    cluster_.heal();
    pass(seconds(10));
    const Boards order = some(size_);
    const auto found = std::ranges::find_if(order, [&](std::size_t board) {
      return cluster_.running(board) && cluster_.member(board).applied_index() > 0;
    });
    if (found == order.end()) return;
    const std::size_t survivor = *found;
    note(std::format("keeps the data of node{}", survivor));
    for (const std::size_t board : order) cards_.shut_down(board);
    for (const bool force : {false, true}) {
      cards_.shut_down(survivor);
      cards_.set_force(survivor, force);
      boot(survivor);
    }
    if (!cards_.serves(survivor)) return violation("the forced member does not serve");
    for (const std::size_t board : order) {
      if (board == survivor) continue;
      held_[board].clear();
      const auto replaced = cards_.replace(board, survivor);
      if (!replaced || !cards_.serves(board)) {
        return violation(std::format("node{} does not join: {}", board,
                                     replaced ? "it does not serve" : replaced.error().message));
      }
    }
    for (const std::size_t board : order) take_down(board);
    boot(survivor);
    if (cards_.serves(survivor, seconds(6))) return violation("force-new-cluster acted twice");
    boot_all();
    if (!cards_.serves(survivor) || !cards_.write(survivor, 1)) {
      return violation("the repaired cluster does not serve");
    }
    pass(seconds(5));
    for (const std::size_t board : order) {
      if (cards_.serves(board) && cluster_.running(survivor) &&
          cards_.keys(board) == cards_.keys(survivor))
        continue;
      violation(std::format("node{} differs in the repaired cluster", board));
    }
  }

  std::size_t size_;
  Cards cards_;
  SimCluster& cluster_;
  std::vector<Keys> held_;  // what each card must not lose
  std::vector<std::vector<sim::Disk::Image>> images_;
  std::vector<Bytes> snapshots_;
  std::map<std::string, std::string> predecessors_;
  std::map<std::pair<std::size_t, std::size_t>, MonotonicTime> differing_;  // since when
  std::set<std::uint64_t> histories_;
  MistakesResult result_;
};

}  // namespace

MistakesResult run_mistakes(std::uint64_t seed) {
  return Run(seed).run();
}

}  // namespace tripod::etcd
