#include "firmware/management/diagnostics/shared_settings.h"

#include <format>

#include "platform/base/hash/sha256.h"

namespace tripod::management {
namespace {

constexpr std::string_view shared_prefixes[] = {"alerts.",
                                                "apiserver.",
                                                "backup.",
                                                "controller-manager.",
                                                "ingress.",
                                                "network.",
                                                "registries.",
                                                "outgoing.",
                                                "scheduler.",
                                                "services.",
                                                "storage.",
                                                "update.",
                                                "etcd.auto-compaction-",
                                                "etcd.election-timeout",
                                                "etcd.heartbeat-interval",
                                                "etcd.quota-backend-bytes",
                                                "kubelet.cluster-",
                                                "kubelet.fencing",
                                                "node.self-heal"};

/// A board's own addresses, keys and folders, and limits that depend on its hardware.
constexpr std::string_view individual_prefixes[] = {
    "apiserver.audit-log-max", "apiserver.bind-address",
    "apiserver.etcd-",         "apiserver.kubelet-client-",
    "apiserver.max-",          "apiserver.proxy-client-",
    "apiserver.secure-port",   "apiserver.service-account-key-file",
    "apiserver.tls-",          "backup.restic-disk-",
    "backup.restic-memory-",   "network.cni-",
    "network.dns-queries-",    "storage.resync-"};

}  // namespace

bool is_shared_setting(std::string_view name) {
  const auto matches = [&](std::string_view prefix) { return name.starts_with(prefix); };
  return std::ranges::any_of(shared_prefixes, matches) &&
         std::ranges::none_of(individual_prefixes, matches);
}

std::vector<protocol::SettingDigest> shared_settings(const Profile& profile,
                                                     const node::Config& config) {
  std::vector<protocol::SettingDigest> digests;
  for (const ini::Setting& setting : node::config_keys()) {
    const void* field = reinterpret_cast<const char*>(&config) + setting.field.offset;
    const std::string name = std::format("{}.{}", setting.section, setting.key);
    if (!is_shared_setting(name)) continue;
    std::string value(config.sources.text(&config, field));
    if (value == setting.fallback) continue;
    if (setting.kind == ini::Kind::path) value = profile.text_of(ini::text_field(setting, &config));
    digests.push_back({name, to_hex(sha256(name + value)).substr(0, 8)});
  }
  return digests;
}

}  // namespace tripod::management
