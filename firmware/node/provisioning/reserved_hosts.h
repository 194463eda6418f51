#pragma once
// The names of the control plane, which no Ingress may have (firmware/kube/local_hosts.h).

#include <string>
#include <vector>

#include "firmware/etcd/member.h"
#include "firmware/node/config/config.h"

namespace tripod::node {

/// Those of this board and the other members, witnesses included, the cluster's domain, and all
/// names in the API server's certificate. `member` is null with an external etcd.
std::vector<std::string> reserved_hosts(const Config& config, const etcd::Member* member,
                                        const std::string& api_certificate_pem);

}  // namespace tripod::node
