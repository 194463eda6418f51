#include "firmware/node/provisioning/reserved_hosts.h"

#include <algorithm>

#include "firmware/kube/ingress/host_claims.h"
#include "firmware/kube/object.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/pki/authority.h"

namespace tripod::node {

std::vector<std::string> reserved_hosts(const Config& config, const Credentials& credentials,
                                        os::World world, const etcd::Member* member) {
  std::vector<std::string> hosts = kube::board_hosts(config.name);
  std::ranges::move(kube::board_hosts(world.board.hostname()), std::back_inserter(hosts));
  hosts.push_back(config.kubelet.options.cluster_domain);
  if (member != nullptr) {
    for (const etcd::Member::Neighbour& other : member->neighbours())
      std::ranges::move(kube::board_hosts(other.name), std::back_inserter(hosts));
  }
  if (const auto facts = pki::describe(credentials.apiserver->now->options().certificate_pem)) {
    for (const std::string& name : facts->names) hosts.push_back(pki::comparable(name));
  }
  std::erase_if(hosts, [](const std::string& host) {
    return kube::local_zone_of(host) == kube::LocalZone::none;
  });
  return hosts;
}

Task<void> publish_reserved_hosts(const Config* config, const Credentials* credentials,
                                  os::World world, kube::Client* api) {
  constexpr Duration poll_interval = std::chrono::seconds(30);
  constexpr Duration retry_delay = std::chrono::seconds(1);
  const std::string name_space(kube::local_hosts_namespace);
  const std::string name(kube::local_hosts_name);
  const std::string key = std::string(kube::reserved_hosts_prefix) + config->name;
  Duration pause{};
  do {
    const std::string hosts = join(reserved_hosts(*config, *credentials, world, nullptr), ",");
    auto table = co_await api->get(kube::resources::config_maps, name_space, name);
    if (table && kube::annotation(*table, key) != hosts) {
      kube::set_annotation(*table, key, hosts);
      table = co_await api->update(kube::resources::config_maps, std::move(*table));
    }
    pause = table ? poll_interval : retry_delay;
  } while (co_await async::sleep_for(world.clock, pause));
}

}  // namespace tripod::node
