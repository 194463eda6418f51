#include "firmware/node/components/component_config.h"

#include <algorithm>
#include <format>

#include "firmware/node/config/contradictions.h"
#include "firmware/node/config/entries.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"

namespace tripod::node {
namespace {

constexpr int debug_verbosity_min = 4;

template <typename... Arguments>
std::unexpected<Error> refuse_flag(std::format_string<Arguments...> text,
                                   Arguments&&... arguments) {
  return fail(ErrorCode::invalid, std::format(text, std::forward<Arguments>(arguments)...));
}

Result<> require_flags(const ComponentFlags& flags, std::initializer_list<std::string_view> names) {
  std::vector<std::string> missing;
  for (const std::string_view name : names) {
    const ini::Entry* entry = flags.find(name);
    if (entry == nullptr || entry->value.empty())
      missing.push_back(std::format("--{}", name.substr(name.find('.') + 1)));
  }
  if (missing.empty()) return {};
  return refuse_flag("expected {}", join(missing, ", "));
}

/// Upstream takes no other name for a listener. `other_names`: what replaces those, if anything.
std::string with_addresses(const std::string& urls, std::string_view other_names = "") {
  std::vector<std::string> items = ini::split_list(urls);
  for (std::string& item : items) {
    auto url = ini::parse_url(item);
    if (!url || boards::parse_ip(url->address.ip)) continue;
    if (url->address.ip != "localhost" && other_names.empty()) continue;
    url->address.ip = url->address.ip == "localhost" ? "127.0.0.1" : other_names;
    item = url->to_string();
  }
  return join(items, ",");
}

Result<> apply_etcd_feature_gates(ComponentFlags& flags) {
  for (const std::string& gate : ini::split_list(flags.process_flag("feature-gates"))) {
    if (gate != "InitialCorruptCheck=true" && gate != "InitialCorruptCheck=false")
      return refuse_flag("--feature-gates={}: tripod supports only InitialCorruptCheck", gate);
    flags.set_default("etcd.experimental-initial-corrupt-check", gate.substr(gate.find('=') + 1));
  }
  return {};
}

/// Beyond upstream, a member takes its peer URL from --initial-cluster, and listens there.
Result<> set_etcd_defaults(ComponentFlags& flags) {
  const auto value_of = [&](std::string_view name) { return flags.find(name)->value; };
  flags.set_default("etcd.name", "default");
  const std::string name = value_of("etcd.name");
  flags.set_default("etcd.data-dir", name + ".etcd");
  flags.set_default("node.data-dir", value_of("etcd.data-dir"));
  flags.set_default("node.roles", "etcd");
  flags.set_default("etcd.initial-cluster-token", "etcd-cluster");
  if (const ini::Entry* cluster = flags.find("etcd.initial-cluster")) {
    for (const std::string& member : ini::split_list(cluster->value)) {
      if (member.starts_with(name + "="))
        flags.set_default("etcd.initial-advertise-peer-urls", member.substr(name.size() + 1));
    }
  }
  flags.set_default("etcd.initial-advertise-peer-urls", "http://localhost:2380");
  const std::string peer_urls = value_of("etcd.initial-advertise-peer-urls");
  flags.set_default("etcd.initial-cluster", name + "=" + peer_urls);
  flags.set_default("etcd.listen-peer-urls", with_addresses(peer_urls, "0.0.0.0"));
  if (flags.find("etcd.listen-client-urls") != nullptr)
    TRY(require_flags(flags, {"etcd.advertise-client-urls"}));
  flags.set_default("etcd.advertise-client-urls", "http://localhost:2379");
  flags.set_default("etcd.listen-client-urls", "http://localhost:2379");
  for (ini::Entry& entry : flags.entries) {
    if (entry.key.starts_with("listen-")) entry.value = with_addresses(entry.value);
  }
  const std::string level = flags.process_flag("log-level", "info");
  const std::array<std::string_view, 6> levels = {"debug", "info",  "warn",
                                                  "error", "panic", "fatal"};
  if (!std::ranges::contains(levels, level))
    return refuse_flag("--log-level={}: expected one of {}", level, join(levels, ", "));
  flags.set_default("node.log-level", level == "warn"                       ? "warning"
                                      : level == "debug" || level == "info" ? level
                                                                            : "error");
  return apply_etcd_feature_gates(flags);
}

/// Returns the address to listen at.
Result<std::string> set_kubernetes_defaults(ComponentFlags& flags, Component component) {
  const auto verbosity = to_number<int>(flags.process_flag("v", "0"));
  if (!verbosity) return refuse_flag("--v={}: expected a number", flags.process_flag("v"));
  flags.set_default("node.log-level", *verbosity >= debug_verbosity_min ? "debug" : "info");
  // It stores nothing there, and must not take the records of a board on this machine for its own.
  flags.set_default(
      "node.data-dir",
      std::format("/var/run/kubernetes/{}", names_of(component).at(std::to_underlying(component))));
  std::string bind = flags.process_flag("bind-address", "0.0.0.0");
  if (!boards::parse_ip(bind))
    return refuse_flag("--bind-address={}: expected an IP address", bind);
  return bind;
}

Result<ComponentConfig> configure_apiserver(ComponentFlags flags, const HostFacts& host) {
  const std::string bind = TRY(set_kubernetes_defaults(flags, Component::apiserver));
  TRY(require_flags(flags, {"apiserver.etcd-servers", "apiserver.tls-cert-file",
                            "apiserver.tls-private-key-file", "apiserver.client-ca-file"}));
  const auto is_unspecified = [](const std::string& ip) { return ip == "0.0.0.0" || ip == "::"; };
  std::string advertised = flags.process_flag("advertise-address", bind);
  if (is_unspecified(advertised)) advertised = is_unspecified(bind) ? host.address : bind;
  if (advertised.empty())
    return refuse_flag("expected --advertise-address, because this machine has no default route");
  if (!boards::parse_ip(advertised))
    return refuse_flag("--advertise-address={}: expected an IP address", advertised);
  flags.set_default("apiserver.bind-address", advertised);
  flags.set_default("apiserver.secure-port", "6443");
  flags.set_default("apiserver.service-cluster-ip-range", "10.0.0.0/24");
  flags.set_default("controller-manager.cluster-cidr", "");
  flags.set_default("node.roles", "apiserver");
  Config config = TRY(load_entries(flags.entries));
  const os::Address listen{bind, config.apiserver.options.secure_port};
  return ComponentConfig{std::move(config), listen};
}

/// tripod runs all its controllers, also the two that upstream leaves off by default.
Result<> check_controllers_flag(const ComponentFlags& flags) {
  constexpr std::array<std::string_view, 5> running = {"*", "bootstrapsigner",
                                                       "bootstrap-signer-controller",
                                                       "tokencleaner", "token-cleaner-controller"};
  const std::string given = flags.process_flag("controllers", "*");
  const std::vector<std::string> names = ini::split_list(given);
  const auto runs = [&](const std::string& name) { return std::ranges::contains(running, name); };
  if (std::ranges::contains(names, "*") && std::ranges::all_of(names, runs)) return {};
  return refuse_flag("--controllers={}: tripod always runs all its controllers; expected *", given);
}

Result<> set_manager_defaults(ComponentFlags& flags) {
  TRY(check_controllers_flag(flags));
  const bool allocates = flags.process_flag("allocate-node-cidrs") == "true";
  if (allocates) TRY(require_flags(flags, {"controller-manager.cluster-cidr"}));
  if (ini::Entry* range = flags.find("controller-manager.cluster-cidr"); range && !allocates) {
    flags.warnings.emplace_back("--cluster-cidr has no effect without --allocate-node-cidrs");
    range->value.clear();
  }
  flags.set_default("controller-manager.local-volume-dir", "");
  return {};
}

Result<TlsFiles> pair_of_flags(const ComponentFlags& flags, std::string_view certificate,
                               std::string_view key) {
  TlsFiles files{flags.process_flag(certificate), flags.process_flag(key)};
  if (files.certificate.empty() == files.key.empty()) return files;
  return refuse_flag("expected both --{} and --{}, or neither", certificate, key);
}

Result<ComponentConfig> configure_elected(Component component, ComponentFlags& flags) {
  const bool is_manager = component == Component::controller_manager;
  ComponentConfig out{.root_ca_file = flags.process_flag("root-ca-file"),
                      .master = flags.process_flag("master")};
  out.listen.ip = TRY(set_kubernetes_defaults(flags, component));
  const std::string port = flags.process_flag("secure-port", is_manager ? "10257" : "10259");
  if (!to_number<std::uint16_t>(port))
    return refuse_flag("--secure-port={}: expected a port, or 0 for none", port);
  out.listen.port = *to_number<std::uint16_t>(port);
  out.serving_files = TRY(pair_of_flags(flags, "tls-cert-file", "tls-private-key-file"));
  out.signing_files =
      TRY(pair_of_flags(flags, "cluster-signing-cert-file", "cluster-signing-key-file"));
  if (const auto server = parse_endpoint(out.master);
      !out.master.empty() && (!server || !server->tls))
    return refuse_flag("--master={}: expected https://HOST:PORT", out.master);
  TRY(require_flags(flags, {"kubelet.kubeconfig"}));
  if (is_manager) TRY(set_manager_defaults(flags));
  flags.set_default("controller-manager.cluster-cidr", "");
  // The default is only compared with --cluster-cidr, so it must overlap none.
  flags.set_default("apiserver.service-cluster-ip-range", "240.0.0.0/24");
  out.config.sources = TRY(ini::read(config_keys(), flags.entries, &out.config));
  TRY(find_elected_contradictions(out.config).result());
  out.config.roles = {is_manager ? Role::controller_manager : Role::scheduler};
  return out;
}

}  // namespace

Result<ComponentConfig> configure_component(Component component, ComponentFlags flags,
                                            const HostFacts& host) {
  std::string name = lower(host.name);
  std::ranges::replace(name, '_', '-');
  flags.set_default("node.name", name);
  ComponentConfig out;
  if (component == Component::etcd) {
    TRY(set_etcd_defaults(flags));
    out.config = TRY(load_entries(flags.entries));
  } else if (component == Component::apiserver) {
    out = TRY(configure_apiserver(flags, host));
  } else {
    out = TRY(configure_elected(component, flags));
  }
  out.warnings = std::move(flags.warnings);
  return out;
}

}  // namespace tripod::node
