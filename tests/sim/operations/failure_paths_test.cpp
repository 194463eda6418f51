// Single failure paths of the commands, each with the words that the owner must get.

#include <gtest/gtest.h>

#include <format>

#include "firmware/protocol/requests/requests.h"
#include "tests/sim/child_process.h"
#include "tests/sim/operations/owner.h"
#include "tests/sim/operations/snapshot.h"

namespace tripod::operations::sim {
namespace {

using health::CheckId;
using protocol::CommandLine;
using protocol::to_command_line;
using std::chrono::seconds;

/// The steps of a test. The first one that goes wrong is its violation.
class Script : public Testbed {
 public:
  using Testbed::Testbed;

  void expect(bool is_true, std::string_view what) {
    if (!is_true) violate(std::format("expected {}", what));
  }

  /// Returns all that it has printed.
  std::string succeed(const CommandLine& line) {
    std::string printed;
    const Invocation& done = run(line, {.on_line = [&](auto text) { printed += text; }});
    if (!done.has_succeeded()) violate(std::format("`{}`: {}", line.text(), done.failure()));
    return printed + done.failure();
  }

  /// `words` must be in its message or in a remedy, and nothing may change.
  void refuse(std::string_view words, const CommandLine& line) {
    const std::optional<Snapshot> before = take_snapshot(*this);
    const Invocation& done = run(line);
    std::string text = done.failure();
    if (const Result<Output>& result = done.result.value(); !result) {
      for (const Remedy& remedy : details_of(result.error()).remedies) text += "\n" + remedy.text();
    }
    expect(!done.has_succeeded() && text.contains(words),
           std::format("that `{}` fails with \"{}\", got: {}", line.text(), words, text));
    if (before) check_unchanged(*this, *before, text);
  }

  /// Cuts the power of those machines when the command restarts its `count`th server.
  void cut_power_at_restart(int count, const std::vector<Machine*>& victims,
                            const CommandLine& line) {
    const auto on_line = [&](std::string_view text) {
      if (!text.contains("with the new settings") || --count != 0) return;
      lan.simulation.at(lan.now() + Milliseconds(300), [victims] {
        for (Machine* victim : victims) victim->cut_power();
      });
    };
    expect(!run(line, {.on_line = on_line}).has_succeeded(), "an interruption");
    lan.run_for(seconds(1));
    for (Machine* victim : victims) victim->power_on();
    expect(settle(seconds(60)), "ready boards");
  }

  /// Empty if the cluster does not have that problem.
  std::string fix_of(CheckId id) {
    const health::Problems problems = laptop.diagnose().value_or(Diagnosis()).problems;
    const auto found = std::ranges::find(problems, id, &health::Problem::id);
    return found == problems.end() ? "" : found->fix();
  }

  std::ptrdiff_t count_boards_with(std::string_view setting) const {
    return std::ranges::count_if(boards, [&](const BoardMachine* board) {
      return board->settings_in_use().contains(setting) && !board->has_open_change();
    });
  }
};

/// Returns the violation.
std::string play(const Topology& topology, void (*steps)(Script&)) {
  const Result<std::string> violation = test::run_in_child([&] {
    const auto script = std::make_shared<Script>(topology);
    test::leak(script);
    steps(*script);
    script->check_writes();
    return script->violation();
  });
  return violation ? *violation : violation.error().message;
}

CommandLine set(const TextList& settings) {
  return to_command_line(protocol::SetConfig{.settings = settings});
}

void interrupted_change(Script& test) {
  const CommandLine change = set({"node.log-level=debug"});
  test.cut_power_at_restart(1, {&test.laptop}, change);
  test.expect(test.succeed(change).contains("interrupted command"), "a word of the first run");
  test.expect(test.count_boards_with("log-level = debug") == 3, "the setting on all boards");
}

TEST(FailurePaths, an_interrupted_change_can_be_run_again_at_once) {
  EXPECT_EQ(play({}, interrupted_change), "");
}

void power_cut_during_change(Script& test) {
  test.cut_power_at_restart(1, {&test.laptop, test.boards[0], test.boards[1], test.boards[2]},
                            set({"alerts.patience=4m"}));
  test.lan.run_for(seconds(90));
  test.expect(test.settle(seconds(30)), "ready boards");
  test.expect(std::ranges::none_of(test.boards, &BoardMachine::has_open_change), "no trial");
  test.expect(test.count_boards_with("patience = 4m") == 0, "the old setting on all boards");
}

TEST(FailurePaths, a_power_cut_undoes_a_change_that_was_not_confirmed) {
  EXPECT_EQ(play({}, power_cut_during_change), "");
}

void adoption_with_starting_member(Script& test) {
  BoardMachine* late = test.voters.at("board-3");
  late->cut_power();
  const auto on_line = [&](std::string_view text) {
    if (text.contains("board-3: waiting until it answers"))
      test.lan.simulation.at(test.lan.now() + seconds(1), [late] { late->power_on(); });
  };
  const Invocation& done = test.run(
      to_command_line(protocol::Adopt{.common = {.dir = home_folder}}), {.on_line = on_line});
  test.expect(done.has_succeeded() && late->is_on(), "a wait for board-3, got: " + done.failure());
}

TEST(FailurePaths, adopt_waits_for_a_member_that_is_starting) {
  EXPECT_EQ(play({}, adoption_with_starting_member), "");
}

void unfinished_rotation(Script& test) {
  const CommandLine begin = to_command_line(protocol::RotateCertificates{});
  const CommandLine finish = to_command_line(protocol::RotateCertificates{.finish = true});
  const auto fix = [&] { return test.fix_of(CheckId::rotation_unfinished); };
  test.expect(fix().empty(), "no problem before the rotation");
  test.cut_power_at_restart(2, {&test.laptop}, begin);
  test.expect(fix().starts_with("repeat the interrupted"), "the first step as the remedy");
  test.expect(test.fix_of(CheckId::settings_differ).empty(), "no second problem");
  test.refuse("the first step has not reached board-", finish);
  test.expect(test.succeed(begin).contains("Restart the pods"), "what to do between the steps");
  test.expect(fix().ends_with("tripod certs rotate --finish"), "the second step as the remedy");
  test.succeed(finish);
  test.expect(fix().empty(), "no problem after the rotation");
}

TEST(FailurePaths, an_unfinished_rotation_is_a_problem_and_its_first_step_cannot_be_skipped) {
  EXPECT_EQ(play({}, unfinished_rotation), "");
}

void restore_with_board_off(Script& test) {
  test.voters.at("board-3")->cut_power();
  test.lan.run_for(seconds(10));
  test.refuse("switch on a board that is only off: board-3", test.restore_command());
}

TEST(FailurePaths, a_restore_names_the_board_that_is_off) {
  EXPECT_EQ(play({}, restore_with_board_off), "");
}

void restore_with_newer_board(Script& test) {
  provide_blank_machines(test, {test.boards[3]});
  test.succeed(to_command_line(protocol::AddBoard{.role = protocol::BoardRole::member}));
  test.refuse("tripod board reset board-4", test.restore_command());
  for (BoardMachine* board : test.backup.voters) board->start_blank();
  test.lan.run_for(seconds(15));
  test.refuse("tripod shutdown board-4", test.restore_command());
  test.succeed(to_command_line(protocol::Shutdown{.board = "board-4"}));
  test.succeed(test.restore_command());
}

TEST(FailurePaths, a_restore_does_not_advise_to_erase_the_last_copy) {
  EXPECT_EQ(play({}, restore_with_newer_board), "");
}

void later_virtual_ip(Script& test) {
  test.succeed(to_command_line(protocol::SetAddress{{std::string(virtual_prefix)}}));
  test.lan.run_for(seconds(90));
  test.expect(test.fix_of(CheckId::balancer_without_backends).empty(), "healthy backends");
}

TEST(FailurePaths, boards_without_the_role_balancer_find_backends_for_a_later_virtual_ip) {
  EXPECT_EQ(play({.has_virtual_ip = false}, later_virtual_ip), "");
}

void folder_with_faults(Script& test) {
  const auto in_home = [](std::string_view name) {
    return std::format("{}/{}", home_folder, name);
  };
  os::Storage& files = test.laptop.files();
  CHECK(files.replace_file(in_home("board-3/tripod.ini"), "[node]\nnmae = x\n", 0600).has_value());
  test.refuse("nmae", to_command_line(protocol::Adopt{.common = {.dir = home_folder}}));
  CHECK(files.remove_file(in_home("pki/ca.key")).has_value());
  CHECK(files.rename_file(in_home("admin.conf"), "/owner/elsewhere.conf").has_value());
  provide_blank_machines(test, {test.boards[4]});
  test.refuse("ca.key", to_command_line(protocol::Adopt{.common = {.dir = home_folder}}));
  CHECK(files.rename_file("/owner/elsewhere.conf", in_home("admin.conf")).has_value());
}

TEST(FailurePaths, adopt_skips_no_invalid_settings_and_replaces_no_ca_that_lacks_its_key) {
  EXPECT_EQ(play({}, folder_with_faults), "");
}

void second_survivor(Script& test) {
  BoardMachine* late = test.voters.at("board-2");
  late->cut_power();
  test.voters.at("board-3")->destroy();
  test.lan.run_for(seconds(10));
  const Invocation& first = test.run(to_command_line(protocol::Recover{}));
  test.expect(first.failure().contains("serves again, but lacks"), "an unfinished recovery");
  late->power_on();
  test.lan.run_for(seconds(20));
  test.refuse("goes on from board-1 already",
              to_command_line(protocol::Recover{.survivor = "board-2"}));
  test.succeed(to_command_line(protocol::Shutdown{.board = "board-1"}));
  test.lan.run_for(seconds(60));  // until its server is started again
  test.voters["board-2"] = late;
  const Invocation& second =
      test.run(to_command_line(protocol::Recover{.survivor = "board-2"}), {}, true);
  test.expect(second.failure().contains("serves again") && late->is_ready(), "board-2 to go on");
}

TEST(FailurePaths, an_unfinished_recovery_does_not_ignore_another_survivor) {
  EXPECT_EQ(play({}, second_survivor), "");
}

void removed_survivor(Script& test) {
  BoardMachine* removed = test.voters.at("board-3");
  test.succeed(to_command_line(protocol::RemoveBoard{.board = "board-3"}));
  for (const char* name : {"board-1", "board-2"}) test.voters.at(name)->start_blank();
  test.lan.run_for(seconds(10));
  const Writes held = removed->stored_writes();
  test.succeed(to_command_line(protocol::Recover{}));
  test.expect(
      !held.empty() && std::ranges::includes(test.client.read(*removed).value_or(Writes()), held),
      "the writes of board-3");
  test.expect(test.refresh_roster() && test.voters.size() == 3, "three members");
}

TEST(FailurePaths, a_removed_member_with_the_last_copy_is_a_survivor) {
  EXPECT_EQ(play({}, removed_survivor), "");
}

void dry_run_without_spare_vote(Script& test) {
  test.voters.at("board-3")->cut_power();
  test.lan.run_for(seconds(10));
  protocol::SetConfig change{.settings = {"node.log-level=debug"}, .boards = TextList{"board-1"}};
  test.refuse("which is no quorum", to_command_line(change));
  change.change.dry_run = true;
  test.expect(test.succeed(to_command_line(change)).contains("which is no quorum"), "a warning");
}

TEST(FailurePaths, a_dry_run_of_a_change_only_warns_that_no_vote_is_spare) {
  EXPECT_EQ(play({}, dry_run_without_spare_vote), "");
}

void interrupted_shutdown(Script& test) {
  std::string printed;
  const auto on_line = [&](std::string_view text) {
    printed += text;
    if (text.contains("waiting until")) test.laptop.interrupt();
  };
  test.run(to_command_line(protocol::Shutdown{.all = true}), {.on_line = on_line});
  for (const auto& [name, board] : test.voters)
    test.expect(printed.contains(name + " was told to power off"), "a warning, got: " + printed);
}

TEST(FailurePaths, an_interrupted_shutdown_names_the_boards_that_go_off) {
  EXPECT_EQ(play({}, interrupted_shutdown), "");
}

void survivor_missed_replacement(Script& test) {
  BoardMachine* survivor = test.voters.at("board-1");
  BoardMachine* successor = test.boards[5];
  survivor->cut_power();
  test.voters.at("board-2")->destroy();
  test.lan.run_for(seconds(10));
  provide_blank_machines(test, {successor});
  test.succeed(to_command_line(protocol::RemoveBoard{.board = "board-1"}));
  test.succeed(
      to_command_line(protocol::ReplaceBoard{.board = "board-2", .address = successor->ip()}));
  for (const char* name : {"board-3", "board-4", "board-5"}) test.voters.at(name)->start_blank();
  survivor->power_on();
  test.lan.run_for(seconds(15));
  const Invocation& done =
      test.run(to_command_line(protocol::Recover{.survivor = "board-1"}), {}, true);
  test.expect(done.has_succeeded(), "a recovery, got: " + done.failure());
  test.expect(test.refresh_roster() && test.voters.size() == 5, "five members");
  test.expect(test.voters["board-2"] == successor, "board-2 at its new address");
}

TEST(FailurePaths, a_recovery_takes_a_board_at_an_address_that_the_survivor_has_missed) {
  EXPECT_EQ(play({.voters = 5}, survivor_missed_replacement), "");
}

}  // namespace
}  // namespace tripod::operations::sim
