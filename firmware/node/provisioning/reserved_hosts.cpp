#include "firmware/node/provisioning/reserved_hosts.h"

#include <algorithm>

#include "firmware/kube/local_hosts.h"
#include "platform/pki/authority.h"

namespace tripod::node {

std::vector<std::string> reserved_hosts(const Config& config, const etcd::Member* member,
                                        const std::string& api_certificate_pem) {
  std::vector<std::string> hosts = kube::board_hosts(config.name);
  hosts.push_back(config.kubelet.options.cluster_domain);
  if (member != nullptr) {
    for (const etcd::Member::Neighbour& other : member->neighbours())
      std::ranges::move(kube::board_hosts(other.name), std::back_inserter(hosts));
  }
  if (const auto facts = pki::describe(api_certificate_pem)) {
    for (const std::string& name : facts->names) hosts.push_back(pki::comparable(name));
  }
  return hosts;
}

}  // namespace tripod::node
