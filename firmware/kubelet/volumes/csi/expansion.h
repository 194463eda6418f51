#pragma once
// The node's step in growing a volume, between the external resizer and the claim's status. Pure.

#include "firmware/kube/object.h"
#include "platform/json/json.h"

namespace tripod::kubelet::csi {

/// The size to which the node has to grow the volume; 0 if it is not the node's turn.
std::int64_t pending_size_bytes(const json::Value& claim, const json::Value& persistent);

/// Tells the resizer that the node has begun. False if that changes nothing.
bool mark_in_progress(json::Value& claim);

/// The claim after the driver has refused to grow it. `Infeasible` lets the resizer take a smaller
/// size from the claim's owner.
json::Value failed_claim(json::Value claim, std::int64_t size_bytes, const Error& error,
                         WallTime now);

/// The claim with the status that it has after the node has grown it.
json::Value expanded_claim(json::Value claim, const json::Value& persistent);

}  // namespace tripod::kubelet::csi
