#pragma once
// The claims of a cluster, from the objects of its API. Pure.

#include "firmware/protocol/claims.h"
#include "firmware/protocol/volume_report.h"

namespace tripod::node {

/// From the lists of PersistentVolumeClaims, PersistentVolumes and replicated volumes.
protocol::ClaimListing parse_claims(const json::Value& claims, const json::Value& volumes,
                                    const protocol::Volumes& replicated);
/// `nodes`: the list of all Nodes.
void note_absent_nodes(protocol::ClaimListing& listing, const json::Value& nodes);

}  // namespace tripod::node
