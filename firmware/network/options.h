#pragma once
// What a node is told about its network: section [network], and what follows from the others.

#include <cstdint>
#include <string>
#include <vector>

namespace tripod::kube {
struct Quarantine;
}

namespace tripod::network {

enum class Tunnel : std::uint8_t {
  automatic,  // to nodes that are in none of this node's networks
  always,
};

struct Options {
  std::string node_name;
  std::vector<std::string> node_ips;
  bool services = true;               // false: something else carries them, as kube-proxy does
  bool policies = true;               // likewise
  bool dns = true;                    // likewise
  int dns_queries_per_second = 2000;  // of one pod
  std::vector<std::string> dns_forward_zones = {};  // as written; kube/dns/settings.h reads them
  std::vector<std::string> dns_hosts = {};          // likewise
  Tunnel tunnel = Tunnel::automatic;
  std::string cni_conf_dir = "/etc/cni/net.d";
  std::vector<std::string> cni_bin_dir = {"/opt/cni/bin", "/usr/lib/cni"};
  std::string folder;          // on the disk, for what CNI plugins have said
  std::string view_file = {};  // in memory (saved_view.h); empty: there is none
  std::string cluster_domain = "cluster.local";
  std::string resolv_conf = "/etc/resolv.conf";
  std::uint16_t kubelet_port = 10250;
  /// TCP ports of the control plane. No hostPort and no external IP may take them.
  std::vector<std::uint16_t> reserved_ports = {};
  const kube::Quarantine* quarantine = nullptr;  // of the board; outlives its user
};

}  // namespace tripod::network
