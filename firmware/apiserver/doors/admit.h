#pragma once
// What policies and webhooks say to a connection before it is made.

#include "firmware/apiserver/request/parsed_request.h"
#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

/// PodExecOptions, NodeProxyOptions and so on, as the request says them; null: it is no connection,
/// but a log that is read.
json::Value connect_options(const ParsedRequest& request, const Resource& row);

/// Asks those that want to hear of CONNECT.
Task<kube::Outcome<>> admit_connection(const Backend* backend, const ParsedRequest* request,
                                       const Identity* identity,
                                       admission::Consultation* consultation);

}  // namespace tripod::apiserver
