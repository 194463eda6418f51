// The configuration of CoreDNS: whatever it says, the translated settings are valid.

#include <array>

#include "firmware/kube/dns/corefile.h"
#include "firmware/kube/dns/settings.h"
#include "platform/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace tripod;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  json::Value config_map = json::Object();
  for (const char* key : {"a.server", "a.override"})
    json::set(config_map, {"data", key}, json::Value(text));
  const auto found = kube::translate_coredns(std::array<const json::Value*, 1>{&config_map});
  CHECK(kube::ForwardZones::parse(found.forward_zones, "cluster.local").has_value());
  CHECK(kube::FixedHosts::parse(found.hosts, "cluster.local").has_value());
  for (const auto* items : {&found.forward_zones, &found.hosts})
    for (const std::string& item : *items) CHECK(item.find_first_of("',") == std::string::npos);
  return 0;
}
