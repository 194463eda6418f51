#pragma once
// The configuration of one board: a field for each key of tripod.ini. What a component is told is
// its own struct of options; beside that stands what the board does for it, as listening and
// reading certificates. keys.cpp binds the keys to the fields; they carry upstream's flag names
// (etcd, kube-apiserver, kube-controller-manager, kube-scheduler).

#include <span>
#include <string>
#include <vector>

#include "firmware/alerts/options.h"
#include "firmware/apiserver/options.h"
#include "firmware/balancer/options.h"
#include "firmware/controllers/config.h"
#include "firmware/etcd/options.h"
#include "firmware/kubelet/images/registry/settings.h"
#include "firmware/kubelet/options.h"
#include "firmware/network/options.h"
#include "firmware/node/config/backup.h"
#include "firmware/protocol/board_role.h"
#include "firmware/scheduler/config.h"
#include "platform/base/log.h"
#include "platform/ini/schema.h"

namespace tripod::node {

using protocol::BoardRole;

enum class Role : std::uint8_t {
  etcd,
  apiserver,
  controller_manager,
  scheduler,
  balancer,
  kubelet,
};

/// PEM files that the configuration names: a certificate, its key, and the authority that the other
/// side's certificate is checked against.
struct TlsFiles {
  std::string certificate;
  std::string key;
  std::string authority;
  std::string proxy_authority;  // of the API server: who vouches for proxies that name their users
};

struct EtcdSection {
  etcd::Options options;
  std::vector<std::string> listen_client_urls;
  std::vector<std::string> listen_metrics_urls;
  std::string auto_compaction_retention;
  Duration experimental_corrupt_check_time{};  // the former name of corrupt-check-time
  bool experimental_initial_corrupt_check = false;
  std::string auth_token;
  TlsFiles files;
  TlsFiles peer_files;
};

struct ApiserverSection {
  apiserver::Options options;
  TlsFiles files;
  std::vector<std::string> etcd_servers;
  TlsFiles kubelet_files;  // any of them may be absent
  TlsFiles proxy_files;    // a certificate and its key, or neither
  TlsFiles etcd_files;
  std::string etcd_prefix;
  std::string signing_key_file;
  std::vector<std::string> key_files;
  std::string token_auth_file;
  std::string oidc_ca_file;
  std::string token_webhook_file;
  std::string access_webhook_file;
  std::string encryption_file;
  std::string audit_policy_file;
  std::string admission_file;
};

struct BalancerSection {
  balancer::Options options;
  std::string health_check_path;
  TlsFiles health_check_files;
  std::size_t max_connections = 1024;
  /// "192.168.1.10/24": of one board at a time. Later what the cluster has instead (balancing/).
  std::vector<std::string> virtual_ip;
  bool virtual_ip_preferred = false;  // this board has it when it is well
};

struct KubeletSection {
  kubelet::Options options;
  std::string kubeconfig;  // of the API server, where this board has none
  std::string api_server;  // of a worker, in place of that
  TlsFiles files;          // of a worker: as a client of the API, and as a server for commands
  bool fencing = false;
};

struct StorageSection {
  std::chrono::milliseconds rebuild_delay{};
  int resync_mib_per_second = 0;
  std::chrono::milliseconds verify_interval{};
};

struct MetricsSection {
  os::Address listen;
};

/// As written; board_settings.h reads it.
struct BoardSection {
  std::string hostname;
  std::vector<std::string> address;
  std::string interface;
  std::vector<std::string> gateway;
  std::vector<std::string> nameservers;
  std::vector<std::string> search_domains;
  std::uint32_t mtu = 0;
  std::vector<std::string> ntp_servers;
  std::vector<std::string> fallback_ntp_servers;
  std::vector<std::string> hosts;
  std::string data_disk;
  std::string memory_max;
  std::chrono::milliseconds watchdog_timeout{15'000};
  std::chrono::milliseconds update_patience{300'000};
  std::string kernel_arguments;
  std::string firmware_config;
  std::vector<std::string> sysctls;
  std::vector<std::string> vlans;
  bool energy_efficient_ethernet = false;
  std::chrono::milliseconds trim_interval{604'800'000};

  friend bool operator==(const BoardSection&, const BoardSection&) = default;
};

inline constexpr std::string_view shipped_release_key_file = "/usr/share/tripod/release.pub";

struct UpdateSection {
  std::string channel;   // empty: none
  std::string key_file;  // empty: shipped_release_key_file
  Duration check_interval = std::chrono::hours(24);

  friend bool operator==(const UpdateSection&, const UpdateSection&) = default;
};

struct Config {
  // Section [node].
  std::string name;
  std::string data_dir;
  std::vector<std::string> role_names;
  bool witness = false;
  std::string join;  // an API server of the cluster that this board joins; empty: it does not
  std::string join_token;
  std::string join_ca_hash;
  TlsFiles own_files;  // the board's own certificate and key; the authority is the API server's
  TlsFiles management_files;  // of a board that has etcd and no API server
  std::string ca_key_file;
  std::string etcd_ca_key_file;
  std::string etcd_ca_file;  // of that key, if the external etcd has a CA of its own
  std::chrono::seconds certificate_lifetime{};
  LogLevel log_level = LogLevel::info;
  bool self_heal = true;
  Duration scrub_interval = std::chrono::hours(6);  // zero: never

  EtcdSection etcd;
  ApiserverSection apiserver;
  controllers::Config controller_manager;
  scheduler::Config scheduler;
  std::string scheduler_file;  // a KubeSchedulerConfiguration
  BalancerSection balancer;
  KubeletSection kubelet;
  kubelet::RegistrySettings registries;
  https::Outgoing outgoing;
  std::string outgoing_ca_file;  // as it is written; `outgoing` has it, too
  StorageSection storage;
  network::Options network;
  MetricsSection metrics;
  alerts::Options alerts;
  UpdateSection update;
  BackupSection backup;
  BoardSection board;

  // Not from the file:
  std::vector<Role> roles;  // role_names; of a witness, only etcd and apiserver
  ini::Sources sources;
  std::string peer_host;  // of [etcd] initial-advertise-peer-urls
  /// As [etcd] initial-cluster, from the cluster that this board joins; empty: its files know.
  std::string joined_cluster;
  /// The board's boot slot is on trial: the release before may have to go on with the files.
  bool on_trial = false;
  /// With it, the supervisor checks the cluster's health, and shows this when it reports problems.
  std::string supervisor_token;

  bool has(Role role) const;
  bool is_worker() const { return !kubelet.api_server.empty(); }
  BoardRole board_role() const;
  /// Where commands reach this board.
  const std::string& address() const;
  /// What this board shows to commands, and the authority of its administrators.
  const TlsFiles& identity_files() const;
  /// Gets its certificates and its place from a cluster that runs.
  bool joins() const { return !join.empty(); }
  /// The API server's store is a cluster elsewhere, not the member of this board.
  bool external_etcd() const { return has(Role::apiserver) && !has(Role::etcd); }
  /// Where the value of a field stands, for a message about it: where(&config.etcd.files.key) is
  /// "tripod.ini:12: [etcd] key-file = \"x\"".
  std::string where(const void* field) const { return sources.where(this, field); }
};

/// Every key with its field, type, default and bounds.
std::span<const ini::Setting> config_keys();

/// The keys of a section with their values.
std::vector<std::pair<std::string, std::string>> section_values(const Config& config,
                                                                std::string_view section);

/// The free space below which pods are evicted, if [kubelet] eviction-hard sets it.
std::optional<std::uint64_t> disk_eviction_bytes(const Config& config, std::uint64_t disk_bytes);

/// True when one of the URLs begins with https.
bool any_tls(std::span<const std::string> urls);

/// One of [apiserver] etcd-servers: a host by name or address.
struct EtcdServer {
  bool tls = false;
  std::string host;
  std::uint16_t port = 0;
};
Result<EtcdServer> parse_endpoint(std::string_view text);

/// [etcd] auto-compaction-retention: with mode periodic "10m" or a bare number of hours, with
/// revision a number of revisions.
Result<etcd::AutoCompactionSetting> parse_auto_compaction(etcd::AutoCompactionSetting::Mode mode,
                                                          std::string_view retention);

/// Reads `text` (of `file`) and `--section.key=value` arguments, and checks what one key alone
/// cannot tell (contradictions.h). Fails with one line per problem.
Result<Config> load_config(BytesView text, const std::string& file,
                           std::span<const std::string> arguments);

}  // namespace tripod::node
