#pragma once
// The TLS contexts of a board, in the form that the HTTP server and the peer transport take.

#include <memory>
#include <string>

#include "firmware/etcd/options.h"
#include "firmware/node/credentials.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::node {

inline auto accept_with(os::World world, Credentials::Context context, quota::Door* door) {
  return [world, context, door](std::unique_ptr<os::Stream> lower) {
    return tls::accept(world, context->now, std::move(lower), door);
  };
}

inline etcd::PeerTls peer_tls(os::World world, const Credentials& credentials, quota::Door* door) {
  if (!credentials.peer_server) return {};
  return {accept_with(world, credentials.peer_server, door),
          [world, context = credentials.peer_client](std::unique_ptr<os::Stream> lower,
                                                     std::string host) {
            return tls::connect(world, context->now, std::move(lower), std::move(host));
          },
          [](const os::Stream& stream) {
            // One that cannot be read names nobody.
            return pki::describe(tls::peer_certificate(stream)).value_or(pki::CertificateFacts{});
          }};
}

}  // namespace tripod::node
