#pragma once
// Keeps other web pages out: the Host check against DNS rebinding, the Origin check against
// cross-site requests. Pure.

#include <span>

#include "platform/http/message.h"

namespace tripod::console {

/// The host of "HOST", "HOST:PORT" or "[IPV6]:PORT", as pki::comparable() writes it; else empty.
std::string host_of_authority(std::string_view authority);
/// `scheme`: http or https. Fails with `denied`.
Result<> check_origin(const http::RequestHead& request, std::string_view scheme,
                      std::span<const std::string> own_hosts);

}  // namespace tripod::console
