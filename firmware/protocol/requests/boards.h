#pragma once
// The requests that restart, add and remove boards. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct Reboot {
  static constexpr std::string_view command = "reboot";
  static constexpr std::string_view summary = "Drain and reboot boards, one at a time.";
  static constexpr std::string_view example = "tripod reboot --all";

  TextList boards = {};
  bool all = {};
  Drain drain = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.boards, "Reboot the boards with these names or addresses.",
                   trait::console);
    visit.flag("all", &self.all, "Reboot all boards that answer.", trait::console);
    visit.flag("no-drain", &self.drain, help::no_drain, trait::console);
    visit.flag("force", &self.overrides.force, help::force_stop, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct Shutdown {
  static constexpr std::string_view command = "shutdown";
  static constexpr std::string_view summary = "Drain a board and power it off.";
  static constexpr std::string_view example = "tripod shutdown board-3";

  std::optional<std::string> board = {};
  bool all = {};
  Drain drain = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    visit.flag("all", &self.all, "Power off all boards at once, without a drain.", trait::console);
    visit.flag("no-drain", &self.drain, help::no_drain, trait::console);
    visit.flag("force", &self.overrides.force, help::force_stop, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct AddBoard {
  static constexpr std::string_view command = "board add";
  static constexpr std::string_view summary = "Add a blank board to the cluster.";
  static constexpr std::string_view example = "tripod board add --role member";

  TextList settings = {};
  std::optional<BoardRole> role = {};
  std::optional<std::string> name = {};
  std::optional<TextList> with = {};
  std::optional<std::string> address = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SECTION.KEY=VALUE", &self.settings, help::settings, trait::assignment);
    visit.flag("role", "member|witness|worker|etcd|apiserver", &self.role,
               "Give the board this role. The default is member, or worker once three boards vote. "
               "With an external etcd, the roles are etcd, apiserver and worker.",
               trait::console);
    visit.flag("name", "NAME", &self.name,
               "Give the board this name. The default is the first free board-N.", trait::console);
    visit.flag("with", "BOARD", &self.with, help::blank_board, trait::console);
    visit.flag("address", "IP", &self.address,
               "Give the board this address. By default, it keeps its address.", trait::console);
    visit.flag("force", &self.overrides.force, help::force_stop, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit,
                          with::management | with::dir | with::yes | with::timeout);
  }
};

struct RemoveBoard {
  static constexpr std::string_view command = "board remove";
  static constexpr std::string_view summary =
      "Remove a board's etcd member and Node, without a drain.";
  static constexpr std::string_view example = "tripod board remove board-4";

  std::string board = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAME", &self.board, "Remove the board with this name. It need not be running.",
                   trait::console);
    visit.flag("force", &self.overrides.force,
               "Go on even if the board has the only current copy of a volume, or only a witness "
               "would be left.",
               trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct ResetBoard {
  static constexpr std::string_view command = "board reset";
  static constexpr std::string_view summary =
      "Drain a board, remove it from the cluster and erase it.";
  static constexpr std::string_view example = "tripod board reset board-4";

  std::string board = {};
  Drain drain = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    visit.flag("no-drain", &self.drain, help::no_drain, trait::console);
    visit.flag("force", &self.overrides.force,
               "Erase the board even if that costs the quorum or the last copy of any data, or if "
               "the cluster cannot remove it.",
               trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct ReplaceBoard {
  static constexpr std::string_view command = "board replace";
  static constexpr std::string_view summary = "Let a blank board take the place of a lost one.";
  static constexpr std::string_view example = "tripod board replace board-2";

  std::string board = {};
  TextList settings = {};
  std::optional<BoardRole> role = {};
  std::optional<TextList> with = {};
  std::optional<std::string> address = {};
  Drain drain = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAME", &self.board,
                   "Replace the board with this name. If it still runs, it joins the cluster anew.",
                   trait::console);
    visit.argument("SECTION.KEY=VALUE", &self.settings, help::settings, trait::assignment);
    visit.flag("role", "member|witness|worker|etcd|apiserver", &self.role,
               "Give the board this role. The default is the old board's.", trait::console);
    visit.flag("with", "BOARD", &self.with, help::blank_board, trait::console);
    visit.flag("address", "IP", &self.address,
               "Give the board this address. The default is the old board's.", trait::console);
    visit.flag("no-drain", &self.drain, help::no_drain, trait::console);
    visit.flag("force", &self.overrides.force, help::force_stop, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit,
                          with::management | with::dir | with::yes | with::timeout);
  }
};

struct UncordonBoard {
  static constexpr std::string_view command = "board uncordon";
  static constexpr std::string_view summary = "Let a cordoned board take pods again.";
  static constexpr std::string_view example = "tripod board uncordon board-2";

  std::string board = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    CommonOptions::fields(self.common, visit, with::management | with::timeout);
  }
};

struct ResetThisBoard {
  static constexpr std::string_view command = "reset";
  static constexpr std::string_view summary =
      "Remove this stopped board and its data, but keep its volumes.";
  static constexpr std::string_view example = "tripod reset --config /etc/tripod/tripod.ini";

  std::optional<std::string> config = {};
  bool yes = {};
  Overrides overrides = {};
  bool keep_pki = {};

  static void fields(auto& self, auto visit) {
    visit.flag("config", "FILE", &self.config, help::config, trait::file);
    visit.flag("yes", &self.yes, "Do not ask for confirmation.", trait::short_form);
    visit.flag("force", &self.overrides.force,
               "Delete the data even if the board cannot leave its cluster.");
    visit.flag("keep-pki", &self.keep_pki, "Keep the board's keys and certificates.");
  }
};

struct Recover {
  static constexpr std::string_view command = "recover";
  static constexpr std::string_view summary = "Rebuild a lost majority from one board.";
  static constexpr std::string_view example = "tripod recover board-1";

  std::optional<std::string> survivor = {};
  std::optional<TextList> with = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SURVIVOR", &self.survivor,
                   "Keep the data of this board. The default is the one with the newest.",
                   trait::console);
    visit.flag("with", "BOARD,...", &self.with, help::blank_boards, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit,
                          with::management | with::dir | with::yes | with::timeout);
  }
};

struct MoveCluster {
  static constexpr std::string_view command = "move";
  static constexpr std::string_view summary = "Give all boards new addresses.";
  static constexpr std::string_view example =
      "tripod move --address 10.0.0.11/24 --virtual-ip 10.0.0.10 --gateway 10.0.0.1";

  std::optional<std::string> address = {};
  NetworkOptions network = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("address", "IP/PREFIX", &self.address,
               "Give the first board this address, and the others those after it.",
               trait::console | trait::required);
    NetworkOptions::fields(self.network, visit, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit,
                          with::management | with::dir | with::yes | with::timeout);
  }
};

}  // namespace tripod::protocol
