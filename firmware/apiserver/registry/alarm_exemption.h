#pragma once
// Which objects are written although etcd is full. Pure.

#include "firmware/apiserver/catalog/resource.h"
#include "firmware/etcd/api/messages.h"

namespace tripod::apiserver {

/// Exempt is what keeps the API reachable and the controllers running, and what completes a
/// deletion: the owner needs all of that to make room.
etcd::AlarmExemption alarm_exemption(const Resource& resource, const json::Value& object);

}  // namespace tripod::apiserver
