#pragma once
// The claims of a cluster, from the objects of its API. Pure.

#include "firmware/protocol/claims.h"
#include "firmware/protocol/volume_report.h"

namespace tripod::health {

/// "false" on a claim keeps its files out of the repository.
inline constexpr std::string_view backup_annotation = "tripod.dev/backup";
inline constexpr std::string_view pause_annotation = "tripod.dev/backup-pause";
/// With "true", it is no problem that a claim has lost all its data.
inline constexpr std::string_view may_be_empty_annotation = "tripod.dev/may-be-empty";

/// From the lists of PersistentVolumeClaims, PersistentVolumes and replicated volumes.
protocol::ClaimListing parse_claims(const json::Value& claims, const json::Value& volumes,
                                    const protocol::Volumes& replicated);
/// `nodes`: the list of all Nodes.
void note_absent_nodes(protocol::ClaimListing& listing, const json::Value& nodes);

}  // namespace tripod::health
