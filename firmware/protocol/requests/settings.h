#pragma once
// The requests that read and change settings. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct GetConfig {
  static constexpr std::string_view command = "config get";
  static constexpr std::string_view summary = "Print the boards' settings.";
  static constexpr std::string_view example = "tripod config get node.log-level --board board-1";

  std::optional<std::string> setting = {};
  std::optional<TextList> boards = {};
  bool content = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SECTION.KEY", &self.setting,
                   "Print only this setting instead of the whole tripod.ini.",
                   trait::console | trait::setting_name);
    visit.flag("board", "BOARD,...", &self.boards, "Ask only these boards.", trait::console);
    visit.flag("content", &self.content, "Print the file that the setting names.");
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct SetConfig {
  static constexpr std::string_view command = "config set";
  static constexpr std::string_view summary = "Change settings, on one board after another.";
  static constexpr std::string_view example =
      "tripod config set node.log-level=debug --board board-1";

  TextList settings = {};
  std::optional<TextList> boards = {};
  bool test = {};
  ChangeOptions change = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SECTION.KEY=VALUE", &self.settings,
                   "Set these keys. KEY=@FILE uploads a file, and KEY- removes the key.",
                   trait::console | trait::required | trait::assignment | trait::allows_removal);
    visit.flag("board", "BOARD,...", &self.boards, "Change only these boards.", trait::console);
    visit.flag("test", &self.test,
               "Let a board try the new backup target, or send a test alert, and change nothing if "
               "that fails.",
               trait::console);
    ChangeOptions::fields(self.change, visit, trait::console);
    CommonOptions::fields(self.common, visit, with::management | with::timeout);
  }
};

struct EditConfig {
  static constexpr std::string_view command = "config edit";
  static constexpr std::string_view summary = "Edit a board's tripod.ini in $EDITOR.";
  static constexpr std::string_view example = "tripod config edit board-2";

  std::string board = {};
  ChangeOptions change = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board);
    ChangeOptions::fields(self.change, visit);
    CommonOptions::fields(self.common, visit, with::management | with::timeout);
  }
};

struct ApplyConfig {
  static constexpr std::string_view command = "config apply";
  static constexpr std::string_view summary =
      "Replace a board's tripod.ini, and files in its pki folder.";
  static constexpr std::string_view example = "tripod config apply board-2 tripod.ini";

  std::string board = {};
  std::string path = {};
  ChangeOptions change = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.board, help::board, trait::console);
    visit.argument("FILE|FOLDER", &self.path,
                   "Send this tripod.ini, or this folder with a tripod.ini and pki/.",
                   trait::console | trait::file);
    ChangeOptions::fields(self.change, visit, trait::console);
    CommonOptions::fields(self.common, visit, with::management | with::timeout);
  }
};

struct CheckConfig {
  static constexpr std::string_view command = "check-config";
  static constexpr std::string_view summary = "Validate a tripod.ini on this machine.";
  static constexpr std::string_view example = "tripod check-config tripod.ini --no-files";

  std::string file = {};
  TextList overrides = {};
  bool no_files = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FILE", &self.file, "Validate this file.", trait::file);
    visit.argument("--section.key=value", &self.overrides,
                   "Use these values in place of those in the file.");
    visit.flag("no-files", &self.no_files, "Do not check the files that the settings name.");
  }
};

struct ShowAddress {
  static constexpr std::string_view command = "address show";
  static constexpr std::string_view summary = "Show the virtual IP and the board that holds it.";
  static constexpr std::string_view example = "tripod address show";

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

struct SetAddress {
  static constexpr std::string_view command = "address set";
  static constexpr std::string_view summary = "Change the virtual IP, and update the kubeconfig.";
  static constexpr std::string_view example = "tripod address set 192.168.1.10";

  TextList addresses = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("IP", &self.addresses,
                   "Serve the API at these addresses. The members do not restart.",
                   trait::console | trait::required);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

struct RemoveAddress {
  static constexpr std::string_view command = "address remove";
  static constexpr std::string_view summary = "Remove the virtual IP, and update the kubeconfig.";
  static constexpr std::string_view example = "tripod address remove";

  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

}  // namespace tripod::protocol
