#pragma once
// The part of `tripod init` and `tripod adopt` that separates etcd from the API servers.

#include "firmware/operations/provisioning/init.h"

namespace tripod::operations {

/// Below a board's pki/: the files for an etcd with a CA of its own.
inline constexpr std::string_view foreign_etcd_folder = "external-etcd";

/// The most boards that the control plane can have, and as many as it has by default.
std::size_t control_plane_max(const protocol::TopologyOptions& options);
std::size_t usual_control_plane(const protocol::TopologyOptions& options);

/// Checks the options, reads the files that they name, and renames the boards that run only etcd.
Result<> apply_topology(os::World world, const protocol::InitCluster& request, ClusterPlan& plan);

/// The lines of [node] and of [apiserver] that only the external topology has.
std::string external_node_lines(const ClusterPlan& plan, std::size_t index);
std::string external_apiserver_lines(const ClusterPlan& plan, std::size_t index);

}  // namespace tripod::operations
