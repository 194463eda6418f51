#pragma once
// Translates between clients that speak WebSocket, as kubectl does since 1.31 and the libraries for
// Python and JavaScript always did, and kubelets that speak only SPDY/3.1. In the protocols
// *channel.k8s.io each message begins with the number of a stream; kubectl's port-forward puts SPDY
// itself into messages.

#include <memory>

#include "firmware/apiserver/request/request_info.h"
#include "firmware/kube/status.h"
#include "platform/http/message.h"

namespace tripod::apiserver {

enum class Translation : std::uint8_t {
  none,
  commands,
  ports,
  port_channels,  // two channels for each port of the query
  bytes,          // a plain answer as binary messages, for browsers
  base64,         // the same as messages of text
};

/// What is to be translated of a request: what the client offers and kubelets do not understand.
Translation translation_of(const http::Headers& asked, bool forwards_ports);
/// The same for a log, which a client may read as messages. Fails when it offers only unknown
/// protocols.
kube::Outcome<Translation> log_translation_of(const http::Headers& asked);
/// The fields that a kubelet is asked with instead of WebSocket's.
void ask_for_spdy(Translation translation, http::Headers& headers);

/// Answers the upgrade, and speaks until one side has ended. `node` has changed to SPDY, or sends
/// what becomes messages; `asked` says which streams there are.
Task<void> translate(Translation translation, const Query* asked, http::Exchange* client,
                     http::Call* node);

}  // namespace tripod::apiserver
