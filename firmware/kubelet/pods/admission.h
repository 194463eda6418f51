#pragma once
// Which of the pods that it is given a node can keep. Pure.

#include <optional>

#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/pods/view.h"

namespace tripod::kubelet {

/// Why it cannot; nothing: it can. `used`: what the node's other pods have asked for, "pods" for
/// their number. `allocatable`: what the node has for them; null: not known yet.
std::optional<Reason> refusal_of(const json::Value& pod, const kube::Amounts& used,
                                 const json::Value* allocatable,
                                 const std::vector<std::string>& unsafe_sysctls = {});

/// Both want the same port of the node, at the same address.
bool share_host_port(const json::Value& pod, const json::Value& other);
/// What the later one of two such pods is told.
Reason port_refusal();

inline constexpr std::size_t containers_max = 256;
inline constexpr std::size_t volumes_max = 512;
inline constexpr std::size_t mounts_max = 2048;  // of all containers together

/// Fails with `too_large` above one of these. Such a pod waits and is not rejected: its controller
/// would replace a rejected one at once, again and again.
Result<> check_counts(const json::Value& pod);

}  // namespace tripod::kubelet
