#pragma once
// The steps that only a cluster with an external etcd needs.

#include "firmware/operations/cluster/membership.h"

namespace tripod::operations {

/// The settings for the board `member`, which is to serve the API: its own if `target` has some.
Task<Result<Profile>> profile_for_api_server(Context* context, const Cluster* cluster,
                                             Member member, Board target);
/// Makes `target` that board, and waits until the cluster has recorded it.
Task<Result<>> add_api_server(Context* context, const Cluster* cluster, Member member, Board target,
                              const JoinOptions* options);

/// Gives each API server that answers the present members of etcd, if it has others.
Task<Result<>> update_etcd_servers(Context* context);

/// While etcd has no quorum, so that they cannot fill their caches again before a recovery takes
/// the revision back.
Task<Result<>> restart_api_servers(Context* context, const Cluster* cluster);
/// Returns at once unless `survivor` is an etcd board, which needs an API server to add members.
Task<Result<>> wait_for_api_server(Context* context, Board survivor);

}  // namespace tripod::operations
