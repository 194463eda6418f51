#pragma once
// Translates the configuration of CoreDNS into the settings of the built-in DNS. Pure.
//
// It knows the plugins forward and hosts, and the plain uses of rewrite and template. Plugins that
// change no answer, such as cache and log, are skipped. Everything else is reported.

#include <span>
#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kube {

inline constexpr std::string_view dns_forward_zones_setting = "network.dns-forward-zones";
inline constexpr std::string_view dns_hosts_setting = "network.dns-hosts";

struct CorednsTranslation {
  // The items of the two settings. They are valid, and fit into a line of tripod.ini.
  std::vector<std::string> forward_zones = {};
  std::vector<std::string> hosts = {};
  /// For people: "lan.server:3: the plugin file has no equivalent".
  std::vector<std::string> untranslated = {};

  /// The `tripod config set` for a shell. Empty if there are no items.
  std::string command() const;
};

/// Reads the key Corefile, and the keys *.server and *.override that k3s imports from
/// coredns-custom. Other keys count only as files of the plugin hosts.
CorednsTranslation translate_coredns(std::span<const json::Value* const> config_maps);

}  // namespace tripod::kube
