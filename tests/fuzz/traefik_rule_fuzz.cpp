// The rules of IngressRoutes: an alternative without a host is never overlooked.

#include <cstdint>

#include "firmware/apiserver/admission/plugins/traefik_rule.h"
#include "platform/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using tripod::apiserver::admission::parse_traefik_rule;
  const std::string text(reinterpret_cast<const char*>(data), size);
  const auto rule = parse_traefik_rule(text);
  CHECK(!rule.is_limited_to_hosts || (!rule.hosts.empty() && !rule.is_plain_path));
  CHECK(!parse_traefik_rule(text + " || Path(`/`)").is_limited_to_hosts);
  return 0;
}
