#pragma once
// A peer without a certificate is a stranger, with a small share of the board's memory. A handler
// that has authenticated one of its requests, for example by a bearer token, moves that request to
// the share of the user.

#include <string_view>

#include "platform/http/message.h"

namespace tripod::http {

/// From now on the head, body and response of `exchange` count in the share of `user`, and
/// `exchange.peer().owner` is that user. Other requests on the connection stay the stranger's. Does
/// nothing if the peer is no stranger. To be called before the body is read.
void charge_to_user(Exchange& exchange, std::string_view user);

}  // namespace tripod::http
