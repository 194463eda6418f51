#pragma once
// How a pod finds others by name: the files /etc/hosts, /etc/hostname and /etc/resolv.conf of its
// containers. Pure.

#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kubelet {

/// "web-0"
std::string host_name_of(const json::Value& pod);
/// What its programs hear: the same, or, where the pod wants it, with the domain:
/// "web-0.web.default.svc.cluster.local".
std::string full_host_name_of(const json::Value& pod, std::string_view cluster_domain);
inline constexpr std::size_t host_name_bytes_max = 64;

/// `machines`: the node's own file, for pods on its network.
std::string hosts_text(const json::Value& pod, const std::vector<std::string>& ips,
                       std::string_view cluster_domain, std::string_view machines);

/// By its dnsPolicy.
bool uses_cluster_dns(const json::Value& pod);
/// `machines`: the node's own file. Without a DNS of the cluster, pods use what the node does.
std::string resolver_text(const json::Value& pod, const std::vector<std::string>& cluster_dns,
                          std::string_view cluster_domain, std::string_view machines);

}  // namespace tripod::kubelet
