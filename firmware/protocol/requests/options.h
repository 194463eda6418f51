#pragma once
// Groups of fields that several requests have. Pure.

#include "firmware/protocol/requests/field.h"

namespace tripod::protocol {

/// Which of the common options a command has as flags. All have --context.
namespace with {

inline constexpr unsigned kubeconfig = 1U << 0;
inline constexpr unsigned output = 1U << 1;
inline constexpr unsigned boards = 1U << 2;
inline constexpr unsigned dir = 1U << 3;
inline constexpr unsigned yes = 1U << 4;
inline constexpr unsigned timeout = 1U << 5;
inline constexpr unsigned management = kubeconfig | output | boards;

}  // namespace with

/// How any operation reaches its cluster, asks, waits and prints. It reads them in its context.
struct CommonOptions {
  std::optional<std::string> kubeconfig = {};
  std::optional<std::string> context = {};
  std::optional<TextList> boards = {};
  std::optional<std::string> dir = {};
  bool yes = {};
  std::optional<Milliseconds> timeout = {};
  OutputFormat output = {};

  static void fields(CommonOptions& self, FieldVisitor visit, unsigned offered);
};

/// The safety checks that --force overrides.
struct Overrides {
  bool force = {};

  bool may_lose_quorum() const { return force; }
  /// The last board that serves the API, or that has the cluster's data, may go.
  bool may_lose_last_member() const { return force; }
  /// A board may stop although it has the only current copy of a volume.
  bool may_stop_sole_copy() const { return force; }
  /// A board may be erased although its cluster has not removed it.
  bool may_skip_removal() const { return force; }
  bool may_apply_unsafe_settings() const { return force; }
  bool may_skip_absent_boards() const { return force; }
  /// The console's key for updates, its unsaved file and its running job may be lost.
  bool may_discard_console_data() const { return force; }
};

/// How changed settings reach the boards.
struct ChangeOptions {
  bool dry_run = {};
  bool no_rollback = {};
  Overrides overrides = {};

  static void fields(ChangeOptions& self, FieldVisitor visit, unsigned traits = 0);
};

struct NetworkOptions {
  std::optional<std::string> virtual_ip = {};
  std::optional<std::string> gateway = {};
  std::optional<TextList> nameservers = {};
  std::optional<TextList> ntp_servers = {};
  std::optional<TextList> load_balancer_pool = {};

  static void fields(NetworkOptions& self, FieldVisitor visit, unsigned traits = 0);
};

/// Where the API servers of a new cluster keep its objects.
struct TopologyOptions {
  std::optional<std::string> topology = {};
  std::optional<std::int64_t> etcd_boards = {};
  TextList etcd_servers = {};
  std::optional<std::string> etcd_cafile = {};
  std::optional<std::string> etcd_certfile = {};
  std::optional<std::string> etcd_keyfile = {};

  bool is_external() const { return topology == "external" || !etcd_servers.empty(); }
  static void fields(TopologyOptions& self, FieldVisitor visit);
};

/// What opens a backup target and its backups.
struct TargetOptions {
  std::optional<std::string> passphrase_file = {};
  std::optional<std::string> s3_endpoint = {};
  std::optional<std::string> s3_credentials_file = {};
  std::optional<std::string> s3_region = {};
  std::optional<std::string> s3_ca_file = {};
  std::optional<std::string> rest_credentials_file = {};
  std::optional<std::string> rest_ca_file = {};
  std::optional<std::string> smb_credentials_file = {};

  static void fields(TargetOptions& self, FieldVisitor visit, unsigned traits = 0);
};

/// The TLS files of a client of etcd, as etcdctl names them.
struct EtcdClientOptions {
  std::optional<std::string> cacert = {};
  std::optional<std::string> cert = {};
  std::optional<std::string> key = {};

  static void fields(EtcdClientOptions& self, FieldVisitor visit);
};

/// With commas between the items; empty if the list was not given.
std::string comma_separated(const std::optional<TextList>& list);

/// The sentences of fields that several requests have.
namespace help {

inline constexpr const char* board = "Name the board, or give its address.";
inline constexpr const char* claim = "Name the volume by its PersistentVolumeClaim.";
inline constexpr const char* dry_run =
    "Only show the plan, with what would be lost and what would stop.";
inline constexpr const char* no_drain = "Do not move the board's pods to other nodes first.";
inline constexpr const char* force_stop =
    "Go on even if the cluster loses its quorum, or a volume its only current copy.";
inline constexpr const char* force_restart =
    "Restart a board's server even if the cluster has no quorum meanwhile.";
inline constexpr const char* settings =
    "Give each new board these settings. KEY=@FILE uploads a file.";
inline constexpr const char* blank_board =
    "Take the blank board with this address or fingerprint, if there are several.";
inline constexpr const char* blank_boards =
    "Take only the blank boards with these addresses or fingerprints.";
inline constexpr const char* names =
    "Add these DNS names or addresses to the servers' certificates.";
inline constexpr const char* service_cidr = "Take the cluster IPs of Services from this range.";
inline constexpr const char* encrypt_secrets = "Encrypt Secrets before they are stored in etcd.";
inline constexpr const char* encrypt_backup =
    "Encrypt the backup with the passphrase in this file.";
inline constexpr const char* chosen_backup =
    "Take this backup of the target instead of the newest. `tripod backup list` shows the names.";
inline constexpr const char* image_dir =
    "Use the image store in this folder instead of the board's own.";
inline constexpr const char* config =
    "Read the board's settings from this file. The default is /etc/tripod/tripod.ini.";

}  // namespace help

}  // namespace tripod::protocol
