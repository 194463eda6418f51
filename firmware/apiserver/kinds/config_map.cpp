#include "firmware/apiserver/kinds/config_map.h"

#include <array>
#include <format>

#include "firmware/kube/dns/corefile.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::kinds {

void warn_of_config_map(const json::Value& config_map, const json::Value*,
                        std::vector<std::string>& warnings) {
  if (kube::name_of(config_map) != "coredns-custom" ||
      kube::namespace_of(config_map) != "kube-system")
    return;
  // If an answer's warnings exceed 4096 bytes, each is cut, and the command would be wrong.
  constexpr std::size_t text_bytes_max = 3500;
  const kube::CorednsTranslation translation = kube::translate_coredns(std::array{&config_map});
  const std::string command = translation.command();
  const std::string remedy =
      command.empty() || command.size() > text_bytes_max
          ? std::format("it has the settings {} and {}", kube::dns_forward_zones_setting,
                        kube::dns_hosts_setting)
          : "use its settings: " + command;
  warnings.push_back("the built-in DNS server does not read coredns-custom; " + remedy);
  std::size_t bytes = remedy.size();
  for (const std::string& each : translation.untranslated) {
    bytes += warnings.emplace_back("not translated: " + each).size();
    if (bytes <= text_bytes_max) continue;
    warnings.back() = "further parts are not translated";
    break;
  }
}

}  // namespace tripod::apiserver::kinds
