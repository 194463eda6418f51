#pragma once
// The node's step in growing a volume, between the external resizer and the claim's status. Pure.

#include "platform/json/json.h"

namespace tripod::kubelet::csi {

/// The size to which the node has to grow the volume; 0 if it is not the node's turn.
std::int64_t pending_size_bytes(const json::Value& claim, const json::Value& persistent);

/// The claim with the status that it has after that.
json::Value expanded_claim(json::Value claim, const json::Value& persistent);

}  // namespace tripod::kubelet::csi
