#include "tests/sim/operations/testbed.h"

#include <format>

#include "firmware/protocol/requests/requests.h"

namespace tripod::operations::sim {
namespace {

using protocol::to_command_line;
using std::chrono::seconds;

constexpr int machines_max = 8;

Writes common_to(const Writes& some, const Writes& others) {
  Writes common;
  std::ranges::set_intersection(some, others, std::inserter(common, common.end()));
  return common;
}

}  // namespace

std::string Topology::text() const {
  return std::format("{} voters{}, {} workers{}{}{}", voters, has_witness ? " with a witness" : "",
                     workers, members_run_pods ? ", pods on members" : "",
                     has_virtual_ip ? "" : ", no virtual IP", api_servers > 0 ? ", external" : "");
}

std::vector<BoardMachine*> Testbed::make_boards() {
  std::vector<BoardMachine*> all;
  for (int i = 0; i < machines_max; ++i) {
    auto machine = std::make_shared<BoardMachine>(lan, std::format("10.0.0.{}", 11 + i));
    all.push_back(machine.get());
    test::leak(std::move(machine));
  }
  return all;
}

Testbed::Testbed(const Topology& topology) : is_external(topology.api_servers > 0) {
  laptop.power_on();
  CHECK(laptop.files().make_directories("/owner", 0700).has_value());
  for (std::size_t i = 0; i < topology.voters + topology.api_servers + topology.workers; ++i)
    boards[i]->start_blank();
  // The manual's timing for slow cards, which has a fifth of the heartbeats.
  protocol::Adopt adopt{.settings = {"etcd.heartbeat-interval=500", "etcd.election-timeout=2500"},
                        .no_pods = !topology.members_run_pods,
                        .workers = topology.workers,
                        .common = {.dir = home_folder}};
  if (is_external) adopt.topology = {.topology = "external", .etcd_boards = topology.voters};
  if (topology.has_witness) adopt.witness = boards[topology.voters - 1]->ip();
  if (topology.has_virtual_ip) adopt.network.virtual_ip = virtual_ip;
  const Invocation& adoption = laptop.run(to_command_line(adopt));
  CHECK(adoption.has_succeeded(), adoption.failure());
  CHECK(refresh_roster() && client.write());
  const Invocation& saved = run(backup_command());
  CHECK(saved.has_succeeded(), saved.failure());
  client.start();
  lan.run_for(seconds(15));
}

protocol::CommandLine Testbed::backup_command() {
  return to_command_line(protocol::MakeBackup{std::format("/owner/{}.backup", ++backups_)});
}

protocol::CommandLine Testbed::restore_command() const {
  return to_command_line(protocol::Restore{.source = backup.path, .common = {.dir = home_folder}});
}

const Invocation& Testbed::run(const protocol::CommandLine& line, Reader reader,
                               bool names_survivor) {
  const bool is_backup = line.command == protocol::MakeBackup::command;
  // Without a quorum, the command warns that the backup may lack writes.
  const Writes before = is_backup && ask_leader_for_roster() ? client.required : Writes();
  reader.accepts = [&, accepts = reader.accepts](const Plan& plan) {
    const bool is_accepted = accepts(plan);
    if (is_accepted) give_up_writes(line, plan, names_survivor);
    return is_accepted;
  };
  const Invocation& invocation = laptop.run(with_planted_fault(line), std::move(reader));
  if (!invocation.has_succeeded()) return invocation;
  if (is_backup) {
    backup = {line.arguments.at(0), before, client.last_write(), {}, authority()};
    refresh_roster();
    for (const auto& [name, board] : voters) backup.voters.push_back(board);
    for (const auto& [name, board] : workers) {
      if (servers_.contains(name)) backup.voters.push_back(board);
    }
  } else if (line.command == protocol::Restore::command) {
    client.required = backup.kept;
    client.awaits_restore = false;
  }
  return invocation;
}

protocol::CommandLine Testbed::with_planted_fault(protocol::CommandLine line) {
  if (!keeps_running_member || line.command != protocol::Recover::command) return line;
  std::vector<std::string> running;
  for (const BoardMachine* board : boards) {
    if (board->is_on() && board->has_etcd() && client.member_report(*board))
      running.push_back(board->name());
  }
  if (running.size() == 1 && line.arguments.empty()) line.arguments = running;
  return line;
}

void Testbed::give_up_writes(const protocol::CommandLine& line, const Plan& plan,
                             bool names_survivor) {
  if (!plan.loses(LossKind::writes) && !plan.loses(LossKind::cluster_state)) return;
  Writes kept = stored_writes();
  if (line.command == protocol::Restore::command) {
    kept = backup.kept;
    client.awaits_restore = true;
  } else if (names_survivor) {
    kept = voters.at(line.arguments.at(0))->stored_writes();
  }
  kept = common_to(client.required, kept);
  lan.trace(std::format("== the plan may give up {} writes", client.required.size() - kept.size()));
  client.required = std::move(kept);
}

void Testbed::violate(const std::string& text) {
  lan.trace("VIOLATION: " + text);
  if (violation_.empty()) violation_ = text;
}

void Testbed::check_writes() {
  for (BoardMachine* board : boards) {
    if (!board->is_ready() || !board->has_api()) continue;
    const Writes required = client.required;
    const Result<Writes> served = client.read(*board);
    if (!served) continue;
    Writes lost;
    std::ranges::set_difference(required, *served, std::inserter(lost, lost.end()));
    if (lost.empty()) continue;
    return violate(std::format("lost writes: {} lacks {} of {}, the first is {}", board->name(),
                               lost.size(), required.size(), name_of_write(*lost.begin())));
  }
}

bool Testbed::refresh_roster() {
  constexpr int election_seconds = 8;
  for (int second = 0; second < election_seconds; ++second) {
    if (ask_leader_for_roster()) return true;
    lan.run_for(seconds(1));
  }
  return false;
}

bool Testbed::ask_leader_for_roster() {
  for (const BoardMachine* board : boards) {
    if (!board->is_on() || !board->has_etcd()) continue;
    const auto report = client.member_report(*board);
    if (!report || !report->leads || !report->records) continue;
    voters.clear();
    workers.clear();
    servers_.clear();
    for (const protocol::PeerReport& peer : report->members) {
      if (!peer.learner)
        voters[peer.name] = machine_at(node::parse_endpoint(peer.peer_url).value().host);
    }
    for (const protocol::BoardRecord& record : *report->records) {
      if (!protocol::votes(record.role)) workers[record.name] = machine_at(record.address);
      if (record.role == protocol::BoardRole::apiserver) servers_.insert(record.name);
    }
    return true;
  }
  return false;
}

bool Testbed::settle(Duration limit) {
  const auto is_settled = [](const auto& each) {
    return !each.second->is_on() || each.second->is_ready();
  };
  return lan.run_until(
      [&] {
        return std::ranges::all_of(voters, is_settled) && std::ranges::all_of(workers, is_settled);
      },
      limit);
}

BoardMachine* Testbed::machine_at(std::string_view ip) const {
  const auto found = std::ranges::find(boards, ip, &BoardMachine::ip);
  CHECK(found != boards.end(), ip);
  return *found;
}

Writes Testbed::stored_writes() const {
  Writes all;
  for (BoardMachine* board : boards) {
    if (board->is_on()) all.merge(board->stored_writes());
  }
  return all;
}

}  // namespace tripod::operations::sim
