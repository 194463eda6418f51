#pragma once
// One cluster with its owner's laptop and a client, and what can be seen of it without the
// product's commands.

#include "tests/sim/operations/client.h"
#include "tests/sim/operations/laptop.h"

namespace tripod::operations::sim {

struct Topology {
  std::size_t voters = 3;
  bool has_witness = false;
  std::size_t workers = 0;
  bool members_run_pods = false;
  bool has_virtual_ip = true;
  std::size_t api_servers = 0;  // of the external topology, whose voters run only etcd

  std::string text() const;
};

struct BackupFile {
  std::string path;
  Writes kept;                        // that it must have
  int last = 0;                       // of the writes that had begun when it ended
  std::vector<BoardMachine*> voters;  // with the boards of external API servers
  Bytes authority;
};

/// Names of boards, with the machines at their addresses.
using Roster = std::map<std::string, BoardMachine*>;

/// Never destroyed (machine.h).
class Testbed {
 public:
  /// Adopts the boards, writes, and makes a backup.
  explicit Testbed(const Topology& topology);

  /// Runs a command. A plan that the reader accepts takes its losses out of the required writes.
  /// `names_survivor`: the owner has chosen the board that `recover` keeps, and was not advised to.
  const Invocation& run(const protocol::CommandLine& line, Reader reader = {},
                        bool names_survivor = false);
  protocol::CommandLine backup_command();
  protocol::CommandLine restore_command() const;

  /// Records the first one.
  void violate(const std::string& text);
  const std::string& violation() const { return violation_; }
  /// Each board that is ready must serve all required writes.
  void check_writes();

  /// Reads the members and workers from etcd's leader. False if none is elected soon.
  bool refresh_roster();
  /// Waits until each board of the roster that is on is ready.
  bool settle(Duration limit);
  BoardMachine* machine_at(std::string_view ip) const;
  /// What the boards that are on hold between them.
  Writes stored_writes() const;
  bool has_damage() const { return std::ranges::any_of(boards, &BoardMachine::was_damaged); }
  Bytes authority() const { return laptop.read(std::string(home_folder) + "/pki/ca.crt"); }

  Lan lan;
  Laptop laptop{lan, "10.0.0.2"};
  Machine client_machine{lan, "10.0.0.3"};
  std::vector<BoardMachine*> boards = make_boards();
  Client client{client_machine, laptop, boards};
  Roster voters;
  Roster workers;  // all that do not vote
  bool is_external = false;
  BackupFile backup;  // the last one
  /// A planted fault: `recover` keeps the only member that runs, as release 0.4.0 did.
  bool keeps_running_member = false;

 private:
  std::vector<BoardMachine*> make_boards();
  protocol::CommandLine with_planted_fault(protocol::CommandLine line);
  bool ask_leader_for_roster();
  void give_up_writes(const protocol::CommandLine& line, const Plan& plan, bool names_survivor);

  std::set<std::string> servers_;  // those of `workers` that serve the API
  int backups_ = 0;
  std::string violation_;
};

}  // namespace tripod::operations::sim
