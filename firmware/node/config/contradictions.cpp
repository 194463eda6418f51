#include "firmware/node/config/contradictions.h"

#include <algorithm>
#include <format>
#include <initializer_list>

#include "firmware/alerts/formats.h"
#include "firmware/controllers/addresses/address_pool.h"
#include "firmware/controllers/nodes/pod_ranges.h"
#include "firmware/kube/bootstrap/token.h"
#include "firmware/kube/dns/settings.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kubelet/guard/thresholds.h"
#include "firmware/kubelet/pods/sysctls.h"
#include "firmware/node/config/board_settings.h"
#include "firmware/node/config/registries.h"
#include "firmware/node/config/update_channel.h"
#include "platform/base/text.h"
#include "platform/dns/message.h"
#include "platform/https/proxy.h"
#include "platform/https/url.h"

namespace tripod::node {
namespace {

constexpr std::string_view pin_prefix = "sha256:";

bool is_of_member(const Config& config, const boards::Ip& ip) {
  return std::ranges::any_of(ini::split_list(config.etcd.options.initial_cluster),
                             [&](const std::string& member) {
                               const auto url = ini::parse_url(member.substr(member.find('=') + 1));
                               return url && boards::parse_ip(url->address.ip) == ip;
                             });
}

class Checker {
 public:
  explicit Checker(const Config& config) : config_(config) {}

  ini::Problems check() {
    check_node();
    check_join();
    check_signing();
    check_board_role();
    check_external_topology();
    check_scrub_interval();
    check_sections();
    if (config_.has(Role::etcd)) check_etcd();
    if (config_.has(Role::apiserver)) check_apiserver();
    check_election(config_.controller_manager.leader_election);
    check_election(config_.scheduler.leader_election);
    check_controllers();
    check_dns();
    check_alerts();
    check_outgoing();
    if (const std::string& channel = config_.update.channel; !channel.empty()) {
      if (const auto url = parse_channel_url(channel); !url) wrong(&channel, url.error().message);
    }
    if (!config_.backup.target.empty()) check_backup();
    if (config_.has(Role::balancer)) check_balancer();
    if (config_.has(Role::kubelet)) check_kubelet();
    problems_.merge(find_board_problems(config_));
    if (!config_.metrics.listen.ip.starts_with("127.")) {
      wrong(&config_.metrics.listen, "expected a loopback address, for example 127.0.0.1:10249");
    }
    return std::move(problems_);
  }

  ini::Problems check_elected() {
    check_election(config_.controller_manager.leader_election);
    check_election(config_.scheduler.leader_election);
    check_controllers();
    return std::move(problems_);
  }

 private:
  void wrong(const void* field, std::string_view what, std::string_view for_form = {}) {
    add_problem(problems_, config_, field, what, for_form);
  }

  bool is_empty(const void* field) const { return config_.sources.text(&config_, field).empty(); }

  void need(std::initializer_list<const void*> fields,
            std::string_view what = "expected a value, for this board has the role",
            std::string_view for_form = {}) {
    for (const void* field : fields) {
      if (is_empty(field)) wrong(field, what, for_form);
    }
  }

  void need_files(const TlsFiles& files) {
    need({&files.certificate, &files.key, &files.authority});
  }

  void check_node() {
    if (config_.name.empty()) wrong(&config_.name, "expected the board's name");
    const void* roles = &config_.role_names;
    if (config_.roles.empty()) wrong(roles, "expected at least one role");
    for (auto [role, name] : {std::pair(Role::controller_manager, "controller-manager"),
                              std::pair(Role::scheduler, "scheduler")}) {
      if (config_.has(role) && !config_.has(Role::apiserver)) {
        wrong(roles, std::format("{} needs the role apiserver on the same board", name));
      }
    }
    if (config_.external_etcd() && config_.apiserver.etcd_servers.empty()) {
      wrong(roles,
            "apiserver needs the role etcd on the same board, or [apiserver] etcd-servers, for "
            "example https://192.168.1.21:2379",
            "the role apiserver needs the role etcd on the same board, or apiserver.etcd-servers");
    }
  }

  void check_scrub_interval() {
    const Duration& interval = config_.scrub_interval;
    if (interval != Duration::zero() && interval < std::chrono::seconds(1))
      wrong(&interval, "expected 0s (never) or at least 1s");
  }

  void check_board_role() {
    if (config_.witness && !(config_.has(Role::etcd) && config_.has(Role::apiserver)))
      wrong(&config_.witness, "is for boards with the roles etcd and apiserver");
    const KubeletSection& kubelet = config_.kubelet;
    if (!config_.is_worker()) {
      for (const std::string* file :
           {&kubelet.files.authority, &kubelet.files.certificate, &kubelet.files.key}) {
        if (!file->empty())
          wrong(file, "is for [kubelet] api-server, and there is none", "this is only for workers");
      }
      return;
    }
    if (config_.roles != std::vector{Role::kubelet})
      return wrong(&kubelet.api_server, "is for workers, which have only the role kubelet");
    if (const auto server = parse_endpoint(kubelet.api_server); !server || !server->tls)
      wrong(&kubelet.api_server, "expected a URL, for example https://192.168.1.10:6443");
    if (!kubelet.kubeconfig.empty())
      wrong(&kubelet.kubeconfig, "contradicts api-server; expected one of them");
    need({&kubelet.files.authority, &kubelet.files.certificate, &kubelet.files.key},
         "expected a file, because this board is a worker");
    for (const ini::Setting& setting : config_keys()) {
      const std::string name = std::format("{}.{}", setting.section, setting.key);
      const void* field = reinterpret_cast<const char*>(&config_) + setting.field.offset;
      if (config_.sources.is_set(&config_, field) && !protocol::is_shared_with_workers(name) &&
          name != "node.name" && name != "node.data-dir" && name != "node.roles")
        wrong(field, "is for members, and this board is a worker");
    }
  }

  void check_external_topology() {
    const TlsFiles& files = config_.management_files;
    for (const std::string* file : {&files.certificate, &files.key, &files.authority}) {
      if (file->empty()) continue;
      if (config_.board_role() != BoardRole::etcd)
        return wrong(file, "is for boards with the role etcd and without the role apiserver");
      return need({&files.certificate, &files.key, &files.authority},
                  "expected all of tls-cert-file, tls-key-file and ca-file, or none");
    }
    if (!config_.etcd_ca_file.empty() && !config_.external_etcd())
      wrong(&config_.etcd_ca_file, "is for boards whose API server uses an external etcd");
  }

  /// The board's certificates and its place come from a cluster that runs.
  void check_join() {
    if (!config_.joins()) {
      for (const std::string* field : {&config_.join_token, &config_.join_ca_hash}) {
        if (!field->empty())
          wrong(field, "is for [node] join, and there is none", "this needs node.join, too");
      }
      return;
    }
    if (auto endpoint = parse_endpoint(config_.join); !endpoint || !endpoint->tls) {
      wrong(
          &config_.join,
          "expected the API server of a cluster that runs, for example https://192.168.1.11:6443");
    }
    if (auto token = kube::parse_token(config_.join_token); !token) {
      wrong(&config_.join_token, token.error().message);
    }
    const std::string_view pin = config_.join_ca_hash;
    const bool hexadecimal =
        pin.find_first_not_of("0123456789abcdef", pin_prefix.size()) == std::string_view::npos;
    if (!pin.starts_with(pin_prefix) || pin.size() != pin_prefix.size() + 64 || !hexadecimal) {
      wrong(&config_.join_ca_hash,
            "expected sha256: and 64 hexadecimal digits, as `tripod token create` prints it",
            "expected sha256: and 64 hexadecimal digits");
    }
    if (!config_.has(Role::etcd) ||
        (!config_.has(Role::apiserver) && config_.management_files.certificate.empty())) {
      wrong(&config_.join,
            "is for boards with the roles etcd and apiserver, or with etcd and [node] "
            "tls-cert-file");
    }
    need({&config_.own_files.certificate, &config_.own_files.key},
         "expected a file to keep, for this board joins");
    if (!config_.etcd.options.initial_cluster.empty()) {
      wrong(&config_.etcd.options.initial_cluster,
            std::format("contradicts {}: the cluster says who is in it; expected none",
                        config_.where(&config_.join)),
            "this must be empty while node.join is set");
    }
  }

  /// Pairs that make sense together only.
  void check_signing() {
    const auto together = [&](std::string_view key, const std::string& file,
                              const std::string& other) {
      if (!file.empty() && other.empty())
        wrong(&other, std::format("expected a file, as for {}", key));
    };
    together("client-cert-file", config_.own_files.certificate, config_.own_files.key);
    together("client-key-file", config_.own_files.key, config_.own_files.certificate);
    together("ca-key-file", config_.ca_key_file, config_.etcd_ca_key_file);
    together("etcd-ca-key-file", config_.etcd_ca_key_file, config_.ca_key_file);
  }

  /// A section for a role that this board does not have says two things at once.
  void check_sections() {
    struct Section {
      Role role;
      std::string_view name;
      const void* first;
    };
    for (const Section& section :
         {Section{Role::etcd, "etcd", &config_.etcd.options.name},
          Section{Role::apiserver, "apiserver", &config_.apiserver.options.advertise_address},
          Section{Role::balancer, "balancer", &config_.balancer.options.listen},
          Section{Role::kubelet, "kubelet", &config_.kubelet.options.port}}) {
      if (config_.has(section.role) || !config_.sources.has_section(section.name)) continue;
      wrong(&config_.role_names,
            std::format("section [{}] is there ({}), but not the role; "
                        "expected the role, or no such section",
                        section.name, config_.where(section.first)),
            std::format("this board would have settings for the role {}, but not that role",
                        section.name));
    }
  }

  /// The other boards use the scheme of the advertised URLs, and only the one of the listening URLs
  /// is served.
  void check_schemes(const std::vector<std::string>& listen,
                     const std::vector<std::string>& advertise) {
    const auto scheme = [](std::string_view url) { return url.substr(0, url.find(':')); };
    for (const std::string& url : advertise) {
      if (std::ranges::contains(listen, scheme(url), scheme)) continue;
      wrong(&advertise,
            std::format("contradicts {}; expected http:// in both or https:// in both",
                        config_.where(&listen)),
            std::format("expected the same scheme, http or https, as in {}",
                        setting_name(config_, &listen)));
      return;
    }
  }

  void check_etcd() {
    const EtcdSection& etcd = config_.etcd;
    const etcd::Options& options = etcd.options;
    need({&options.advertise_client_urls, &options.initial_advertise_peer_urls});
    if (!config_.joins()) need({&options.initial_cluster});
    for (const auto* urls :
         {&etcd.listen_client_urls, &etcd.listen_metrics_urls, &options.listen_peer_urls}) {
      const auto has_name = [](const ini::Url& url) {
        return !os::parse_address(url.address.to_string());
      };
      if (std::ranges::any_of(ini::parse_urls(*urls), has_name))
        wrong(urls, "expected IP addresses to listen at, for example https://127.0.0.1:2379");
    }
    check_schemes(etcd.listen_client_urls, options.advertise_client_urls);
    check_schemes(options.listen_peer_urls, options.initial_advertise_peer_urls);
    if (any_tls(etcd.listen_client_urls) || any_tls(etcd.listen_metrics_urls))
      need_files(etcd.files);
    if (any_tls(options.listen_peer_urls)) need_files(etcd.peer_files);
    const Milliseconds timeout_min = 5 * options.heartbeat_interval;
    if (options.election_timeout < timeout_min) {
      wrong(
          &options.election_timeout,
          std::format("expected at least five times heartbeat-interval, {}", timeout_min.count()));
    }
    if (!config_.joins()) check_initial_cluster();
    check_upkeep();
  }

  void check_upkeep() {
    const EtcdSection& etcd = config_.etcd;
    const etcd::Options& options = etcd.options;
    auto compaction =
        parse_auto_compaction(options.auto_compaction.mode, etcd.auto_compaction_retention);
    if (!compaction) wrong(&etcd.auto_compaction_retention, compaction.error().message);
    const Duration now = options.corrupt_check_time;
    const Duration before = etcd.experimental_corrupt_check_time;
    if (now.count() > 0 && before.count() > 0 && now != before) {
      wrong(&etcd.experimental_corrupt_check_time,
            std::format("is corrupt-check-time under its former name, and contradicts {}; expected "
                        "one of them",
                        config_.where(&options.corrupt_check_time)),
            "this is the former name of etcd.corrupt-check-time; set only one of them");
    }
    const auto check_pause = [&](const Duration& pause, std::string_view what) {
      if (pause.count() > 0 && pause < std::chrono::seconds(1)) wrong(&pause, what);
    };
    check_pause(options.corrupt_check_time, "expected 0 for never, or at least 1s, for example 5m");
    check_pause(etcd.experimental_corrupt_check_time,
                "expected 0 for never, or at least 1s, for example 5m");
    check_pause(options.snapshot_interval, "expected 0 for never, or at least 1s, for example 6h");
    if (options.snapshot_interval.count() == 0 && !options.snapshot_dir.empty()) {
      wrong(&options.snapshot_dir, "is for scheduled snapshots; expected snapshot-interval, too");
    }
  }

  void check_initial_cluster() {
    const etcd::Options& options = config_.etcd.options;
    const std::string_view advertised =
        config_.sources.text(&config_, &options.initial_advertise_peer_urls);
    std::string own;
    for (const std::string& item : ini::split_list(options.initial_cluster)) {
      const std::size_t equals = item.find('=');
      if (equals == std::string::npos || !ini::parse_url(item.substr(equals + 1))) {
        wrong(
            &options.initial_cluster,
            std::format("\"{}\": expected name=url, for example board-1=https://192.168.1.11:2380",
                        item));
        return;
      }
      if (item.substr(0, equals) == options.name) own = item.substr(equals + 1);
    }
    if (own.empty()) {
      wrong(&options.initial_cluster,
            std::format("expected a member named \"{}\", as [etcd] name says", options.name),
            std::format("expected a member named {}", options.name));
    } else if (!advertised.empty() && own != advertised) {
      wrong(&options.initial_cluster,
            std::format("has {} for this member, but initial-advertise-peer-urls is {}", own,
                        advertised));
    }
  }

  void check_controllers() {
    const controllers::Config& options = config_.controller_manager;
    const auto ranges = controllers::parse_pod_ranges(
        options.cluster_cidr, options.node_cidr_mask_size_ipv4, options.node_cidr_mask_size_ipv6);
    if (!ranges) return wrong(&options.cluster_cidr, ranges.error().message);
    const std::string& services = config_.apiserver.options.service_cluster_ip_range;
    const auto taken = kube::parse_cidr(services);
    for (const controllers::PodRange& range : *ranges) {
      if (taken && (range.cluster.contains(*taken) || taken->contains(range.cluster)))
        wrong(&options.cluster_cidr,
              std::format("overlaps the addresses of services, {}", services));
    }
    if (!options.local_volume_dir.empty() && !options.local_volume_dir.starts_with('/'))
      wrong(&options.local_volume_dir,
            "expected an absolute path, for example /var/lib/tripod/volumes");
    check_load_balancer_pool();
  }

  void check_dns() {
    const network::Options& options = config_.network;
    const std::string& domain = config_.kubelet.options.cluster_domain;
    if (const auto zones = kube::ForwardZones::parse(options.dns_forward_zones, domain); !zones)
      wrong(&options.dns_forward_zones, zones.error().message);
    if (const auto hosts = kube::FixedHosts::parse(options.dns_hosts, domain); !hosts)
      wrong(&options.dns_hosts, hosts.error().message);
    for (const auto* items : {&options.dns_forward_zones, &options.dns_hosts}) {
      if (!options.dns && !items->empty())
        wrong(items, "is for the built-in DNS server, and [network] dns is false");
    }
  }

  void check_load_balancer_pool() {
    const std::vector<std::string>& entries = config_.controller_manager.load_balancer_pool;
    const auto pool = controllers::AddressPool::parse(entries);
    if (!pool) return wrong(&entries, pool.error().message);
    if (entries.empty() && config_.controller_manager.ingress.controller == "traefik")
      wrong(&config_.controller_manager.ingress.controller,
            "needs an address for the ingress; set [services] load-balancer-pool, too");
    const auto keep_out = [&](const std::vector<std::string>& addresses, std::string_view whose) {
      for (const std::string& text : addresses) {
        const auto ip = kube::parse_ip(text.substr(0, text.find('/')));
        if (!ip || !pool->contains(*ip)) continue;
        wrong(&entries, std::format("holds {}, {}; expected addresses that nothing else uses",
                                    kube::address_text(*ip), whose));
      }
    };
    keep_out(config_.balancer.virtual_ip, "the address of the API");
    keep_out(config_.board.address, "the address of this board");
    keep_out(config_.board.gateway, "the gateway");
    std::vector<std::string> ranges = config_.controller_manager.cluster_cidr;
    ranges.push_back(config_.apiserver.options.service_cluster_ip_range);
    for (const std::string& text : ranges) {
      const auto range = kube::parse_cidr(text);
      if (!range || !pool->overlaps(*range)) continue;
      wrong(&entries, std::format("overlaps {}, the range of pods or of cluster IPs; expected "
                                  "addresses of the boards' network",
                                  text));
    }
  }

  void check_apiserver() {
    need_files(config_.apiserver.files);
    for (const TlsFiles* pair :
         {&config_.apiserver.kubelet_files, &config_.apiserver.proxy_files}) {
      if (pair->certificate.empty() != pair->key.empty()) need({&pair->certificate, &pair->key});
    }
    check_etcd_servers();
    check_outside();
    check_service_range();
    const std::string& prefix = config_.apiserver.etcd_prefix;
    if (!prefix.starts_with('/') || prefix.size() < 2 || prefix.ends_with('/')) {
      wrong(&prefix, "expected a key that begins with '/', for example /registry");
    }
    const std::string& audit_log = config_.apiserver.options.audit_log.audit_log_path;
    if (!audit_log.empty() && config_.apiserver.audit_policy_file.empty())
      wrong(&audit_log, "tells nothing without a policy; expected audit-policy-file, too");
    if (!audit_log.empty() && (!audit_log.starts_with('/') || audit_log.ends_with('/')))
      wrong(&audit_log,
            "expected the absolute path of a file, for example /var/lib/tripod/audit/audit.log");
  }

  /// Whom the API server asks about callers.
  void check_outside() {
    const ApiserverSection& apiserver = config_.apiserver;
    const apiserver::OidcOptions& oidc = apiserver.options.oidc;
    if (!oidc.issuer_url.empty()) {
      if (!https::parse_url(oidc.issuer_url))
        wrong(&oidc.issuer_url, "expected a URL, for example https://login.example.org/realm");
      need({&oidc.client_id}, "expected a value, for oidc-issuer-url");
    } else if (!oidc.client_id.empty()) {
      wrong(&oidc.client_id, "is for oidc-issuer-url, and there is none");
    }
    for (const std::string& claim : oidc.required_claim) {
      if (!claim.contains('=')) wrong(&oidc.required_claim, "expected KEY=VALUE, ...");
    }
    const std::vector<std::string>& modes = apiserver.options.authorization_mode;
    const bool by_webhook = std::ranges::contains(modes, std::string("Webhook"));
    if (modes.empty()) wrong(&modes, "expected at least one mode");
    if (by_webhook == apiserver.access_webhook_file.empty()) {
      wrong(&apiserver.access_webhook_file,
            "expected a file with authorization-mode Webhook, and none without");
    }
  }

  /// What the API server gives to Services: an IPv4 range that it can keep a table of.
  void check_service_range() {
    constexpr int bits_min = 12;
    constexpr int bits_max = 28;
    const std::string& range = config_.apiserver.options.service_cluster_ip_range;
    const std::string_view length = std::string_view(range).substr(range.find('/') + 1);
    const int bits = to_number<int>(length).value_or(0);
    if (range.contains(':') || bits < bits_min || bits > bits_max) {
      wrong(&range, std::format("expected an IPv4 range of /{} to /{}, for example 10.96.0.0/16",
                                bits_min, bits_max));
    }
  }

  /// Where the API server keeps its objects: the member of this board, or a cluster elsewhere.
  void check_etcd_servers() {
    const ApiserverSection& apiserver = config_.apiserver;
    const EtcdSection& etcd = config_.etcd;
    for (const std::string& server : apiserver.etcd_servers) {
      if (auto endpoint = parse_endpoint(server); !endpoint) {
        wrong(&apiserver.etcd_servers, endpoint.error().message);
        return;
      }
      if (config_.has(Role::etcd) && !std::ranges::contains(etcd.listen_client_urls, server) &&
          !std::ranges::contains(etcd.options.advertise_client_urls, server)) {
        wrong(&apiserver.etcd_servers,
              std::format("\"{}\" is not the member of this board; expected the role etcd or "
                          "servers elsewhere, not both",
                          server));
      }
    }
    const TlsFiles& files = apiserver.etcd_files;
    if (any_tls(apiserver.etcd_servers)) {
      if (!config_.has(Role::etcd)) need_files(files);
      return;
    }
    for (const std::string* file : {&files.authority, &files.certificate, &files.key}) {
      if (!file->empty()) wrong(file, "is for etcd-servers with https, and there are none");
    }
  }

  void check_election(const election::Config& election) {
    if (election.lease_duration <= election.renew_deadline) {
      wrong(&election.lease_duration, "expected more than leader-elect-renew-deadline");
    }
    if (election.renew_deadline * 10 <= election.retry_period * 12) {
      wrong(&election.renew_deadline, "expected more than 1.2 times leader-elect-retry-period");
    }
  }

  void check_alerts() {
    const alerts::Options& alerts = config_.alerts;
    if (const auto checked = alerts::check_webhook(alerts); !checked && !alerts.webhook.empty())
      wrong(&alerts.webhook, checked.error().message,
            std::format("expected an address such as {}", alerts::example_webhook(alerts)));
    if (const auto request = alerts::request_for(alerts.heartbeat_url);
        !request && !alerts.heartbeat_url.empty())
      wrong(&alerts.heartbeat_url, request.error().message);
    for (const std::string* url : {&alerts.webhook, &alerts.heartbeat_url}) {
      if (!url->empty() && !config_.has(Role::etcd) && !config_.has(Role::apiserver))
        wrong(url, "is for boards with the role etcd or apiserver, which check the other boards");
    }
  }

  void check_pod_limits() {
    const kubelet::Options& options = config_.kubelet.options;
    const auto reserved = kube::Quantity::parse(options.kube_reserved_memory);
    if (!options.kube_reserved_memory.empty() && (!reserved || reserved->is_negative()))
      wrong(&options.kube_reserved_memory, "expected an amount of memory, for example 256Mi");
    if (const auto read = kubelet::parse_thresholds(options.eviction_hard); !read)
      wrong(&options.eviction_hard, read.error().message);
    if (!options.cgroup_root.starts_with('/') || options.cgroup_root.contains(".."))
      wrong(&options.cgroup_root, "expected the path of a control group, for example /pods");
    for (const std::string* folder : {&options.log_folder, &options.pod_manifest_path})
      if (!folder->empty() && !folder->starts_with('/')) wrong(folder, "expected an absolute path");
    for (const std::string& pattern : options.allowed_unsafe_sysctls) {
      if (kubelet::is_sysctl_pattern(pattern)) continue;
      wrong(&options.allowed_unsafe_sysctls,
            std::format("\"{}\": expected a name that begins with one of {}; it may end with *",
                        pattern, join(kubelet::namespaced_sysctls, ", ")));
    }
  }

  void check_backup() {
    const BackupSection& backup = config_.backup;
    const auto target = parse_backup_target(backup.target);
    if (!target) {
      return wrong(
          &backup.target, target.error().message,
          backup.target.contains('@')
              ? "leave the user and the password out of the address; they are entered separately"
              : "");
    }
    if (target->is_restic)
      need({&backup.passphrase_file}, "expected a file, because restic encrypts its repository",
           "enter a passphrase, because these backups are encrypted");
    if (target->kind != BackupTarget::Kind::s3) return;
    need({&backup.s3_credentials_file}, "expected a file, because the target is on S3",
         "enter the access key and the secret key for the S3 server");
    if (target->is_restic) return;
    if (const auto url = https::parse_web_url(backup.s3_endpoint); !url || url->path != "/")
      wrong(&backup.s3_endpoint, "expected a URL without a path, for example https://nas.lan:9000");
  }

  void check_registries() {
    const kubelet::RegistrySettings& settings = config_.registries;
    if (const auto read = parse_mirrors(settings.mirrors); !read)
      wrong(&settings.mirrors, read.error().message);
    if (const auto read = parse_plain_http(settings.plain_http); !read)
      wrong(&settings.plain_http, read.error().message);
    check_proxy(settings.proxy, settings.no_proxy);
  }

  void check_proxy(const std::string& proxy, const std::vector<std::string>& no_proxy) {
    if (const auto read = https::parse_proxy(proxy); !read && !proxy.empty())
      wrong(&proxy, read.error().message);
    for (const std::string& entry : no_proxy) {
      if (entry.contains('/') && !kube::parse_cidr(entry))
        wrong(&no_proxy, "expected names, addresses, or ranges such as 10.0.0.0/8");
    }
  }

  void check_outgoing() {
    const std::vector<std::string>& no_proxy = config_.outgoing.no_proxy;
    check_proxy(config_.outgoing.proxy, no_proxy);
    const auto never_matches = [](const std::string& entry) {
      return entry.find_first_of("*?;| \t", entry.starts_with('*') ? 1 : 0) != std::string::npos;
    };
    if (std::ranges::any_of(no_proxy, never_matches))
      wrong(&no_proxy, "expected a list with commas, for example .home,192.168.1.0/24");
  }

  void check_kubelet() {
    check_pod_limits();
    check_registries();
    const std::string& kubeconfig = config_.kubelet.kubeconfig;
    const std::vector<std::string>& ips = config_.kubelet.options.node_ips;
    if (config_.has(Role::apiserver)) {
      if (!kubeconfig.empty()) wrong(&kubeconfig, "is for boards without the role apiserver");
    } else {
      if (!config_.is_worker())
        need({&kubeconfig}, "expected a file, for no API server is on this board");
      need({&ips}, "expected the address at which the API server finds this board");
    }
    for (const std::vector<std::string>* list : {&ips, &config_.kubelet.options.cluster_dns}) {
      for (const std::string& ip : *list) {
        if (!kube::parse_ip(ip))
          wrong(list, std::format("\"{}\": expected an address, for example 192.168.1.11", ip));
      }
    }
    const kubelet::Options& options = config_.kubelet.options;
    if (!dns::is_valid_name("hostmaster." + options.cluster_domain))
      wrong(&options.cluster_domain,
            "expected a domain without a dot at its end, for example cluster.local");
    if (!options.resolv_conf.starts_with('/'))
      wrong(&options.resolv_conf, "expected an absolute path, for example /etc/resolv.conf");
  }

  void check_balancer() {
    const balancer::Options& options = config_.balancer.options;
    if (!config_.has(Role::apiserver)) {
      need({&options.backends}, "expected a list, for no API server here knows the others");
    }
    need_files(config_.balancer.health_check_files);
    if (std::ranges::contains(options.backends, options.listen)) {
      wrong(&options.backends, "holds the balancer's own address");
    }
    const apiserver::Options& server = config_.apiserver.options;
    if (config_.has(Role::apiserver) &&
        options.listen == os::Address{server.advertise_address, server.secure_port}) {
      wrong(&options.listen, "is the API server's address and port too; expected another port");
    }
    check_virtual_ip();
  }

  /// The address that all boards share.
  void check_virtual_ip() {
    const std::vector<std::string>& addresses = config_.balancer.virtual_ip;
    for (const std::string& text : addresses) {
      if (auto good = check_shared_address(config_, text); !good) {
        const auto address = boards::parse_prefix(text);
        const bool is_taken = address && is_of_member(config_, address->ip);
        wrong(&addresses, good.error().message,
              is_taken ? "a board has this address; choose one that no device uses" : "");
      }
    }
    const std::string& server = config_.apiserver.options.advertise_address;
    if (!addresses.empty() && !config_.has(Role::apiserver)) {
      wrong(&addresses, "needs the role apiserver on the same board");
    } else if (!addresses.empty() && (server == "0.0.0.0" || server == "::")) {
      wrong(&server, "expected the board's own address: others ask there whether it is well");
    }
    if (addresses.empty() && config_.balancer.virtual_ip_preferred) {
      wrong(&config_.balancer.virtual_ip_preferred, "is for virtual-ip, and there is none");
    }
  }

  const Config& config_;
  ini::Problems problems_;
};

}  // namespace

Result<> check_shared_address(const Config& config, const std::string& text) {
  const auto address = boards::parse_prefix(text);
  const auto wrong = [](std::string why) { return fail(ErrorCode::invalid, std::move(why)); };
  if (!address) {
    return wrong(
        std::format("\"{}\": expected an address with the length of its network, for example "
                    "192.168.1.10/24",
                    text));
  }
  TRY(boards::check_host(*address));
  const std::string ip = address->ip.to_string();
  if (ip == config.balancer.options.listen.ip) {
    return wrong(std::format("{} is this board's own; expected one that no board has", ip));
  }
  const std::string& services = config.apiserver.options.service_cluster_ip_range;
  if (const auto taken = boards::parse_prefix(services);
      taken && boards::holds(*taken, address->ip)) {
    return wrong(std::format("{} is among the addresses of Services, {}", text, services));
  }
  if (is_of_member(config, address->ip)) {
    return wrong(std::format("{} is a board's own, as {}; expected one that no board has", ip,
                             config.where(&config.etcd.options.initial_cluster)));
  }
  return {};
}

ini::Problems find_contradictions(const Config& config) {
  return Checker(config).check();
}

ini::Problems find_elected_contradictions(const Config& config) {
  return Checker(config).check_elected();
}

}  // namespace tripod::node
