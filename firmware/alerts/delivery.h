#pragma once
// Sends one request to a server outside the cluster. Loop thread only.

#include "firmware/alerts/formats.h"
#include "platform/https/outgoing.h"
#include "platform/os/board.h"

namespace tripod::alerts {

/// Returns the body of a success. An error has the server's reason, without the request's secrets.
/// It is `invalid` if the server has answered.
Task<Result<Bytes>> deliver(os::World world, WebRequest request, https::Outgoing outgoing);

Task<Result<>> deliver_alerts(os::World world, Options options,
                              std::vector<protocol::AlertRecord> alerts);
Task<Result<>> deliver_heartbeat(os::World world, Options options);

protocol::AlertRecord make_test_alert(std::string board, WallTime now);

}  // namespace tripod::alerts
