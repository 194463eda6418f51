#include "tests/sim/etcd/damage_trial.h"

#include <array>
#include <format>
#include <set>

#include "firmware/etcd/server/repair/data_files.h"
#include "platform/sqlite/database.h"
#include "tests/sim/etcd/cluster.h"

namespace tripod::etcd::robustness {
namespace {

using std::chrono::seconds;

constexpr std::size_t early_keys = 5;  // the older images have only these
constexpr std::size_t all_keys = 12;
constexpr Duration round_time = seconds(40);
constexpr Duration restart_interval = seconds(5);

enum class Kind : std::uint8_t {
  state_bit,
  log_bit,
  state_read_error,
  log_read_error,
  wrong_value,
  away,
  dead,
  older_image,  // only in the first round: later it would undo damage that was not healed
};
constexpr std::array kind_names = {"state bit",      "log bit",     "state read error",
                                   "log read error", "wrong value", "away",
                                   "dead",           "older image"};

struct Fault {
  std::size_t node = 0;
  Kind kind = Kind::state_bit;
  bool cuts_power = false;
  bool is_cached = false;  // the kernel has the right content until the power goes
  std::size_t key = 0;
  Duration lasts = {};  // of a read error, or of an absence
};

struct Script {
  std::size_t size = 0;
  bool compacts_log = false;  // so a learner gets the leader's state
  std::vector<std::vector<Fault>> rounds = {};
};

Script draw_script(std::uint64_t seed) {
  sim::Random random(seed);
  constexpr std::array sizes = {1UZ, 2UZ, 2UZ, 3UZ, 3UZ, 3UZ, 3UZ, 5UZ};
  Script script{.size = sizes.at(random.below(sizes.size())), .compacts_log = random.chance(0.5)};
  script.rounds.resize(1 + random.below(2));
  for (std::vector<Fault>& round : script.rounds) {
    const bool is_first = &round == script.rounds.data();
    const std::size_t first = random.below(script.size);
    const std::size_t victims = 1 + random.below(script.size);
    for (std::size_t i = 0; i < victims; ++i) {
      Fault fault{.node = (first + i) % script.size,
                  .kind = static_cast<Kind>(random.below(kind_names.size() - (is_first ? 0 : 1))),
                  .cuts_power = random.chance(0.5),
                  .is_cached = random.chance(0.3),
                  .key = random.below(early_keys),
                  .lasts = random.between(Milliseconds(100), seconds(20))};
      if (fault.kind == Kind::dead && random.chance(0.5)) fault.kind = Kind::state_bit;
      fault.cuts_power = fault.cuts_power || fault.kind >= Kind::wrong_value;
      round.push_back(fault);
    }
  }
  return script;
}

std::string key_of(std::size_t key) {
  return std::format("key-{}", key);
}

std::string marker_of(std::size_t key) {
  return std::format("value-{}.", key);
}

/// An early marker lies in a page that nothing but a read of this value touches: a member that
/// reads a damaged page for a client ends, and with it this process.
std::string value_of(std::size_t key) {
  const std::string filler(key < early_keys ? 5000 : 0, 'x');
  return filler + marker_of(key) + filler;
}

bool passes_checks(repair::DataFiles& files) {
  const Result<std::uint64_t> applied = files.check_state();
  const Result<raft::Recovered> log = files.check_log();
  return applied && log && *applied <= log->last.value;
}

class Trial {
 public:
  Trial(std::uint64_t seed, bool heals)
      : script_(draw_script(seed)),
        cluster_(seed, {.size = script_.size,
                        .change = [this, heals](Options& options) { configure(options, heals); },
                        .start = false}),
        next_start_(script_.size) {}

  TrialOutcome run() {
    supervise(seconds(5));
    for (std::size_t key = 0; key < all_keys; ++key) {
      if (key == early_keys) take_images();
      const PutRequest put{.key = key_of(key), .value = value_of(key)};
      CHECK(cluster_.wait(cluster_.member(cluster_.leader()).put(put, Credentials::board())));
    }
    supervise(seconds(3));
    for (const std::vector<Fault>& round : script_.rounds) {
      for (const Fault& fault : round) deal(fault);
      supervise(round_time);
    }
    supervise(round_time);
    return observe();
  }

 private:
  void configure(Options& options, bool heals) const {
    options.healing.enabled = heals;
    options.healing.scrub_interval = seconds(10);
    options.log_store.wal_pages = 10'000;
    if (script_.compacts_log) options.log_entries_kept = 2;
  }

  sim::Disk& disk(std::size_t node) { return cluster_.board(node).disk(); }

  void take_images() {
    supervise(seconds(3));
    for (std::size_t node = 0; node < script_.size; ++node)
      images_.push_back(disk(node).image_after_cut(cluster_.random(), sim::Loss::everything));
  }

  /// Restarts what has ended or asks for it, as a board's supervisor does.
  void supervise(Duration time) {
    for (const MonotonicTime end = cluster_.now() + time; cluster_.now() < end;) {
      for (std::size_t node = 0; node < script_.size; ++node) {
        if (cluster_.running(node)) {
          Member& member = cluster_.member(node);
          if (member.lost_data() || member.removed()) {
            cluster_.kill(node);
          } else if (!member.restart_reason().empty()) {
            cluster_.stop(node);
          }
        }
        if (cluster_.running(node) || cluster_.booting(node) || cluster_.now() < next_start_[node])
          continue;
        next_start_[node] = cluster_.now() + restart_interval;
        cluster_.boot_and_heal(node);
      }
      cluster_.run_for(Milliseconds(250));
    }
  }

  void deal(const Fault& fault) {
    const std::size_t node = fault.node;
    if (next_start_[node] == MonotonicTime::max()) return;
    if (fault.cuts_power) cluster_.crash(node);
    switch (fault.kind) {
      case Kind::state_bit:
      case Kind::state_read_error: return damage(fault, "/data/state.db", marker_of(fault.key));
      case Kind::log_bit:
      case Kind::log_read_error:
        return damage(fault, "/data/raft.db-wal", marker_of(early_keys + 1));
      case Kind::wrong_value: return plant_wrong_value(fault);
      case Kind::away: next_start_[node] = cluster_.now() + fault.lasts; return;
      case Kind::dead: next_start_[node] = MonotonicTime::max(); return;
      case Kind::older_image: return disk(node).restore(images_[node]);
    }
  }

  void damage(const Fault& fault, const std::string& path, const std::string& text) {
    const auto file = disk(fault.node).find(path);
    const std::size_t at = file ? file->content().find(text) : BytesView::npos;
    if (at == BytesView::npos) return;
    const bool is_running = cluster_.running(fault.node);
    if (fault.kind == Kind::state_bit || fault.kind == Kind::log_bit) {
      return file->damage(at, Bytes(1, static_cast<char>(text[0] ^ 1)),
                          is_running && fault.is_cached);
    }
    if (fault.kind == Kind::state_read_error) had_read_error_.insert(fault.node);
    file->make_unreadable(at, 1, is_running && fault.is_cached);
    cluster_.after(fault.lasts, [this, node = fault.node, path] {
      for (const std::string& name : {path, std::string("/data/state.db.damaged")})
        if (const auto later = disk(node).find(name)) later->make_unreadable(0, 0, false);
    });
  }

  /// Each member gets another one. Equal wrong values on a majority cannot be told from right ones.
  void plant_wrong_value(const Fault& fault) {
    const std::string vfs = disk(fault.node).vfs_name();
    if (!disk(fault.node).find("/data/state.db") || !StateDb::open("/data/state.db", vfs)) return;
    auto state = sqlite::Database::open("/data/state.db", {.vfs = vfs});
    CHECK(state && state->execute(std::format(
                       "UPDATE kv SET sum = NULL, version = {} WHERE key = CAST('{}' AS BLOB)",
                       2 + planted_++, key_of(fault.key))));
  }

  std::set<std::size_t> right_keys_in(std::size_t node, const std::string& path) {
    std::set<std::size_t> right;
    auto state = sqlite::Database::open(
        path,
        {.vfs = disk(node).vfs_name(), .create = false, .read_only = true, .immutable = true});
    for (std::size_t key = 0; state && key < all_keys; ++key) {
      const auto found = state->query_int64(
          std::format("SELECT count(*) FROM kv WHERE key = CAST('{}' AS BLOB) AND version = 1 AND "
                      "value = CAST('{}' AS BLOB)",
                      key_of(key), value_of(key)));
      if (found.value_or(0) > 0) right.insert(key);
    }
    return right;
  }

  bool serves(std::size_t node) {
    if (!cluster_.running(node) || cluster_.member(node).is_learner()) return false;
    Member& member = cluster_.member(node);
    return member.leader() != 0 &&
           cluster_.wait(member.put({.key = "last", .value = "1"}, Credentials::board())) &&
           cluster_.wait(member.range({.key = "last"}, Credentials::board()));
  }

  TrialOutcome observe() {
    TrialOutcome outcome;
    for (std::size_t node = 0; node < script_.size; ++node)
      if (serves(node)) ++outcome.serving;
    cluster_.run_for(seconds(3));  // for the states to reach their files
    std::set<std::size_t> left;
    Options options;
    options.data_dir = "/data";
    for (std::size_t node = 0; node < script_.size; ++node) {
      cluster_.crash(node);
      repair::DataFiles files(cluster_.board(node).world().storage, options);
      const bool passes = disk(node).find("/data/state.db") && passes_checks(files);
      const std::set<std::size_t> right = right_keys_in(node, "/data/state.db");
      const std::set<std::size_t> kept = right_keys_in(node, "/data/state.db.damaged");
      // A state that was replaced for a read error is whole again when that has passed.
      if ((passes && right.size() == all_keys) ||
          (had_read_error_.contains(node) && kept.size() == all_keys))
        ++outcome.whole_copies;
      left.insert(right.begin(), right.end());
      left.insert(kept.begin(), kept.end());
    }
    outcome.keys_left = left.size();
    return outcome;
  }

  Script script_;
  SimCluster cluster_;
  std::vector<MonotonicTime> next_start_;  // by node
  std::vector<sim::Disk::Image> images_;
  std::set<std::size_t> had_read_error_;
  int planted_ = 0;
};

}  // namespace

TrialOutcome run_damage_trial(std::uint64_t seed, bool heals) {
  return Trial(seed, heals).run();
}

std::string describe_damage_trial(std::uint64_t seed) {
  const Script script = draw_script(seed);
  std::string text = std::format("{} members", script.size);
  for (const std::vector<Fault>& round : script.rounds) {
    text += "; then";
    for (const Fault& fault : round) {
      text += std::format(" [{}: {}{}]", fault.node, kind_names.at(std::to_underlying(fault.kind)),
                          fault.cuts_power ? ", off" : "");
    }
  }
  return text;
}

}  // namespace tripod::etcd::robustness
