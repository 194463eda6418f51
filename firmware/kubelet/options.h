#pragma once
// What a node is told about itself. Names as in the original's KubeletConfiguration.

#include <cstdint>
#include <string>
#include <vector>

namespace tripod::kubelet {

struct Options {
  std::string node_name;
  std::vector<std::string> node_ips;  // where the API server finds it
  std::uint16_t port = 10250;
  std::string folder;      // on the disk: "/var/lib/tripod/kubelet"
  std::string run_folder;  // in memory, and gone with the power: "/run/tripod/..."
  std::string log_folder = "/var/log/pods";
  std::vector<std::string> cluster_dns;
  std::string cluster_domain = "cluster.local";
  std::int64_t max_pods = 110;
  std::string version;  // of this program
};

}  // namespace tripod::kubelet
