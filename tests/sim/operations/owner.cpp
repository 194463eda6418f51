#include "tests/sim/operations/owner.h"

#include <format>

#include "firmware/admin/boards/inventory.h"
#include "firmware/operations/catalog.h"
#include "firmware/protocol/requests/requests.h"

namespace tripod::operations::sim {
namespace {

using health::CheckId;
using protocol::CommandLine;
using std::chrono::seconds;

constexpr int rounds_max = 16;
/// So often the owner waits for a problem that has no command to run.
constexpr int idle_rounds_max = 5;
constexpr Duration idle_pause = seconds(30);

/// They tell of the past, or ask for a schedule of backups.
constexpr CheckId accepted_problems[] = {CheckId::no_backup, CheckId::backup_old,
                                         CheckId::server_restarted, CheckId::damage_healed,
                                         CheckId::damage_repeated};
/// They change nothing, or open an editor.
constexpr std::string_view unfollowed_commands[] = {
    protocol::EditConfig::command, protocol::ShowLogs::command,   protocol::ShowDiskUsage::command,
    protocol::GetConfig::command,  protocol::ShowStatus::command, protocol::Discover::command};

class Owner {
 public:
  Owner(Testbed& testbed, const std::map<std::string, std::string>& values)
      : testbed_(testbed), values_(values) {}

  void run() {
    std::string last;
    for (int round = 0, idle = 0; round < rounds_max && idle < idle_rounds_max; ++round) {
      testbed_.settle(seconds(15));
      const Result<Diagnosis> diagnosis = testbed_.laptop.diagnose();
      facts_ = diagnosis ? diagnosis->facts : health::ClusterFacts();
      std::vector<Remedy> remedies;
      if (diagnosis) {
        health::Problems problems = diagnosis->problems;
        std::erase_if(problems, [](const health::Problem& problem) {
          return std::ranges::contains(accepted_problems, problem.id);
        });
        if (problems.empty()) return check_health();
        std::ranges::stable_partition(problems, &health::Problem::is_error);
        for (const health::Problem& problem : problems)
          std::ranges::copy(problem.remedies, std::back_inserter(remedies));
        last = std::format("{}: {}", health::check_of(problems[0].id).name, problems[0].message);
      } else {
        remedies = details_of(diagnosis.error()).remedies;
        last = diagnosis.error().message;
      }
      if (!has_data()) remedies.push_back({.command = testbed_.restore_command()});
      if (follow(remedies)) continue;
      if (!has_data() && testbed_.backup.authority != testbed_.authority())
        return testbed_.lan.trace("== no board has data, and no backup has today's keys");
      ++idle;
      testbed_.lan.run_for(idle_pause);
      failed_.clear();
    }
    testbed_.violate(std::format("the remedies do not heal the cluster: {} [{}]", last, failure_));
  }

 private:
  /// Without any, the manual has the owner restore a backup.
  bool has_data() const { return !testbed_.stored_writes().empty(); }

  /// Runs the first of them that has not failed since the last success. False if there is none.
  bool follow(const std::vector<Remedy>& remedies, int depth = 2) {
    for (const Remedy& remedy : remedies) {
      if (remedy.command && remedy.command->command == protocol::Install::command) {
        if (reinstall_foreign_machines()) return true;
      }
      const std::optional<CommandLine> line = complete(remedy);
      if (!line || !failed_.insert(line->text()).second) continue;
      prepare_machines(*line);
      const Invocation& invocation = testbed_.run(*line);
      if (invocation.has_succeeded()) {
        failed_.clear();
        failure_.clear();
        const std::vector<Remedy>& next = invocation.result.value()->remedies;
        if (line->command == protocol::RotateCertificates::command) follow(next, 0);
        return true;
      }
      failure_ += std::format("`{}`: {}. ", line->text(), invocation.failure()).substr(0, 200);
      const Result<Output>& result = invocation.result.value();
      if (depth > 0)
        follow(result ? result->remedies : details_of(result.error()).remedies, depth - 1);
      return true;
    }
    return false;
  }

  /// Fills in the placeholders. None for a remedy that changes nothing, or that asks for more than
  /// the owner has.
  std::optional<CommandLine> complete(const Remedy& remedy) {
    // The console cannot run this one, so it comes as a text.
    if (const Remedy finish = remedy::finish_rotation(); remedy.external_command == finish.text())
      return finish.command;
    if (!remedy.command || find_operation(remedy.command->command) == nullptr ||
        std::ranges::contains(unfollowed_commands, remedy.command->command))
      return std::nullopt;
    CommandLine line = *remedy.command;
    if (!remedy.needs_input) return line;
    if (line.command == protocol::Restore::command) return testbed_.restore_command();
    if (line.command == protocol::MakeBackup::command) return testbed_.backup_command();
    if (line.command == protocol::SetAddress::command)
      return protocol::to_command_line(protocol::SetAddress{{std::string(virtual_prefix)}});
    if (line.command != protocol::SetConfig::command) return std::nullopt;
    std::string& assignment = line.arguments.at(0);
    const auto known = values_.find(assignment.substr(0, assignment.find('=')));
    if (known == values_.end()) return std::nullopt;
    assignment = known->first + "=" + known->second;
    return line;
  }

  /// "Start a blank board, then ..."
  void prepare_machines(const CommandLine& line) {
    std::vector<BoardMachine*> wanted;
    const auto want = [&](const std::string& address) {
      if (!address.empty()) wanted.push_back(testbed_.machine_at(address));
    };
    if (line.command == protocol::AddBoard::command) {
      testbed_.refresh_roster();
      if (BoardMachine* free = find_free_machine(testbed_)) wanted.push_back(free);
    } else if (line.command == protocol::ReplaceBoard::command) {
      if (const health::BoardFacts* board = facts_.find(line.arguments.at(0))) want(board->address);
    } else if (line.command == protocol::Restore::command) {
      wanted = testbed_.backup.voters;
    } else if (line.command == protocol::Recover::command) {
      for (const health::BoardFacts& board : facts_.boards) {
        if (protocol::votes(board.role)) want(board.address);
        if (!board.status.recovering) continue;
        for (const Member& member : parse_members(board.status.initial_cluster))
          want(member.address);
      }
    } else {
      return;
    }
    provide_blank_machines(testbed_, wanted);
    wanted_ = std::move(wanted);
  }

  /// Those that the last command needed, and that have missed a rotation of the CAs.
  bool reinstall_foreign_machines() {
    bool has_found_one = false;
    for (BoardMachine* board : wanted_) {
      const Bytes authority = board->read(std::format("{}/pki/ca.crt", data_dir));
      if (authority.empty() || authority.contains(testbed_.authority())) continue;
      board->start_blank();
      failed_.clear();
      has_found_one = true;
    }
    return has_found_one;
  }

  void check_health() {
    testbed_.lan.trace("== no problem is left");
    if (!testbed_.refresh_roster() || !testbed_.client.write())
      return testbed_.violate("the status has no problem, but the cluster takes no write");
    // A worker may only now report an outage of the API that has just ended, or begin a reboot.
    const auto is_ready = [](const auto& each) { return each.second->is_ready(); };
    testbed_.lan.run_until(
        [&] {
          return std::ranges::all_of(testbed_.voters, is_ready) &&
                 std::ranges::all_of(testbed_.workers, is_ready);
        },
        seconds(10));
    for (const Roster* roster : {&testbed_.voters, &testbed_.workers}) {
      for (const auto& [name, board] : *roster) {
        if (!board->is_ready() || board->name() != name)
          return testbed_.violate(
              std::format("the status has no problem, but {} is not ready", name));
      }
    }
    testbed_.check_writes();
  }

  Testbed& testbed_;
  const std::map<std::string, std::string>& values_;
  health::ClusterFacts facts_;
  std::vector<BoardMachine*> wanted_;  // by the last command
  std::set<std::string> failed_;
  std::string failure_;
};

}  // namespace

void provide_blank_machines(Testbed& testbed, const std::vector<BoardMachine*>& wanted) {
  for (BoardMachine* board : testbed.boards) {
    const bool is_wanted = std::ranges::contains(wanted, board);
    if (is_wanted && !board->exists()) board->start_blank();
    if (!is_wanted && board->exists() && !board->config()) board->destroy();
  }
  testbed.lan.run_for(Milliseconds(200));
}

BoardMachine* find_free_machine(const Testbed& testbed) {
  const auto is_free = [&](const BoardMachine* board) {
    return !board->config() &&
           !std::ranges::contains(testbed.voters, board, &Roster::value_type::second) &&
           !std::ranges::contains(testbed.workers, board, &Roster::value_type::second);
  };
  const auto found = std::ranges::find_if(testbed.boards, is_free);
  return found == testbed.boards.end() ? nullptr : *found;
}

void follow_remedies(Testbed& testbed, const std::map<std::string, std::string>& values) {
  testbed.lan.trace("== the faults end");
  for (BoardMachine* board : testbed.boards) {
    if (board->exists()) board->power_on();
  }
  // No remedy may give up what a board holds now, whatever its plan says.
  Writes held;
  std::ranges::set_intersection(testbed.client.required, testbed.stored_writes(),
                                std::inserter(held, held.end()));
  Owner(testbed, values).run();
  testbed.client.required.merge(held);
  if (testbed.violation().empty()) testbed.check_writes();
}

}  // namespace tripod::operations::sim
