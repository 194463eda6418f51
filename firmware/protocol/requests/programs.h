#pragma once
// The requests that start a board's processes, and that describe the program itself. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct RunBoard {
  static constexpr std::string_view command = "run";
  static constexpr std::string_view summary = "Run this board's server.";
  static constexpr std::string_view example = "tripod run --config tripod.ini";

  TextList overrides = {};
  std::optional<std::string> config = {};

  static void fields(auto& self, auto visit) {
    visit.argument("--section.key=value", &self.overrides,
                   "Use these values in place of those in the file. They come after --config.");
    visit.flag("config", "FILE", &self.config, help::config, trait::file);
  }
};

struct Supervise {
  static constexpr std::string_view command = "supervise";
  static constexpr std::string_view summary = "Run this board's server and its management API.";
  static constexpr std::string_view example = "tripod supervise --config tripod.ini";

  std::optional<std::string> config = {};
  std::optional<std::string> listen = {};
  bool shared_machine = {};

  static void fields(auto& self, auto visit) {
    visit.flag("config", "FILE", &self.config, help::config, trait::file);
    visit.flag("listen", "IP", &self.listen, "Serve the management API only at this address.");
    visit.flag("shared-machine", &self.shared_machine,
               "Refuse to reboot or power off this machine.");
  }
};

/// The flags of these four are upstream's (node/components/flags.h).
struct ComponentArguments {
  TextList flags = {};

  static void fields(auto& self, auto visit) {
    visit.argument(
        "--flag=value", &self.flags,
        "Give upstream's flags. tripod honours each one, warns that it has no effect, or "
        "refuses it.");
  }
};

struct RunEtcd : ComponentArguments {
  static constexpr std::string_view command = "etcd";
  static constexpr std::string_view summary = "Run one etcd member, with etcd's flags.";
  static constexpr std::string_view example =
      "tripod etcd --name a --initial-cluster a=http://pi-1:2380,b=http://pi-2:2380";
};

struct RunApiServer : ComponentArguments {
  static constexpr std::string_view command = "kube-apiserver";
  static constexpr std::string_view summary = "Run one API server, with upstream's flags.";
  static constexpr std::string_view example =
      "tripod kube-apiserver --etcd-servers=http://127.0.0.1:2379 --client-ca-file=ca.crt "
      "--tls-cert-file=api.crt --tls-private-key-file=api.key";
};

struct RunControllerManager : ComponentArguments {
  static constexpr std::string_view command = "kube-controller-manager";
  static constexpr std::string_view summary = "Run one controller manager, with upstream's flags.";
  static constexpr std::string_view example =
      "tripod kube-controller-manager --kubeconfig=controller-manager.conf --leader-elect=true";
};

struct RunScheduler : ComponentArguments {
  static constexpr std::string_view command = "kube-scheduler";
  static constexpr std::string_view summary = "Run one scheduler, with upstream's flags.";
  static constexpr std::string_view example =
      "tripod kube-scheduler --kubeconfig=scheduler.conf --leader-elect=true";
};

struct PrintCompletion {
  static constexpr std::string_view command = "completion";
  static constexpr std::string_view summary = "Print the script for a shell's completion.";
  static constexpr std::string_view example = "tripod completion bash";

  std::string shell = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SHELL", &self.shell, "Choose bash, zsh or fish.");
  }
};

struct PrintVersion {
  static constexpr std::string_view command = "version";
  static constexpr std::string_view summary = "Print the version and the commit.";
  static constexpr std::string_view example = "tripod version";

  static void fields(auto&, auto) {}
};

struct PrintHelp {
  static constexpr std::string_view command = "help";
  static constexpr std::string_view summary = "List the commands, or explain one.";
  static constexpr std::string_view example = "tripod help board replace";

  TextList words = {};

  static void fields(auto& self, auto visit) {
    visit.argument("COMMAND", &self.words, "Explain this command with its arguments and flags.");
  }
};

struct PrintCatalog {
  static constexpr std::string_view command = "__commands";
  static constexpr std::string_view summary = {};
  static constexpr std::string_view example = {};

  static void fields(auto&, auto) {}
};

struct RunBackupJob {
  static constexpr std::string_view command = "backup-job";
  static constexpr std::string_view summary = {};
  static constexpr std::string_view example = {};

  std::string settings_file = {};
  bool on_demand = {};
  bool claim = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SETTINGS", &self.settings_file, "Read the board's settings from this file.",
                   trait::file);
    visit.flag("force", &self.on_demand,
               "Make the backup even if it is not due, or is another board's turn.");
    visit.flag("claim", &self.claim,
               "Save or restore one claim, as the request on standard input says.");
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct RunProbeJob {
  static constexpr std::string_view command = "probe-job";
  static constexpr std::string_view summary = {};
  static constexpr std::string_view example = {};

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct RunConsoleServer {
  static constexpr std::string_view command = "console-server";
  static constexpr std::string_view summary = {};
  static constexpr std::string_view example = {};

  std::string settings_file = {};
  std::string data_dir = {};
  std::string run = {};
  bool plain = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SETTINGS", &self.settings_file, "Read the board's settings from this file.",
                   trait::file);
    visit.argument("DATA-DIR", &self.data_dir, "Use this data directory.", trait::file);
    visit.argument("RUN", &self.run, "Give the id of the supervisor's present run.");
    visit.flag("plain", &self.plain, "Serve only the welcome page, without TLS.");
  }
};

struct RunConsoleJob {
  static constexpr std::string_view command = "console-job";
  static constexpr std::string_view summary = {};
  static constexpr std::string_view example = {};

  std::string settings_file = {};
  std::string data_dir = {};
  std::string run = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SETTINGS", &self.settings_file, "Read the board's settings from this file.",
                   trait::file);
    visit.argument("DATA-DIR", &self.data_dir, "Use this data directory.", trait::file);
    visit.argument("RUN", &self.run, "Give the id of the supervisor's present run.");
  }
};

}  // namespace tripod::protocol
