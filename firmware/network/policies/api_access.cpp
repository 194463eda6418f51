#include "firmware/network/policies/api_access.h"

#include <algorithm>

#include "firmware/network/filter/ruleset.h"

namespace tripod::network {
namespace {

constexpr std::uint16_t api_service_port = 443;
constexpr std::uint16_t usual_api_port = 6443;
constexpr std::size_t api_servers_max = 32;  // bounds the work for each rule

bool allows_tcp_port(const json::Value& rule, std::uint16_t number) {
  const auto ports = items_of(rule, "ports");
  return ports.empty() || std::ranges::any_of(ports, [number](const json::Value& port) {
           if (protocol_of(port) != tcp || !json::get_string(port, "port").empty()) return false;
           const std::uint16_t first = port_number(port, "port");
           return first == 0 ||
                  (first <= number && number <= std::max(first, port_number(port, "endPort")));
         });
}

struct IpBlock {
  /// Nullopt: the peer has none, or it cannot be read.
  static std::optional<IpBlock> of_peer(const json::Value& peer) {
    const auto cidr = kube::parse_cidr(json::get_string(peer, "ipBlock", "cidr"));
    if (!cidr) return std::nullopt;
    IpBlock block{.range = *cidr};
    for (const json::Value& text : items_of(peer, "ipBlock", "except")) {
      const auto except = kube::parse_cidr(json::as_string(text));
      if (!except) return std::nullopt;
      block.exceptions.push_back(*except);
    }
    return block;
  }

  bool excepts(const kube::Cidr& ip) const {
    return std::ranges::any_of(exceptions, [&](const auto& each) { return each.contains(ip); });
  }
  bool has_any_of(const std::vector<kube::Cidr>& ips) const {
    return std::ranges::any_of(ips,
                               [&](const auto& ip) { return range.contains(ip) && !excepts(ip); });
  }
  /// An exception is exactly one of these addresses.
  bool singles_out(const std::vector<kube::Cidr>& ips) const {
    return std::ranges::find_first_of(exceptions, ips) != exceptions.end();
  }

  kube::Cidr range;
  std::vector<kube::Cidr> exceptions = {};
};

}  // namespace

ApiAddresses api_addresses(const json::Value* service, const json::Value* slice,
                           std::span<const std::string> virtual_ips) {
  ApiAddresses api;
  if (service == nullptr || slice == nullptr || items_of(*slice, "ports").empty()) return api;
  const auto add = [](std::string_view text, std::vector<kube::Cidr>& ips) {
    const auto ip = kube::parse_ip(text.substr(0, text.find('/')));
    if (ip && ips.size() < api_servers_max) ips.push_back(*ip);
  };
  api.server_port = port_number(items_of(*slice, "ports").front(), "port");
  for (const json::Value& endpoint : items_of(*slice, "endpoints"))
    for (const json::Value& ip : items_of(endpoint, "addresses"))
      add(json::as_string(ip), api.servers);
  for (const json::Value& ip : items_of(*service, "spec", "clusterIPs"))
    add(json::as_string(ip), api.cluster_ips);
  for (const std::string& ip : virtual_ips) add(ip, api.virtual_ips);
  return api;
}

std::vector<kube::Cidr> api_servers_opened_by(const json::Value& rule, const ApiAddresses& api) {
  const bool has_usual_port = allows_tcp_port(rule, usual_api_port);
  if (!has_usual_port && !allows_tcp_port(rule, api_service_port)) return {};
  if (items_of(rule, "to").empty()) return api.servers;
  std::vector<kube::Cidr> opened;
  for (const json::Value& peer : items_of(rule, "to")) {
    const auto block = IpBlock::of_peer(peer);
    if (!block || block->singles_out(api.cluster_ips) || block->singles_out(api.virtual_ips))
      continue;
    // Port 443 of a board or of its network means a web server.
    const bool names_the_api =
        block->has_any_of(api.cluster_ips) ||
        std::ranges::contains(api.virtual_ips, block->range) ||
        (has_usual_port && (block->has_any_of(api.servers) || block->has_any_of(api.virtual_ips)));
    if (!names_the_api) continue;
    for (const kube::Cidr& server : api.servers) {
      if (server.family == block->range.family && !block->excepts(server) &&
          !std::ranges::contains(opened, server))
        opened.push_back(server);
    }
  }
  return opened;
}

}  // namespace tripod::network
