#include "firmware/kubelet/images/registry/places.h"

#include <format>

namespace tripod::kubelet {
namespace {

/// Asked without TLS. "127.example.com" is somebody else.
bool is_this_machine(std::string_view registry) {
  const std::string_view host = registry.substr(0, registry.rfind(':'));
  return host == "localhost" || registry == "[::1]" || host == "[::1]" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos);
}

}  // namespace

Result<std::vector<Repository::Place>> places_of(const Reference& reference,
                                                 const std::vector<RegistryPlace>& registries) {
  const std::string& name = reference.registry;
  const https::Url own =
      TRY(https::parse_web_url(std::format("{}://{}", is_this_machine(name) ? "http" : "https",
                                           name == "docker.io" ? "registry-1.docker.io" : name)));
  std::vector<Repository::Place> out;
  bool has_own = false;
  for (const RegistryPlace& each : registries) {
    if (each.registry != name && each.registry != "*") continue;
    for (const std::string& text : each.urls) {
      https::Url url = TRY(https::parse_web_url(text));
      const bool is_own = url.path == "/" && ((authority_of(url) == name && name != "docker.io") ||
                                              (url.host == own.host && url.port == own.port));
      has_own = has_own || is_own;
      out.push_back(
          {std::move(url), reference.repository, is_own ? "" : name, each.gets_credentials});
    }
  }
  if (!has_own) out.push_back({own, reference.repository, ""});
  return out;
}

}  // namespace tripod::kubelet
