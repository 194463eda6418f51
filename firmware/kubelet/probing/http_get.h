#pragma once
// The request of an httpGet probe or hook. Images are tested against Kubernetes' kubelet, so this
// sends what Go's client sends, and accepts the heads that Go accepts. Each request has its own
// connection, which makes that leniency harmless. Loop thread only.

#include "platform/async/task.h"
#include "platform/https/url.h"
#include "platform/json/json.h"
#include "platform/os/board.h"

namespace tripod::kubelet {

struct HttpGetResponse {
  int status = 0;  // of the last response; 0 until its head has come
  Bytes body;      // its first 10 KiB
};

/// `path` may have a query and characters that need escaping.
https::Url probe_url(std::string host, std::uint16_t port, bool tls, std::string_view path);

/// Tries each address of `host`, which may be a name.
Task<Result<std::unique_ptr<os::Stream>>> connect_to_host(os::World world, std::string host,
                                                          std::uint16_t port);

/// Follows the redirects that keep the host. `action` is the field httpGet, for its headers. A hook
/// for a server without TLS is sent by plain HTTP, without an Authorization header.
Task<Result<>> http_get(os::World world, https::Url url, const json::Value* action, bool is_hook,
                        HttpGetResponse* response);

}  // namespace tripod::kubelet
