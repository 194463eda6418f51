#pragma once
// What a node says to a pod by itself: cordon, name, taints, labels, ports, room and features.
// Upstream's filters NodeUnschedulable, NodeName, TaintToleration, NodeAffinity, NodePorts,
// NodeResourcesFit and NodeDeclaredFeatures. Pure.

#include <string>
#include <vector>

#include "firmware/scheduler/profile.h"

namespace tripod::scheduler {

/// An empty term matches nothing.
bool matches(const NodeTerm& term, const NodeInfo& node);
/// What is required there.
bool allows(const NodeAffinity& affinity, const NodeInfo& node);
/// nodeSelector and required node affinity allow the node.
bool selects(const PodInfo& pod, const NodeInfo& node);
/// A NodeSelector of the API allows the node.
bool allows(const json::Value& node_selector, const NodeInfo& node);
bool has_untolerated_taint(const NodeInfo& node, const PodInfo& pod);

bool conflict(const std::vector<HostPort>& used, const std::vector<HostPort>& wanted);

/// The plugins of this file, in the order in which they are asked.
inline constexpr Plugin node_plugins[] = {
    Plugin::node_unschedulable,    Plugin::node_name,  Plugin::taint_toleration,
    Plugin::node_affinity,         Plugin::node_ports, Plugin::node_resources_fit,
    Plugin::node_declared_features};
/// Why one of node_plugins keeps the pod from the node; empty if it does not.
std::vector<std::string> objections(Plugin plugin, const NodeInfo& node, const PodInfo& pod,
                                    const Profile& profile);
/// The node has as much in all as the pod asks for, whoever uses it now.
bool is_large_enough(const NodeInfo& node, const PodInfo& pod);

}  // namespace tripod::scheduler
