#pragma once
// What a node decides about the objects of a cluster: the pure parts of the kubelet and of the
// network, called in the order in which those call them. Nothing is started.

#include "tests/property/cluster.h"

namespace tripod::property {

/// Admits each pod that has a node, makes its volumes, environments and bundles, and reports it as
/// running. Returns the number of pods that it has seen.
std::size_t run_kubelet(Cluster& cluster, Budget& budget);
/// Packet filter rules and DNS answers for all Services, host ports and NetworkPolicies.
void run_network(Cluster& cluster, Budget& budget);

}  // namespace tripod::property
