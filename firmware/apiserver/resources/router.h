#pragma once
// Which resource serves a request. Every resource request that this server answers itself passes
// here after authorization: objects, watches, proxies and usage metrics. Pure.

#include "firmware/apiserver/catalog/catalog.h"
#include "firmware/apiserver/request/parsed_request.h"

namespace tripod::apiserver {

/// The row of `catalog` that has the request's group, version and resource, and that serves its
/// verb and subresource in the scope that was authorized. 404 for a path that no method is served
/// at, 405 for another method. `request` is a resource request.
kube::Outcome<const Resource*> find_route(const Catalog& catalog, const ParsedRequest& request);

}  // namespace tripod::apiserver
