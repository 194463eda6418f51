#pragma once
// Which of the pods that it is given a node can keep. Pure.

#include <optional>

#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/pods/view.h"

namespace tripod::kubelet {

/// Why it cannot; nothing: it can. `used`: what the node's other pods have asked for, "pods" for
/// their number. `allocatable`: what the node has for them; null: not known yet.
std::optional<Reason> refusal_of(const json::Value& pod, const kube::Amounts& used,
                                 const json::Value* allocatable);

/// Both want the same port of the node, at the same address.
bool share_host_port(const json::Value& pod, const json::Value& other);
/// What the later one of two such pods is told.
Reason port_refusal();

}  // namespace tripod::kubelet
