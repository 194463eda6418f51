#include "firmware/node/config/plausible.h"

#include <algorithm>
#include <format>

#include "firmware/node/config/board_settings.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

class PlausibilityCheck {
 public:
  PlausibilityCheck(const Config& config, const BoardSettings& settings)
      : config_(config), settings_(settings) {
    for (const boards::InterfacePlan& each : settings.network.interfaces) {
      own_.insert(own_.end(), each.addresses.begin(), each.addresses.end());
    }
  }

  ini::Problems check() {
    for (const boards::IpPrefix& address : own_) {
      if (auto good = boards::check_host(address); !good) {
        wrong(&config_.board.address, good.error().message);
      }
    }
    if (auto good = boards::check_gateways(settings_.network); !good) {
      wrong(&config_.board.gateway, good.error().message);
    }
    check_names();
    if (config_.has(Role::apiserver)) check_services();
    if (config_.has(Role::etcd)) check_member();
    // What DHCP will give, nobody knows yet.
    if (!settings_.network.has_dhcp()) check_listeners();
    return std::move(problems_);
  }

 private:
  void wrong(const void* field, std::string_view what, std::string_view for_form = {}) {
    add_problem(problems_, config_, field, what, for_form);
  }

  bool in_hosts(std::string_view name) const {
    return std::ranges::any_of(settings_.hosts, [&](const std::string& line) {
      return line.ends_with(std::format(" {}", name));
    });
  }

  void check_names() {
    if (settings_.network.has_dhcp() || !settings_.nameservers.empty()) return;
    for (const std::string& server : settings_.ntp_servers) {
      if (boards::parse_ip(server) || in_hosts(server)) continue;
      wrong(&config_.board.ntp_servers,
            std::format("\"{}\": no DNS server to resolve it; expected an address, or [board] "
                        "nameservers",
                        server),
            std::format(
                "there is no name server to look up {}; enter its IP address, or a name server",
                server));
    }
  }

  void check_services() {
    const std::string& range = config_.apiserver.options.service_cluster_ip_range;
    const auto services = boards::parse_prefix(range);
    for (const boards::IpPrefix& own : own_) {
      if (!services || !boards::holds(*services, own.ip)) continue;
      wrong(&config_.board.address,
            std::format("{} is among the addresses of Services, {}; expected another network, or "
                        "another [apiserver] service-cluster-ip-range",
                        own.ip.to_string(), range),
            std::format("the cluster uses {} for its Services, and {} is in that range; change one "
                        "of the two",
                        range, own.ip.to_string()));
    }
  }

  void check_member() {
    const EtcdSection& etcd = config_.etcd;
    std::vector<std::string> places;
    for (const std::string& item : ini::split_list(etcd.options.initial_cluster)) {
      const std::string place = item.substr(item.find('=') + 1);
      if (std::ranges::contains(places, place)) {
        wrong(&etcd.options.initial_cluster,
              std::format("two members at {}; expected a place of its own for each", place));
      }
      places.push_back(place);
    }
    if (!etcd.options.client_cert_auth) return;
    for (const ini::Url& url : ini::parse_urls(etcd.listen_client_urls)) {
      const auto ip = boards::parse_ip(url.address.ip);
      if (url.tls || (ip && ip->is_loopback())) continue;
      wrong(&etcd.options.client_cert_auth,
            std::format("contradicts {}: clients send no certificate over http://; expected "
                        "https://, or false",
                        config_.where(&etcd.listen_client_urls)),
            "this needs https in etcd.listen-client-urls");
      return;
    }
  }

  void check_listeners() {
    if (config_.has(Role::etcd)) {
      for (const auto* urls :
           {&config_.etcd.listen_client_urls, &config_.etcd.options.listen_peer_urls}) {
        for (const ini::Url& url : ini::parse_urls(*urls)) check_own(urls, url.address.ip);
      }
    }
    if (config_.has(Role::apiserver)) {
      const std::string& address = config_.apiserver.options.advertise_address;
      check_own(&address, address);
    }
    if (config_.is_worker()) check_own(&config_.kubelet.options.node_ips, config_.address());
    if (config_.has(Role::balancer)) {
      const os::Address& listen = config_.balancer.options.listen;
      check_own(&listen, listen.ip);
      check_shared(config_.balancer.virtual_ip);
    }
  }

  /// It goes onto the interface that has another address of its network.
  void check_shared(const std::vector<std::string>& addresses) {
    for (const std::string& text : addresses) {
      const auto shared = boards::parse_prefix(text);
      if (!shared || shared->ip.is_loopback()) continue;
      if (std::ranges::contains(settings_.network.gateways, shared->ip)) {
        wrong(&addresses,
              std::format("{} is the gateway's, as {}; expected an unused address", text,
                          config_.where(&config_.board.gateway)),
              "the router has this address; choose one that no device uses");
      }
      const auto beside = [&](const boards::IpPrefix& own) {
        return boards::holds(*shared, own.ip);
      };
      if (std::ranges::any_of(own_, beside)) continue;
      wrong(&addresses,
            std::format("{} is in none of the board's networks; expected one of those "
                        "in {}",
                        text, config_.where(&config_.board.address)),
            std::format(
                "{} is outside the boards' network; choose an unused address in the network of {}",
                shared->ip.to_string(), join(config_.board.address, " or ")));
    }
  }

  void check_own(const void* field, std::string_view text) {
    const auto ip = boards::parse_ip(text);
    if (!ip || ip->is_zero() || ip->is_loopback()) return;
    if (std::ranges::contains(own_, *ip, &boards::IpPrefix::ip)) return;
    std::string addresses;
    for (const boards::IpPrefix& own : own_) {
      addresses += (addresses.empty() ? "" : ", ") + own.ip.to_string();
    }
    wrong(field,
          std::format("{} is none of the board's addresses; expected one of {}, as {}", text,
                      addresses, config_.where(&config_.board.address)),
          std::format("the board would listen at {}, but have the address {}", text, addresses));
  }

  const Config& config_;
  const BoardSettings& settings_;
  std::vector<boards::IpPrefix> own_;
  ini::Problems problems_;
};

}  // namespace

Result<> check_plausible(const Config& config) {
  return find_implausible(config).result();
}

ini::Problems find_implausible(const Config& config) {
  const auto settings = read_board_settings(config);
  return settings ? PlausibilityCheck(config, *settings).check() : find_board_problems(config);
}

}  // namespace tripod::node
