#pragma once
// Sets up connections to servers outside the cluster. Every such client does it here.
//
//   http::NetworkTransport server(world.executor, world.clock, world.network,
//                                 CO_TRY(co_await https::prepare_route(world, outgoing, url)));

#include "platform/http/network_transport.h"
#include "platform/https/outgoing.h"
#include "platform/https/url.h"
#include "platform/os/board.h"
#include "platform/tls/context.h"

namespace tripod::https {

inline constexpr std::size_t ca_file_bytes_max = 4 * 1024 * 1024;

using ClientContext = std::shared_ptr<const tls::Context>;

/// For a command without a tripod.ini. It reads SSL_CERT_FILE, and HTTPS_PROXY, HTTP_PROXY and
/// NO_PROXY in upper or else lower case. A proxy replaces that of `outgoing`; the others add to it.
Outgoing outgoing_from_environment(const os::Board& board, Outgoing outgoing = {});

/// Moves the content of `cluster_ca_files` into `cluster_ca_pem`. It blocks if there are any.
Outgoing with_cluster_cas(os::Storage& storage, Outgoing outgoing);

/// A CA in `own` replaces those of `outgoing`. Without one, this blocks: it reads about 150
/// certificates. The system's file may be absent if there are other CAs. Without `own.alpn` the
/// context offers HTTP/1.1. All CAs but the system's and the cluster's allow a server's name in its
/// common name.
Result<ClientContext> open_context(os::World world, const Outgoing& outgoing,
                                   tls::Options own = {});

/// The options of a transport to the server of `url`, through the proxy if one applies. `context`
/// may be null for http. The certificate must have `server_name`, by default the URL's host.
Result<http::NetworkOptions> route_to(os::World world, const Outgoing& outgoing, const Url& url,
                                      ClientContext context, std::string server_name = {});

/// Both steps, the first on the storage lane. Loop thread only.
Task<Result<http::NetworkOptions>> prepare_route(os::World world, Outgoing outgoing, Url url);

}  // namespace tripod::https
