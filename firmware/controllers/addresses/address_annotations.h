#pragma once
// The annotations of MetalLB, Cilium and kube-vip by which a Service asks for its load balancer
// addresses. Each holds a list with commas.

#include <string_view>

namespace tripod::controllers {

/// The first one that a Service has counts.
inline constexpr std::string_view address_annotations[] = {
    "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs", "lbipam.cilium.io/ips",
    "io.cilium/lb-ipam-ips", "kube-vip.io/loadbalancerIPs"};

}  // namespace tripod::controllers
