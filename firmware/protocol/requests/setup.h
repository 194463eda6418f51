#pragma once
// The requests that make a cluster. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct Discover {
  static constexpr std::string_view command = "discover";
  static constexpr std::string_view summary = "List the boards on the local network.";
  static constexpr std::string_view example = "tripod discover";

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct Adopt {
  static constexpr std::string_view command = "adopt";
  static constexpr std::string_view summary = "Make the blank boards a new cluster.";
  static constexpr std::string_view example =
      "tripod adopt --dir home --address 192.168.1.11/24 --virtual-ip 192.168.1.10";

  TextList settings = {};
  std::optional<TextList> with = {};
  std::optional<std::string> address = {};
  TextList names = {};
  std::string service_cidr = {};
  bool encrypt_secrets = {};
  bool no_pods = {};
  std::optional<std::string> witness = {};
  std::optional<std::int64_t> workers = {};
  TopologyOptions topology = {};
  NetworkOptions network = {};
  bool dry_run = {};
  CommonOptions common = {};
  /// The file with the password that the set-up page was given. It is no flag.
  std::string console_credentials_file = {};

  static void fields(auto& self, auto visit) {
    visit.argument("SECTION.KEY=VALUE", &self.settings, help::settings,
                   trait::console | trait::assignment);
    visit.flag("dir", "DIR", &self.common.dir,
               "Write the cluster's keys and its kubeconfig to this folder.",
               trait::required | trait::file);
    visit.flag("with", "BOARD,...", &self.with, help::blank_boards, trait::console);
    visit.flag("address", "IP/PREFIX", &self.address,
               "Give the first board this address, and the others those after it. By default, the "
               "boards keep their addresses.",
               trait::console);
    visit.flag("names", "NAME,...", &self.names, help::names, trait::console);
    visit.flag("service-cidr", "10.96.0.0/16", &self.service_cidr, help::service_cidr);
    visit.flag("encrypt-secrets", &self.encrypt_secrets, help::encrypt_secrets, trait::console);
    visit.flag("no-pods", &self.no_pods, "Run only the control plane on the boards, and no pods.",
               trait::console);
    visit.flag("witness", "BOARD", &self.witness,
               "Make the board with this address or fingerprint a witness, which only votes.",
               trait::console);
    visit.flag("workers", "N", &self.workers,
               "Make the last N boards workers, which only run pods.", trait::console);
    TopologyOptions::fields(self.topology, visit);
    NetworkOptions::fields(self.network, visit, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit,
                          with::yes | with::timeout | with::output | with::boards);
  }
};

struct InitCluster {
  static constexpr std::string_view command = "init";
  static constexpr std::string_view summary = "Write the keys and settings for a new cluster.";
  static constexpr std::string_view example =
      "tripod init --dir home --address 192.168.1.11/24 --boards 3 --pods";

  std::string dir = {};
  TextList addresses = {};
  std::optional<std::int64_t> boards = {};
  TextList names = {};
  std::optional<std::string> service_cidr = {};
  std::optional<std::string> token = {};
  std::optional<std::int64_t> signers = {};
  bool encrypt_secrets = {};
  bool pods = {};
  bool witness = {};
  TopologyOptions topology = {};
  NetworkOptions network = {};

  static void fields(auto& self, auto visit) {
    visit.flag("dir", "DIR", &self.dir,
               "Write the keys, the kubeconfig and a folder for each board to this folder.",
               trait::required | trait::file);
    visit.flag("address", "IP/PREFIX,...", &self.addresses,
               "Give the boards these addresses. With --boards, the first one is enough.",
               trait::required);
    visit.flag(
        "boards", "N", &self.boards,
        "Plan this many boards, of which at most 7 vote. The default is one for each address.");
    visit.flag("names", "NAME,...", &self.names, help::names);
    visit.flag("service-cidr", "10.96.0.0/16", &self.service_cidr, help::service_cidr);
    visit.flag("token", "tripod", &self.token, "Use this text as etcd's initial-cluster-token.");
    visit.flag("signers", "N", &self.signers,
               "Give the CA keys only to the first N boards. By default, all get them.");
    visit.flag("encrypt-secrets", &self.encrypt_secrets, help::encrypt_secrets);
    visit.flag("pods", &self.pods, "Let the boards run pods.");
    visit.flag("witness", &self.witness, "Make the last board a witness, which only votes.");
    TopologyOptions::fields(self.topology, visit);
    NetworkOptions::fields(self.network, visit);
  }
};

struct Install {
  static constexpr std::string_view command = "install";
  static constexpr std::string_view summary = "Make this machine a board.";
  static constexpr std::string_view example = "tripod install home/board-1";

  std::optional<std::string> folder = {};
  bool unclaimed = {};
  std::optional<std::string> root = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FOLDER", &self.folder,
                   "Install this board's folder, which `tripod init` has made.", trait::file);
    visit.flag("unclaimed", &self.unclaimed,
               "Install no folder, and let `tripod adopt` claim the machine.");
    visit.flag("root", "DIR", &self.root,
               "Install into the system that is mounted here, instead of the running one.",
               trait::file);
  }
};

}  // namespace tripod::protocol
