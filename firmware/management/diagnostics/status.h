#pragma once
// Collects the answer to GET /v1/status. Loop thread only; files are read on the storage lane.

#include "firmware/management/diagnostics/profile_cache.h"
#include "firmware/management/operating_system.h"
#include "platform/http/message.h"
#include "platform/json/json.h"
#include "platform/os/board.h"

namespace tripod::management {

Task<protocol::Status> read_status(os::World world, const OperatingSystem* system, Layout layout,
                                   HostFacts facts, ProfileCache* cache);
/// A request to the server's local port. Null if the answer is no JSON, or if there is none.
Task<json::Value> ask_server(os::World world, os::Address address, http::RequestHead head,
                             Bytes body = {});

}  // namespace tripod::management
