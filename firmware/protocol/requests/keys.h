#pragma once
// The requests about certificates, tokens and keys. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct CheckCertificates {
  static constexpr std::string_view command = "certs check";
  static constexpr std::string_view summary =
      "List expiry dates. Exit with 1 if one is within 30 days.";
  static constexpr std::string_view example = "tripod certs check";

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct RenewCertificates {
  static constexpr std::string_view command = "certs renew";
  static constexpr std::string_view summary =
      "Renew your certificate, and those of boards that are due.";
  static constexpr std::string_view example = "tripod certs renew --all";

  TextList boards = {};
  bool all = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("BOARD", &self.boards,
                   "Renew the certificates of just these boards, even if they are not due.");
    visit.flag("all", &self.all, "Renew the certificates of all boards, even if they are not due.");
    visit.flag("force", &self.overrides.force, help::force_restart, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::dir | with::timeout);
  }
};

struct RotateCertificates {
  static constexpr std::string_view command = "certs rotate";
  static constexpr std::string_view summary = "Replace the CAs, in two steps.";
  static constexpr std::string_view example = "tripod certs rotate --finish";

  bool finish = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("finish", &self.finish,
               "Take the second step, after which certificates of the old CAs stop working.",
               trait::console);
    visit.flag("force", &self.overrides.force, help::force_restart, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit,
                          with::management | with::dir | with::yes | with::timeout);
  }
};

struct ManageLocalCa {
  static constexpr std::string_view command = "certs local-ca";
  static constexpr std::string_view summary = "Print the CA that browsers import, or change it.";
  static constexpr std::string_view example = "tripod certs local-ca --console local";

  bool repair = {};
  bool replace = {};
  std::optional<std::string> console = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("repair", &self.repair,
               "Give it to the boards that lack it. If no board has it, take it from your folder, "
               "or make one.",
               trait::console);
    visit.flag("replace", &self.replace, "Make a new one, which all browsers must import.",
               trait::console);
    visit.flag("console", "local|cluster", &self.console,
               "Let the local CA or the cluster's CA sign for the console.", trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit,
                          with::management | with::dir | with::yes | with::timeout);
  }
};

struct MakeKubeconfig {
  static constexpr std::string_view command = "kubeconfig";
  static constexpr std::string_view summary = "Print a kubeconfig for another user.";
  static constexpr std::string_view example = "tripod kubeconfig reader --group viewers --ttl 720h";

  std::string user = {};
  std::string group = {};
  std::optional<Milliseconds> ttl = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("USER", &self.user, "Issue the certificate for this user name.");
    visit.flag("group", "GROUP", &self.group,
               "Put the user into this group. A certificate has at most one.");
    visit.flag("ttl", "8760h", &self.ttl,
               "Let the certificate expire after this time, which may be up to ten years.");
    CommonOptions::fields(self.common, visit, with::management | with::dir);
  }
};

struct RewriteSecrets {
  static constexpr std::string_view command = "secrets rewrite";
  static constexpr std::string_view summary = "Encrypt all stored Secrets with the current key.";
  static constexpr std::string_view example = "tripod secrets rewrite";

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

struct InitPki {
  static constexpr std::string_view command = "pki init";
  static constexpr std::string_view summary = "Create CAs and certificates.";
  static constexpr std::string_view example =
      "tripod pki init --dir pki --board board-1=192.168.1.11";

  std::string dir = {};
  TextList boards = {};
  std::optional<std::string> service_cidr = {};
  TextList names = {};
  std::optional<Milliseconds> lifetime = {};

  static void fields(auto& self, auto visit) {
    visit.flag("dir", "DIR", &self.dir,
               "Write the files to this folder, and keep those that are still good.",
               trait::required | trait::file);
    visit.flag("board", "NAME=IP,...", &self.boards, "Issue certificates for these boards.",
               trait::required);
    visit.flag("service-cidr", "10.96.0.0/16", &self.service_cidr,
               "Add the first address of this range of Services to the API servers' certificates.");
    visit.flag("names", "NAME,...", &self.names, help::names);
    visit.flag("lifetime", "8760h", &self.lifetime, "Let the certificates expire after this time.");
  }
};

struct MakeUpdateKey {
  static constexpr std::string_view command = "pki update-key";
  static constexpr std::string_view summary = "Create the key that signs updates.";
  static constexpr std::string_view example = "tripod pki update-key --dir home/pki";

  std::string dir = {};

  static void fields(auto& self, auto visit) {
    visit.flag("dir", "DIR", &self.dir,
               "Write update.key and update.pub to this folder, unless they are there.",
               trait::required | trait::file);
  }
};

struct CreateToken {
  static constexpr std::string_view command = "token create";
  static constexpr std::string_view summary = "Create a token by which boards or nodes join.";
  static constexpr std::string_view example = "tripod token create --ttl 1h";

  std::optional<Milliseconds> ttl = {};
  std::string description = {};
  std::optional<std::string> token = {};
  bool nodes = {};
  std::string board = {};
  std::optional<std::string> service_cidr = {};
  bool encrypt_secrets = {};
  bool pods = {};
  NetworkOptions network = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("ttl", "24h", &self.ttl,
               "Let the token expire after this time. With 0, it never expires.");
    visit.flag("description", "TEXT", &self.description, "Store this note with the token.");
    visit.flag("token", "TOKEN", &self.token, "Use this token instead of a random one.");
    visit.flag("nodes", &self.nodes,
               "Make the token for nodes that join by kubeadm, and not for boards.");
    visit.flag("board", "NAME=IP/PREFIX", &self.board,
               "Print a whole tripod.ini for this board. The flags from --service-cidr to "
               "--load-balancer-pool go into it.");
    visit.flag("service-cidr", "10.96.0.0/16", &self.service_cidr, help::service_cidr);
    visit.flag("encrypt-secrets", &self.encrypt_secrets, help::encrypt_secrets);
    visit.flag("pods", &self.pods, "Let the board run pods.");
    NetworkOptions::fields(self.network, visit);
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

struct ListTokens {
  static constexpr std::string_view command = "token list";
  static constexpr std::string_view summary = "List the tokens for joining.";
  static constexpr std::string_view example = "tripod token list";

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

struct DeleteToken {
  static constexpr std::string_view command = "token delete";
  static constexpr std::string_view summary = "Revoke a token for joining.";
  static constexpr std::string_view example = "tripod token delete abcdef";

  std::string id = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("ID", &self.id, "Give the token's id, or the whole token.");
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

struct MakeTokenKey {
  static constexpr std::string_view command = "token new-key";
  static constexpr std::string_view summary =
      "Sign service account tokens with a new key. Old ones stay valid.";
  static constexpr std::string_view example = "tripod token new-key";

  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

}  // namespace tripod::protocol
