#include "tests/sim/operations/scenario.h"

#include <format>
#include <ranges>

#include "firmware/protocol/requests/requests.h"
#include "platform/base/text.h"
#include "tests/sim/operations/owner.h"
#include "tests/sim/operations/snapshot.h"

namespace tripod::operations::sim {
namespace {

using protocol::BoardRole;
using protocol::to_command_line;
using std::chrono::seconds;

/// After a fault in the midst of an operation, the boards get this long to reach its goal.
constexpr Duration recovery_time = seconds(90);

/// A board is known to be ready only by its last heartbeat.
constexpr Duration heartbeat_lag = seconds(2);

struct Operation {
  protocol::CommandLine line;
  /// What is not true of its success. Empty if all is.
  std::function<std::string()> find_untruth;
  /// About so many lines and changes of files it has. An interruption comes at one of them.
  std::uint64_t steps = 10;
  bool names_survivor = false;
};

enum class Interruption : std::uint8_t { none, laptop_power, ctrl_c, board_power };

class Scenario {
 public:
  explicit Scenario(Testbed& testbed)
      : testbed_(testbed), lan_(testbed.lan), random_(lan_.random()) {}

  std::string run() {
    for (std::uint64_t left = random_.between(1, 3); left > 0 && is_well(); --left) {
      if (random_.chance(0.6)) inject_fault();
      run_any_operation();
      if (is_well()) testbed_.check_writes();
      if (random_.chance(0.3)) switch_all_on();
    }
    if (is_well() && random_.chance(0.3)) inject_fault();
    if (is_well()) follow_remedies(testbed_, values_);
    return join(story_, "; ");
  }

  std::string run_lost_majority() {
    lose_majority(running_voters());
    follow_remedies(testbed_, values_);
    return join(story_, "; ");
  }

 private:
  bool is_well() const { return testbed_.violation().empty(); }
  void note(std::string text) {
    lan_.trace("== " + text);
    story_.push_back(std::move(text));
  }
  template <typename Range>
  auto pick(const Range& range) {
    return *std::ranges::next(range.begin(), static_cast<int>(random_.below(range.size())));
  }

  // Faults

  /// The voters that are on, in any order.
  std::vector<BoardMachine*> running_voters() {
    std::vector<BoardMachine*> running;
    for (BoardMachine* board : testbed_.voters | std::views::values) {
      if (!board->is_on() || !board->has_etcd()) continue;
      running.insert(running.begin() + static_cast<int>(random_.below(running.size() + 1)), board);
    }
    return running;
  }

  void write_for_a_while() {
    lan_.run_for(seconds(6));
    for (int i = 0; i < 3; ++i) testbed_.client.write();
  }

  void switch_all_on() {
    for (BoardMachine* board : testbed_.boards) {
      if (board->exists()) board->power_on();
    }
    testbed_.settle(seconds(15));
  }

  /// After a shutdown, a board's state has all that it has applied. After a power cut, the newest
  /// writes are only in its log.
  void switch_off(const std::vector<BoardMachine*>& boards) {
    if (random_.chance(0.6)) {
      for (BoardMachine* board : boards) board->begin_shutdown();
      lan_.run_until([&] { return std::ranges::none_of(boards, &Machine::is_on); }, seconds(30));
    }
    for (BoardMachine* board : boards) board->cut_power();
    lan_.run_for(seconds(1));
  }

  void damage(BoardMachine* board) {
    const DataFile file = random_.chance(0.6) ? DataFile::log : DataFile::state;
    note(std::format("damage in the {} of {}", file == DataFile::log ? "log" : "state",
                     board->name()));
    board->damage(file);
  }

  void inject_fault() {
    const std::vector<BoardMachine*> voters = running_voters();
    if (voters.empty()) return;
    BoardMachine* victim = voters.front();
    if (!testbed_.workers.empty() && random_.chance(0.25)) victim = pick(testbed_.workers).second;
    const std::uint64_t kind = random_.below(8);
    if (kind < 2) {
      note(victim->name() + " is off");
      victim->cut_power();
      write_for_a_while();
    } else if (kind < 4) {
      note(victim->name() + " is dead");
      victim->destroy();
      write_for_a_while();
    } else if (kind < 6) {
      damage_some(voters);
    } else {
      lose_majority(voters);
    }
  }

  void damage_some(std::vector<BoardMachine*> voters) {
    voters.resize(std::min(voters.size(), pick(std::array{1UZ, 2UZ, voters.size()})));
    switch_off(voters);
    for (BoardMachine* board : voters) damage(board);
    for (BoardMachine* board : voters) board->power_on();
    testbed_.settle(seconds(20));
  }

  /// One board lags. Then the power fails, and the boards with the newer data suffer.
  void lose_majority(const std::vector<BoardMachine*>& voters) {
    if (voters.size() > 1) {
      note(voters.front()->name() + " lags");
      voters.front()->cut_power();
      write_for_a_while();
    }
    switch_off(voters);
    for (BoardMachine* board : voters | std::views::drop(1)) {
      const std::uint64_t fate = random_.below(voters.size() > 3 ? 5 : 4);
      if (fate < 2) {
        note(board->name() + " is dead");
        board->destroy();
      } else if (fate < 4) {
        damage(board);
      }
    }
    for (BoardMachine* board : voters) {
      if (board->exists()) board->power_on();
    }
    testbed_.settle(seconds(15));
  }

  // Operations

  void run_any_operation() {
    const bool has_quorum = testbed_.refresh_roster();
    if (has_quorum) maybe_removed_.clear();
    if (!has_quorum && random_.chance(0.75)) return random_.chance(0.85) ? recover() : restore();
    Roster all = testbed_.voters;
    all.insert(testbed_.workers.begin(), testbed_.workers.end());
    Roster down = all;
    std::erase_if(down, [](const auto& each) { return each.second->is_ready(); });
    const auto [name, board] = pick(!down.empty() && random_.chance(0.7) ? down : all);
    if (!down.empty() && random_.chance(0.4)) return replace(name, board);
    switch (random_.below(16)) {
      case 0:
      case 1: return set_config();
      case 2:
      case 3: return rotate();
      case 4:
      case 5: return reboot(name, board);
      case 6:
      case 7:
      case 8: return add();
      case 9:
      case 10: return remove(name);
      case 11: return replace(name, board);
      case 12: return recover();
      case 13: return back_up();
      default: return restore();
    }
  }

  /// The first board of the cluster for which `is_true` fails.
  std::string find_board_without(std::string_view what,
                                 const std::function<bool(const BoardMachine&)>& is_true) {
    testbed_.refresh_roster();
    for (const Roster* roster : {&testbed_.voters, &testbed_.workers}) {
      for (const auto& [name, board] : *roster) {
        if (!is_true(*board)) return std::format("{} {}", name, what);
      }
    }
    return "";
  }

  void set_config() {
    const bool is_for_workers = random_.chance(0.5);
    const std::string key = is_for_workers ? "scrub-interval" : "etcd-compaction-interval";
    const std::string name = (is_for_workers ? "node." : "apiserver.") + key;
    const std::string value = std::format("{}m", 400 + story_.size());
    values_[name] = value;
    const auto has_it = [=, this](const BoardMachine& board) {
      const bool is_etcd_board =
          testbed_.is_external &&
          std::ranges::contains(testbed_.voters, &board, &Roster::value_type::second);
      if (!is_for_workers && (is_etcd_board || (board.config() && board.config()->is_worker())))
        return true;
      return board.settings_in_use().contains(std::format("{} = {}", key, value)) &&
             !board.has_open_change();
    };
    perform({.line = to_command_line(protocol::SetConfig{.settings = {name + "=" + value}}),
             .find_untruth = [&] { return find_board_without("runs without the setting", has_it); },
             .steps = 14 * testbed_.voters.size()});
  }

  void rotate() {
    const Bytes old = testbed_.authority();
    const auto trusts_next = [this](const BoardMachine& board) {
      const Bytes next = testbed_.laptop.read(std::string(home_folder) + "/pki/next-ca.crt");
      return !next.empty() && board.read(path_on_board("pki/ca.crt")).contains(next) &&
             !board.has_open_change();
    };
    const bool has_begun = perform(
        {.line = to_command_line(protocol::RotateCertificates{}),
         .find_untruth = [&] { return find_board_without("lacks the new CA", trusts_next); },
         .steps = 18 * testbed_.voters.size()});
    if (!has_begun || random_.chance(0.4)) return;
    const auto has_only_new = [&](const BoardMachine& board) {
      const Bytes own = board.read(path_on_board("pki/ca.crt"));
      return own == testbed_.authority() && own != old && !board.has_open_change();
    };
    const bool has_finished =
        perform({.line = to_command_line(protocol::RotateCertificates{.finish = true}),
                 .find_untruth = [&] { return find_board_without("has the old CA", has_only_new); },
                 .steps = 20 + 45 * testbed_.voters.size()});
    if (has_finished) back_up();
  }

  void reboot(const std::string& name, const BoardMachine* board) {
    const int boots = board->boots();
    const bool was_ready = board->is_ready();
    const auto find_untruth = [=]() -> std::string {
      if (board->boots() == boots) return "it has not rebooted";
      return was_ready && !board->is_ready() ? "it is not ready" : "";
    };
    perform({to_command_line(protocol::Reboot{.boards = {name}}), find_untruth});
  }

  std::string find_untruth_of_joining(const BoardMachine* board) {
    if (!board->is_ready()) return board->ip() + " is not ready";
    testbed_.refresh_roster();
    const Roster& roster = board->has_etcd() ? testbed_.voters : testbed_.workers;
    const auto found = roster.find(board->name());
    return found != roster.end() && found->second == board ? "" : "the cluster does not list it";
  }

  void add() {
    BoardMachine* spare = find_free_machine(testbed_);
    if (spare == nullptr) return;
    provide_blank_machines(testbed_, {spare});
    using enum BoardRole;
    const BoardRole role = pick(testbed_.is_external ? std::array{etcd, etcd, apiserver, worker}
                                                     : std::array{member, member, witness, worker});
    const auto find_untruth = [=, this]() -> std::string {
      if (spare->config() && spare->config()->board_role() != role) return "it has another role";
      return find_untruth_of_joining(spare);
    };
    perform({to_command_line(protocol::AddBoard{.role = role}), find_untruth, 45});
  }

  void remove(const std::string& name) {
    const auto find_untruth = [&] {
      testbed_.refresh_roster();
      return testbed_.voters.contains(name) || testbed_.workers.contains(name) ? "it is listed"
                                                                               : "";
    };
    perform_removal(name, {to_command_line(protocol::RemoveBoard{.board = name}), find_untruth, 3});
  }

  void replace(const std::string& name, BoardMachine* board) {
    protocol::ReplaceBoard request{.board = name};
    if (!board->is_on() && random_.chance(0.7)) board->destroy();
    if (BoardMachine* spare = find_free_machine(testbed_);
        spare != nullptr && !board->is_on() && (board->exists() || random_.chance(0.3))) {
      board = spare;
      request.address = spare->ip();
    }
    provide_blank_machines(testbed_, {board});
    const auto find_untruth = [&] {
      return board->name() == name ? find_untruth_of_joining(board) : "the board has another name";
    };
    perform_removal(name, {to_command_line(request), find_untruth, 45});
  }

  void perform_removal(const std::string& name, const Operation& operation) {
    if (!perform(operation) && has_struck_) maybe_removed_.insert(name);
  }

  void recover() {
    protocol::Recover request;
    const std::vector<BoardMachine*> running = running_voters();
    if (!running.empty() && random_.chance(0.2)) request.survivor = running.front()->name();
    std::vector<BoardMachine*> voters;
    std::vector<BoardMachine*> members;  // for sure
    for (const auto& [name, board] : testbed_.voters) {
      if (!maybe_removed_.contains(name)) members.push_back(board);
      // The plan asks the owner to make sure of that.
      if (!board->is_on()) board->destroy();
      voters.push_back(board);
    }
    provide_blank_machines(testbed_, random_.chance(0.8) ? voters : std::vector<BoardMachine*>());
    const auto find_untruth = [&]() -> std::string {
      for (const BoardMachine* board : members) {
        if (std::string untruth = find_untruth_of_joining(board); !untruth.empty()) return untruth;
        if (board->config()->etcd.options.force_new_cluster) return "force-new-cluster is set";
      }
      return "";
    };
    const auto serves = [](const BoardMachine* board) {
      return board->is_on() && board->has_api();
    };
    lacks_machines_ = !std::ranges::all_of(voters, &BoardMachine::exists) ||
                      (testbed_.is_external && std::ranges::none_of(testbed_.boards, serves));
    perform({to_command_line(request), find_untruth, 40 * voters.size(),
             request.survivor && testbed_.voters.contains(*request.survivor)});
    lacks_machines_ = false;
  }

  void back_up() {
    const protocol::CommandLine line = testbed_.backup_command();
    // A later restore shows whether it is whole.
    perform({line, [&] { return testbed_.laptop.read(line.arguments[0]).empty() ? "no file" : ""; },
             8});
  }

  void restore() {
    if (random_.chance(0.3)) back_up();
    if (!is_well()) return;
    testbed_.client.write();
    const BackupFile& backup = testbed_.backup;
    const int last_write = testbed_.client.last_write();
    provide_blank_machines(testbed_, backup.voters);
    const auto find_untruth = [&]() -> std::string {
      for (BoardMachine* board : backup.voters) {
        if (std::string untruth = find_untruth_of_joining(board); !untruth.empty()) return untruth;
        if (!board->has_api()) continue;
        const Result<Writes> served = testbed_.client.read(*board);
        if (!served) return served.error().message;
        if (const auto newer = served->upper_bound(backup.last);
            newer != served->end() && *newer <= last_write)
          return "it has kept a write that is newer than the backup";
      }
      return "";
    };
    perform({testbed_.restore_command(), find_untruth, 20 + 30 * backup.voters.size()});
  }

  // Checks

  /// Returns what is still untrue after `limit`.
  std::string wait_for_goal(const Operation& operation, Duration limit) {
    const MonotonicTime deadline = lan_.now() + limit;
    std::string untruth = operation.find_untruth();
    while (!untruth.empty() && lan_.now() < deadline) {
      lan_.run_for(seconds(1));
      untruth = operation.find_untruth();
    }
    return untruth;
  }

  void strike(Interruption kind, Machine* victim) {
    has_struck_ = true;
    if (kind == Interruption::ctrl_c) return testbed_.laptop.interrupt();
    if (kind == Interruption::laptop_power) victim = &testbed_.laptop;
    if (!victim->is_on()) return;
    victim->cut_power();
    ++machines_off_;
    lan_.simulation.at(lan_.now() + random_.between(Milliseconds(100), seconds(15)),
                       [this, victim] {
                         victim->power_on();
                         --machines_off_;
                       });
  }

  /// It comes at a drawn step, or a little later.
  const Invocation& run_interrupted(const Operation& operation, Interruption kind) {
    const std::vector<BoardMachine*> voters = running_voters();
    Machine* bystander = voters.empty() ? &testbed_.laptop : static_cast<Machine*>(voters.front());
    std::uint64_t left = 1 + random_.below(operation.steps);
    const auto is_running = std::make_shared<bool>(true);
    const auto count_step = [&](Machine& active) {
      if (left == 0 || --left > 0) return;
      Machine* victim = &active == &testbed_.laptop || random_.chance(0.25) ? bystander : &active;
      if (random_.chance(0.5)) return strike(kind, victim);
      const Duration delay =
          random_.between({}, random_.chance(0.5) ? Milliseconds(50) : seconds(3));
      lan_.simulation.at(lan_.now() + delay, [=, this] {
        if (*is_running) strike(kind, victim);
      });
    };
    lan_.before_file_change = count_step;
    const Invocation& invocation = testbed_.run(
        operation.line, {.on_line = [&](std::string_view) { count_step(testbed_.laptop); }},
        operation.names_survivor);
    *is_running = false;
    lan_.before_file_change = [](Machine&) {};
    CHECK(lan_.run_until([this] { return machines_off_ == 0; }, seconds(20)));
    return invocation;
  }

  /// True if it has reached its goal.
  bool perform(const Operation& operation) {
    const std::string text = operation.line.text();
    note(text);
    const std::optional<Snapshot> before = take_snapshot(testbed_);
    const bool had_damage = testbed_.has_damage();
    const bool is_declined = random_.chance(0.05);
    const auto kind = !is_declined && random_.chance(0.55)
                          ? static_cast<Interruption>(random_.between(1, 3))
                          : Interruption::none;
    has_struck_ = false;
    const Invocation* invocation =
        kind != Interruption::none
            ? &run_interrupted(operation, kind)
            : &testbed_.run(operation.line, {.accepts = [&](const Plan&) { return !is_declined; }},
                            operation.names_survivor);
    if (has_struck_)
      note(std::array{"", "laptop off", "Ctrl-C", "board off"}[std::to_underlying(kind)]);
    if (has_struck_ && !invocation->has_succeeded()) {
      if (!invocation->has_begun || random_.chance(0.3)) return false;
      note("again");
      lan_.run_for(random_.between({}, seconds(10)));
      if (kind == Interruption::board_power) testbed_.settle(seconds(20));
      invocation = &testbed_.run(operation.line, {}, operation.names_survivor);
    }
    const Duration limit = has_struck_ || had_damage ? recovery_time : heartbeat_lag;
    if (invocation->has_succeeded()) {
      if (const std::string untruth = wait_for_goal(operation, limit); !untruth.empty())
        testbed_.violate(std::format("`{}` has succeeded, but {}", text, untruth));
      return is_well();
    }
    // Damage may show only when the operation restarts a server.
    const bool may_stop_halfway = had_damage || lacks_machines_;
    if (!has_struck_) {
      if (before && !(invocation->has_begun && may_stop_halfway))
        check_unchanged(testbed_, *before, invocation->failure());
      return false;
    }
    if (may_stop_halfway) return false;
    if (const std::string untruth = wait_for_goal(operation, limit); !untruth.empty())
      testbed_.violate(std::format("a second `{}` does not finish the first ({}): {}", text,
                                   untruth, invocation->failure()));
    return is_well();
  }

  Testbed& testbed_;
  Lan& lan_;
  Random& random_;
  std::vector<std::string> story_;
  std::map<std::string, std::string> values_;  // that the owner wants settings to have
  std::set<std::string> maybe_removed_;  // by an interrupted command, since the roster was read
  bool has_struck_ = false;
  bool lacks_machines_ = false;  // for the members that `recover` has to bring back
  int machines_off_ = 0;         // by an interruption
};

}  // namespace

std::string run_lost_majority(Testbed& testbed, std::uint64_t seed) {
  testbed.lan.random() = Random(seed);
  return Scenario(testbed).run_lost_majority();
}

std::string run_scenario(Testbed& testbed, std::uint64_t seed) {
  testbed.lan.random() = Random(seed);
  return Scenario(testbed).run();
}

}  // namespace tripod::operations::sim
