#include "firmware/console/access/request_origin.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/pki/authority.h"

namespace tripod::console {

std::string host_of_authority(std::string_view authority) {
  const bool is_ipv6 = authority.starts_with('[');
  const std::size_t end = authority.find(is_ipv6 ? ']' : ':');
  if (is_ipv6 && end == std::string_view::npos) return "";
  const std::string_view host = is_ipv6 ? authority.substr(1, end - 1) : authority.substr(0, end);
  const std::string_view port = authority.substr(host.size() + (is_ipv6 ? 2 : 0));
  if (!port.empty() && (port[0] != ':' || !to_number<std::uint16_t>(port.substr(1)))) return "";
  const char* allowed = is_ipv6 ? "0123456789abcdef:." : "0123456789abcdefghijklmnopqrstuvwxyz-.";
  if (lower(host).find_first_not_of(allowed) != std::string::npos) return "";
  return pki::comparable(host);
}

Result<> check_origin(const http::RequestHead& request, std::string_view scheme,
                      std::span<const std::string> own_hosts) {
  const std::string host = host_of_authority(request.authority);
  if (host.empty() || !std::ranges::contains(own_hosts, host, pki::comparable))
    return fail(ErrorCode::denied,
                "The tripod console does not know the name in this address, and so refuses it. "
                "Open the console by the IP address of the cluster or of a board.");
  // Browsers leave the header out of a GET to the page's own origin.
  if (request.method == "GET" && !request.headers.has("origin")) return {};
  if (lower(request.headers.get("origin")) ==
      lower(std::format("{}://{}", scheme, request.authority)))
    return {};
  return fail(ErrorCode::denied, "expected the Origin of the console's own page");
}

}  // namespace tripod::console
