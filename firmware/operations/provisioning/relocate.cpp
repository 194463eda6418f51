#include "firmware/operations/provisioning/relocate.h"

#include <algorithm>
#include <set>

#include "firmware/node/config/problems.h"
#include "firmware/operations/provisioning/init.h"
#include "firmware/operations/provisioning/problems.h"
#include "platform/base/text.h"
#include "platform/boards/net/network_plan.h"
#include "platform/ini/form.h"

namespace tripod::operations {
namespace {

/// What lay in the old network needs a new value.
Result<> check_not_left_behind(const protocol::NetworkOptions& options, const Site& site,
                               const node::Config& old, const PlannedBoard& first) {
  const auto network = boards::parse_prefix(std::format("{}/{}", first.ip, first.prefix_length));
  const auto before = boards::parse_ip(old.address());
  if (boards::holds(*network, *before)) return {};
  for (const auto& [flag, is_given, value] :
       {std::tuple("virtual-ip", options.virtual_ip.has_value(), site.virtual_ip),
        std::tuple("gateway", options.gateway.has_value(), join(old.board.gateway, ",")),
        std::tuple("load-balancer-pool", options.load_balancer_pool.has_value(),
                   join(old.controller_manager.load_balancer_pool, ","))}) {
    if (!value.empty() && !is_given)
      return refuse({.field = flag}, "expected a value for the new network; the old one is {}",
                    value);
  }
  return {};
}

Result<Renames> plan_addresses(const std::optional<std::string>& address,
                               const protocol::NetworkOptions& options, Site& site) {
  if (!address) {
    if (options.virtual_ip)
      return refuse({.field = "address"},
                    "a new virtual IP needs the first board's new address, too");
    return Renames();
  }
  const auto planned = plan_boards(*address, site.profiles.size(), boards_max);
  if (!planned) return explain({.field = "address"}, planned.error());
  Renames renames;
  for (std::size_t i = 0; i < planned->size(); ++i) {
    const node::Config old = TRY(site.profiles[i].config());
    const PlannedBoard& board = (*planned)[i];
    TRY(check_not_left_behind(options, site, old, board));
    renames[old.address()] = board.ip;
    for (const std::string& prefix : old.board.address) {
      if (ip_of(prefix) == old.address())
        renames[prefix.substr(0, prefix.find('@'))] =
            std::format("{}/{}", board.ip, board.prefix_length);
    }
    // The router is often the name server and the time server, too.
    if (old.board.gateway.size() == 1 && !options.gateway.value_or("").empty())
      renames[old.board.gateway[0]] = *options.gateway;
  }
  if (options.virtual_ip) {
    site.virtual_ip = plan_virtual_ip(*options.virtual_ip, planned->front());
    if (!boards::parse_prefix(site.virtual_ip))
      return refuse({.field = "virtual-ip"}, "expected one IP address, for example 192.168.1.10");
  }
  return renames;
}

Result<> move_profile(const protocol::NetworkOptions& options, const Site& site, Profile& profile,
                      const Renames& renames) {
  TRY(edit_values(profile, [&](const std::string& name, const std::string& value) {
    if (name == "balancer.virtual-ip") return site.virtual_ip;
    const bool moves = names_own_address(name) || name.starts_with("board.") ||
                       name == "balancer.backends" || name == "etcd.initial-cluster" ||
                       name == "apiserver.etcd-servers";
    return moves ? rename_in(value, renames) : value;
  }));
  if (options.gateway) TRY(profile.set("board.gateway", *options.gateway));
  for (const auto& [name, list] :
       {std::pair("board.nameservers", &options.nameservers),
        std::pair("board.ntp-servers", &options.ntp_servers),
        std::pair("services.load-balancer-pool", &options.load_balancer_pool)}) {
    if (list->has_value()) TRY(profile.set(name, protocol::comma_separated(*list)));
  }
  return {};
}

/// A Debian machine's settings do not have its prefix length: a home network's is assumed.
std::optional<boards::IpPrefix> network_of(const node::Config& config) {
  const std::string& own = config.address();
  for (const std::string& prefix : config.board.address)
    if (ip_of(prefix) == own) return boards::parse_prefix(prefix.substr(0, prefix.find('@')));
  return boards::parse_prefix(own + "/24");
}

/// Adds the settings that name an IPv4 address of the network which the board has left.
Result<> find_stale_settings(const node::Config& old, const Profile& moved,
                             std::set<std::string>& names) {
  const auto before = network_of(old);
  const auto after = network_of(TRY(moved.config()));
  if (!before || !after) return {};
  for (ini::Entry& entry : TRY(ini::parse(moved.settings, moved.settings_file))) {
    std::ranges::replace_if(
        entry.value, [](unsigned char c) { return std::isalnum(c) == 0 && c != '.'; }, ' ');
    for (const std::string_view word : split(entry.value, ' ')) {
      const auto ip = boards::parse_ip(word);
      if (ip && boards::holds(*before, *ip) && !boards::holds(*after, *ip))
        names.insert(entry.section + "." + entry.key);
    }
  }
  return {};
}

}  // namespace

Result<> relocate(const Context& context, Site& site, const Authorities& authorities,
                  std::string_view state, const std::optional<std::string>& address,
                  const protocol::NetworkOptions& options) {
  const Renames renames = TRY(plan_addresses(address, options, site));
  std::vector<Member> members;
  std::vector<std::string> addresses;
  std::optional<os::Address> endpoint;
  std::vector<node::Config> old;
  std::vector<node::Config> moved;
  for (Profile& profile : site.profiles) {
    old.push_back(TRY(profile.config()));
    TRY(move_profile(options, site, profile, renames));
    const node::Config config = TRY(checked_config(profile));
    moved.push_back(config);
    if (config.has(node::Role::etcd))
      members.push_back(
          {config.etcd.options.name, config.etcd.options.initial_advertise_peer_urls[0]});
    if (!config.has(node::Role::apiserver)) continue;
    addresses.push_back(config.address());
    if (!endpoint && (config.has(node::Role::balancer) || !site.virtual_ip.empty()))
      endpoint = {addresses.back(), config.balancer.options.listen.port};
  }
  if (!site.virtual_ip.empty() && endpoint)
    addresses.push_back(endpoint->ip = ip_of(site.virtual_ip));
  // A DNS name stays: its owner points it to the new address.
  const auto server = node::parse_endpoint(site.server);
  if (!renames.empty() && server && boards::parse_ip(server->host))
    site.server = endpoint ? "https://" + endpoint->to_string() : rename_in(site.server, renames);
  std::set<std::string> stale;
  for (std::size_t i = 0; i < site.profiles.size(); ++i) {
    Profile& profile = site.profiles[i];
    if (moved[i].is_worker())
      TRY(profile.set("kubelet.api-server", server_for_workers(site.virtual_ip, moved)));
    if (moved[i].has(node::Role::etcd)) TRY(set_members(profile, members, state));
    TRY(reissue(context.world, profile, authorities, addresses));
    TRY(find_stale_settings(old[i], profile, stale));
  }
  for (const std::string& name : stale) {
    context.warn(
        name + " names the old network",
        {.remedies = {remedy::choose_setting(name, "VALUE", "change it").after("afterwards")}});
  }
  return {};
}

}  // namespace tripod::operations
