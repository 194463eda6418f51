#include "firmware/node/config/config.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/guard/thresholds.h"
#include "firmware/node/config/contradictions.h"
#include "firmware/node/config/entries.h"
#include "firmware/node/config/problems.h"
#include "platform/base/text.h"
#include "platform/ini/form.h"
#include "platform/pki/local_authority.h"

namespace tripod::node {
namespace {

Role role_of(std::string_view name) {
  if (name == "etcd") return Role::etcd;
  if (name == "apiserver") return Role::apiserver;
  if (name == "controller-manager") return Role::controller_manager;
  if (name == "scheduler") return Role::scheduler;
  if (name == "kubelet") return Role::kubelet;
  return Role::balancer;
}

/// A proxy cannot reach these, and must not see the passwords that are sent to them.
void add_cluster_hosts(const Config& config, std::vector<std::string>& hosts) {
  hosts.insert(hosts.end(), {"svc", config.kubelet.options.cluster_domain, config.address(),
                             config.apiserver.options.service_cluster_ip_range});
  for (const std::string& range : config.controller_manager.cluster_cidr) hosts.push_back(range);
  for (const os::Address& board : config.balancer.options.backends) hosts.push_back(board.ip);
  for (const std::string& ip : config.balancer.virtual_ip)
    hosts.push_back(ip.substr(0, ip.find('/')));
}

std::vector<std::string> cluster_ca_files(const Config& config) {
  std::vector<std::string> files = {config.identity_files().authority,
                                    config.apiserver.files.proxy_authority,
                                    config.apiserver.etcd_files.authority,
                                    config.etcd_ca_file,
                                    config.etcd.files.authority,
                                    config.etcd.peer_files.authority,
                                    config.data_dir + "/pki/" + pki::local_certificate_file};
  std::erase(files, "");
  return files;
}

void share_outgoing(Config& config) {
  config.outgoing.cluster_ca_files = cluster_ca_files(config);
  if (!config.outgoing.proxy.empty()) add_cluster_hosts(config, config.outgoing.no_proxy);
  config.outgoing.trust_also(config.outgoing_ca_file);
  config.apiserver.options.outgoing = config.outgoing;
  config.alerts.outgoing = config.outgoing;
  config.alerts.local_ca_file = config.data_dir + "/pki/" + pki::local_certificate_file;
  config.backup.outgoing = config.outgoing;
}

/// Fills in what follows from other settings.
void complete(Config& config) {
  share_outgoing(config);
  if (config.witness) config.roles = {Role::etcd, Role::apiserver};
  config.apiserver.options.is_published = !config.witness;
  etcd::Options& options = config.etcd.options;
  if (options.data_dir.empty()) options.data_dir = config.data_dir + "/etcd";
  if (options.snapshot_dir.empty()) options.snapshot_dir = config.data_dir + "/snapshots";
  if (const ini::Entry* token = config.sources.entry(&config, &options.initial_cluster_token);
      token != nullptr && token->verbatim != token->value) {
    options.verbatim_cluster_token = token->verbatim;
  }
  options.corrupt_check_time =
      std::max(options.corrupt_check_time, config.etcd.experimental_corrupt_check_time);
  // Without the role, nobody has checked it.
  options.auto_compaction =
      parse_auto_compaction(options.auto_compaction.mode, config.etcd.auto_compaction_retention)
          .value_or(etcd::AutoCompactionSetting{});
}

std::expected<Config, ini::Problems> read_entries(std::span<const ini::Entry> entries) {
  Config config;
  config.sources = TRY(ini::read_with_problems(config_keys(), entries, &config));
  for (const std::string& role : config.role_names) config.roles.push_back(role_of(role));
  config.join_ca_hash = lower(config.join_ca_hash);
  if (const auto& urls = config.etcd.options.initial_advertise_peer_urls; !urls.empty())
    config.peer_host = parse_endpoint(urls.front()).value_or(EtcdServer()).host;
  ini::Problems problems = find_contradictions(config);
  if (problems.any()) return std::unexpected(std::move(problems));
  complete(config);
  return config;
}

}  // namespace

Result<EtcdServer> parse_endpoint(std::string_view text) {
  if (const auto url = ini::parse_url(text); url && url->address.port != 0)
    return EtcdServer{.tls = url->tls, .host = url->address.ip, .port = url->address.port};
  return fail(
      ErrorCode::invalid,
      std::format("\"{}\": expected http:// or https:// with a host and a port, for example "
                  "https://192.168.1.21:2379",
                  text));
}

Result<etcd::AutoCompactionSetting> parse_auto_compaction(etcd::AutoCompactionSetting::Mode mode,
                                                          std::string_view retention) {
  constexpr std::int64_t hours_max = std::int64_t{24} * 366 * 10;
  etcd::AutoCompactionSetting setting{.mode = mode};
  const std::int64_t number = to_number<std::int64_t>(retention).value_or(-1);
  const bool bare = number >= 0;
  if (mode == etcd::AutoCompactionSetting::Mode::revision) {
    setting.revisions = number;
    if (bare) return setting;
    return fail(ErrorCode::invalid,
                "expected a number of revisions, for example 10000; 0 for never");
  }
  if (bare && number <= hours_max) {
    setting.period = std::chrono::hours(number);
    return setting;
  }
  auto period = ini::parse_duration(retention);
  if (bare || !period || *period > std::chrono::hours(hours_max) ||
      (period->count() != 0 && *period < std::chrono::seconds(1))) {
    return fail(
        ErrorCode::invalid,
        "expected a duration of at least 1s, for example 10m, or a number of hours; 0 for never");
  }
  setting.period = *period;
  return setting;
}

bool any_tls(std::span<const std::string> urls) {
  return std::ranges::any_of(urls,
                             [](std::string_view url) { return url.starts_with("https://"); });
}

bool Config::has(Role role) const {
  return std::ranges::contains(roles, role);
}

BoardRole Config::board_role() const {
  if (is_worker()) return BoardRole::worker;
  if (external_etcd()) return BoardRole::apiserver;
  if (has(Role::etcd) && !has(Role::apiserver)) return BoardRole::etcd;
  return witness ? BoardRole::witness : BoardRole::member;
}

const std::string& Config::address() const {
  if (board_role() == BoardRole::etcd) return peer_host;
  return is_worker() ? kubelet.options.node_ips.front() : apiserver.options.advertise_address;
}

const TlsFiles& Config::identity_files() const {
  if (board_role() == BoardRole::etcd) return management_files;
  return is_worker() ? kubelet.files : apiserver.files;
}

std::vector<std::pair<std::string, std::string>> section_values(const Config& config,
                                                                std::string_view section) {
  std::vector<std::pair<std::string, std::string>> values;
  for (const ini::Setting& setting : config_keys()) {
    if (setting.section != section) continue;
    const void* field = reinterpret_cast<const char*>(&config) + setting.field.offset;
    // Texts such as paths get their defaults after the file is read.
    values.emplace_back(setting.key, setting.field.type == ini::Type::text
                                         ? std::string_view(ini::text_field(setting, &config))
                                         : config.sources.text(&config, field));
  }
  return values;
}

std::optional<std::uint64_t> disk_eviction_bytes(const Config& config, std::uint64_t disk_bytes) {
  return kubelet::given_disk_threshold(
      kubelet::parse_thresholds(config.kubelet.options.eviction_hard)
          .value_or(kubelet::Thresholds()),
      disk_bytes);
}

Result<Config> load_config(BytesView text, const std::string& file,
                           std::span<const std::string> arguments) {
  auto entries = TRY(ini::parse(text, file));
  for (const std::string& argument : arguments) {
    auto entry = TRY(ini::parse_argument(argument));
    entries.push_back(std::move(entry));
  }
  return load_entries(entries);
}

Result<Config> load_entries(std::span<const ini::Entry> entries) {
  return read_entries(entries).transform_error(
      [](const ini::Problems& problems) { return problems.error().error(); });
}

ini::Problems find_config_problems(BytesView text) {
  const auto entries = ini::parse(text, "");
  if (entries) return read_entries(*entries).error_or(ini::Problems());
  ini::Problems problems;
  problems.add(entries.error().message);
  return problems;
}

std::string setting_name(const Config& config, const void* field) {
  const auto found = std::ranges::find_if(config_keys(), [&](const ini::Setting& setting) {
    return reinterpret_cast<const char*>(&config) + setting.field.offset == field;
  });
  CHECK(found != config_keys().end(), "the field has no row");
  return ini::full_name(*found);
}

const ini::Setting* find_setting(std::string_view name) {
  const auto found = std::ranges::find(config_keys(), lower(name), ini::full_name);
  return found == config_keys().end() ? nullptr : &*found;
}

void add_problem(ini::Problems& problems, const Config& config, const void* field,
                 std::string_view what, std::string_view for_form) {
  problems.add(std::format("{}: {}", config.where(field), what),
               {setting_name(config, field), std::string(for_form.empty() ? what : for_form)});
}

void add_file_problem(ini::Problems& problems, const Config& config, const void* field,
                      const Error& error) {
  add_problem(problems, config, field, error.message,
              error == ErrorCode::not_found   ? "the board has no such file; upload it"
              : error == ErrorCode::too_large ? "the file is too large"
                                              : "");
}

}  // namespace tripod::node
