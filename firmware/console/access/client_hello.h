#pragma once
// Looks at the first bytes of a connection before anybody answers: the console's port also takes
// plain HTTP, and the name that a TLS client asks for chooses the certificate.

#include "platform/async/task.h"
#include "platform/os/network.h"
#include "platform/quota/door.h"

namespace tripod::console {

struct ClientHello {
  bool is_tls = false;
  std::string server_name = {};  // empty unless the first record has one (RFC 6066, section 3)
};

/// Without a value while more bytes are needed, which are at most one TLS record. Pure.
std::optional<ClientHello> parse_client_hello(BytesView start);

struct PeekedStream {
  ClientHello hello;
  std::unique_ptr<os::Stream> stream;  // not started; it delivers all bytes from the first on
};

/// `door` bounds the clients that have not sent enough yet. Loop thread only.
Task<Result<PeekedStream>> peek_client_hello(os::Clock* clock, quota::Door* door,
                                             std::unique_ptr<os::Stream> lower);

}  // namespace tripod::console
