#include "platform/boards/net/network_setup.h"

#include <algorithm>

#include "platform/base/check.h"
#include "platform/boards/net/link/ethtool.h"
#include "platform/boards/system/sysctl.h"
#include "platform/dns/resolv_conf.h"

namespace tripod::boards {

/// One plan and the interface that it has found.
struct NetworkSetup::Managed {
  const InterfacePlan* plan = nullptr;
  int link = 0;  // 0: none yet
  std::vector<IpPrefix> addresses;
  std::vector<std::unique_ptr<AddressGuard>> guards;
  std::unique_ptr<DhcpSession> dhcp;
  std::optional<DhcpLease> lease;  // whose address is among `addresses`
  std::string mtu_problem;

  bool all_held() const {
    return std::ranges::all_of(guards, [](const auto& guard) {
      return guard->claim().state() == AddressClaim::State::held;
    });
  }
};

NetworkSetup::NetworkSetup(Options options, linux_os::Loop& loop, const Logger& log)
    : options_(std::move(options)), loop_(loop), log_(log.named("network")) {
  for (const InterfacePlan& plan : options_.plan.interfaces) {
    managed_.emplace_back().plan = &plan;
  }
}

NetworkSetup::~NetworkSetup() = default;

Result<> NetworkSetup::start() {
  kernel_ = TRY(RouteSocket::open());
  return kernel_->listen(loop_, [this](const LinkEvent& event) { on_link(event); });
}

bool NetworkSetup::ready() const {
  return std::ranges::all_of(managed_, [](const Managed& each) {
    return each.link != 0 && !each.addresses.empty() && each.all_held();
  });
}

namespace {

Route kernel_route(const DhcpRoute& route, int link) {
  constexpr std::uint8_t by_dhcp = 16;  // RTPROT_DHCP
  return {.destination = route.destination,
          .gateway = route.router.is_zero() ? std::nullopt : std::optional(route.router),
          .link = link,
          .protocol = by_dhcp};
}

std::string describe_conflict(const AddressGuard& guard) {
  return std::format(
      "{}: the machine {} has this address, too; is a card there twice? Give each board its own "
      "[board] address",
      guard.address().ip.to_string(), to_string(*guard.claim().other()));
}

}  // namespace

std::vector<NetworkSetup::Interface> NetworkSetup::interfaces() const {
  std::vector<Interface> out;
  for (const Managed& each : managed_) {
    auto link = std::ranges::find(links_, each.link, &Link::index);
    bool there = each.link != 0 && link != links_.end();
    out.push_back({.link = there ? each.link : 0,
                   .name = there ? link->name : each.plan->interface,
                   .carrier = there && link->carrier,
                   .addresses = each.addresses,
                   .conflicts = {}});
    for (const auto& guard : each.guards) {
      if (guard->claim().other()) out.back().conflicts.push_back(describe_conflict(*guard));
    }
  }
  return out;
}

std::vector<std::string> NetworkSetup::nameservers() const {
  std::vector<std::string> out;
  for (const Managed& each : managed_) {
    if (!each.lease) continue;
    for (const Ip& server : each.lease->nameservers) out.push_back(server.to_string());
  }
  return out;
}

std::vector<std::string> NetworkSetup::ntp_servers() const {
  std::vector<std::string> out;
  for (const Managed& each : managed_) {
    if (!each.lease) continue;
    for (const Ip& server : each.lease->ntp_servers) out.push_back(server.to_string());
  }
  return out;
}

std::vector<std::string> NetworkSetup::search_domains() const {
  std::vector<std::string> out;
  for (const Managed& each : managed_)
    if (each.lease) dns::add_new(out, each.lease->search_domains);
  return out;
}

unsigned NetworkSetup::mtu() const {
  if (managed_.empty()) return 0;
  const auto link = std::ranges::find(links_, managed_.front().link, &Link::index);
  return link == links_.end() ? 0 : link->mtu;
}

std::vector<std::string> NetworkSetup::mtu_problems() const {
  std::vector<std::string> out;
  for (const Managed& each : managed_)
    if (!each.mtu_problem.empty()) out.push_back(each.mtu_problem);
  return out;
}

void NetworkSetup::on_link(const LinkEvent& event) {
  // Other virtual ones are of pods: never a place for the board's own address.
  if (event.link.is_virtual &&
      !std::ranges::contains(options_.plan.vlans, event.link.name, &Vlan::name))
    return;
  auto known = std::ranges::find(links_, event.link.index, &Link::index);
  if (event.removed) {
    if (known == links_.end()) return;
    log_.warn("interface gone", LogField("interface", event.link.name));
    links_.erase(known);
    for (Managed& each : managed_) {
      if (each.link != event.link.index) continue;
      const InterfacePlan* plan = each.plan;
      each = Managed();
      each.plan = plan;
    }
    route();
    options_.changed();
    return;
  }
  bool had_carrier = known != links_.end() && known->carrier;
  if (known == links_.end()) {
    links_.push_back(event.link);
    if (event.link.loopback) std::ignore = kernel_->set_up(event.link.index);
    add_vlans(event.link);
  } else {
    if (*known == event.link) return;
    *known = event.link;
  }
  for (std::size_t i = 0; i < managed_.size(); ++i) {
    if (managed_[i].link == 0) adopt(i);
  }
  if (had_carrier == event.link.carrier || event.link.loopback) return;
  log_.info(event.link.carrier ? "cable in" : "cable out", LogField("interface", event.link.name));
  // Some drivers know of it only once they have a link.
  if (event.link.carrier && !event.link.is_virtual && !options_.plan.energy_efficient &&
      eee_checked_.insert(event.link.index).second &&
      disable_energy_efficient_ethernet(event.link.name))
    log_.info("energy-efficient Ethernet is off", LogField("interface", event.link.name));
  for (Managed& each : managed_) {
    if (each.link != event.link.index) continue;
    if (event.link.carrier) {
      add_lease_routes(each);  // bounce() has flushed them
      route();
      for (auto& guard : each.guards) guard->cable_in();
    }
    if (!each.dhcp) continue;
    if (event.link.carrier) {
      each.dhcp->cable_in();
    } else {
      each.dhcp->cable_out();
    }
  }
  options_.changed();
}

/// Looks for the plan's interface and switches it on.
void NetworkSetup::adopt(std::size_t which) {
  Managed& managed = managed_[which];
  managed.link = choose_link(options_.plan, which, links_);
  if (managed.link == 0) return;
  switch_on(*std::ranges::find(links_, managed.link, &Link::index));
  apply_mtu(managed);
  configure(managed);
}

void NetworkSetup::switch_on(const Link& link) {
  if (link.up && !link.is_virtual) return;
  const std::string ipv6 = std::format("net/ipv6/conf/{}/", link.name);
  // A Thread border router announces its network as a route. bounce() must keep the addresses.
  const Sysctl settings[] = {{ipv6 + "accept_ra_rt_info_max_plen", "64"},
                             {ipv6 + "keep_addr_on_down", "1"}};
  std::ignore = apply_sysctls(settings);
  if (auto up = kernel_->set_up(link.index); !up)
    log_.error("interface stays off", LogField("error", up.error().to_string()));
  if (!link.is_virtual && !options_.plan.energy_efficient &&
      disable_energy_efficient_ethernet(link.name))
    log_.info("energy-efficient Ethernet is off", LogField("interface", link.name));
  // With it, the transmitter of the Pi 5 can stall without any error.
  if (!link.is_virtual && disable_segmentation_offload(link.name, "macb"))
    log_.info("TCP segmentation offload is off", LogField("interface", link.name));
}

void NetworkSetup::add_vlans(const Link& parent) {
  for (const Vlan& vlan : options_.plan.vlans) {
    if (vlan.name() == parent.name) switch_on(parent);
    if (vlan.parent != parent.name) continue;
    switch_on(parent);
    const Result<> added =
        kernel_->ask(add_vlan_message(kernel_->next(), vlan.name(), parent.index, vlan.id),
                     "adding " + vlan.name());
    if (!added) log_.error(added.error().message);
  }
}

std::vector<Link> NetworkSetup::hardware_links() const {
  std::vector<Link> found = links_;
  std::erase_if(found,
                [](const Link& each) { return each.loopback || each.is_virtual || !each.up; });
  return found;
}

std::vector<std::string> NetworkSetup::missing_vlans() const {
  std::vector<std::string> names;
  for (const Vlan& vlan : options_.plan.vlans)
    if (!std::ranges::contains(links_, vlan.name(), &Link::name)) names.push_back(vlan.name());
  return names;
}

Result<> NetworkSetup::bounce(int link) {
  TRY(kernel_->ask(link_up_message(kernel_->next(), link, false), "switching the interface off"));
  return kernel_->set_up(link);
}

/// A lease can only lower the MTU. The switch may not carry larger frames. And many drivers drop
/// the carrier for a change, which brings a new lease: two servers could take turns for ever.
void NetworkSetup::apply_mtu(Managed& managed) {
  const auto link = std::ranges::find(links_, managed.link, &Link::index);
  CHECK(link != links_.end());
  managed.mtu_problem.clear();
  const bool by_lease = options_.plan.mtu == 0 && managed.lease;
  const unsigned wanted = by_lease ? std::min(managed.lease->mtu, link->mtu) : options_.plan.mtu;
  if (wanted == 0 || wanted == link->mtu) return;
  Result<> changed;
  const auto vlan = std::ranges::find(options_.plan.vlans, link->name, &Vlan::name);
  if (vlan != options_.plan.vlans.end()) {
    const auto parent = std::ranges::find(links_, vlan->parent, &Link::name);
    if (parent != links_.end() && parent->mtu < wanted) changed = set_mtu(*parent, wanted);
  }
  if (changed) changed = set_mtu(*link, wanted);
  if (changed)
    return log_.info("MTU", LogField("interface", link->name), LogField("bytes", wanted));
  managed.mtu_problem = changed.error().message;
  if (by_lease) managed.mtu_problem += "; DHCP names that value, and board.mtu=1500 overrides it";
  log_.warn(managed.mtu_problem);
}

Result<> NetworkSetup::set_mtu(const Link& link, unsigned wanted) {
  const auto change_to = [&](unsigned bytes) {
    return kernel_->ask(link_mtu_message(kernel_->next(), link.index, bytes),
                        std::format("setting the MTU of {} to {}", link.name, bytes));
  };
  Result<> changed = change_to(wanted);
  if (changed || changed.error() != ErrorCode::conflict) return changed;
  // Some drivers, such as macb of the Pi 5, take an MTU only while the interface is off.
  TRY(kernel_->ask(link_up_message(kernel_->next(), link.index, false),
                   "switching the interface off"));
  changed = change_to(wanted).and_then([&] { return kernel_->set_up(link.index); });
  if (changed) return changed;
  std::ignore = change_to(link.mtu);
  TRY(kernel_->set_up(link.index));
  return changed;
}

bool NetworkSetup::add(Managed& managed, const IpPrefix& address) {
  auto link = std::ranges::find(links_, managed.link, &Link::index);
  CHECK(link != links_.end());
  if (auto added = kernel_->add_address(managed.link, address); !added) {
    log_.error("address refused", LogField("interface", link->name),
               LogField("error", added.error().to_string()));
    return false;
  }
  managed.addresses.push_back(address);
  log_.info("address", LogField("interface", link->name), LogField("address", address.to_string()));
  return true;
}

void NetworkSetup::configure(Managed& managed) {
  auto link = std::ranges::find(links_, managed.link, &Link::index);
  const auto which = static_cast<std::size_t>(&managed - managed_.data());
  for (const IpPrefix& address : managed.plan->addresses) {
    if (!address.ip.v6) guard(which, *link, address);
  }
  settle(which);
  if (managed.plan->dhcp) ask_for_lease(which, *link);
  options_.changed();
}

void NetworkSetup::guard(std::size_t which, const Link& link, const IpPrefix& address) {
  AddressGuard::Options options{.link = link, .address = address, .changed = {}};
  const std::size_t index = managed_[which].guards.size();
  options.changed = [this, which, index] {
    const AddressGuard& changed = *managed_[which].guards[index];
    if (changed.claim().other()) log_.error(describe_conflict(changed));
    settle(which);
    options_.changed();
  };
  auto opened = AddressGuard::open(std::move(options), loop_);
  if (!opened) {
    log_.warn("address not asked for", LogField("error", opened.error().to_string()));
    return;
  }
  managed_[which].guards.push_back(std::move(*opened));
  if (link.carrier) managed_[which].guards.back()->cable_in();
}

void NetworkSetup::settle(std::size_t which) {
  Managed& managed = managed_[which];
  const bool taken = std::ranges::any_of(managed.guards, [](const auto& guard) {
    return guard->claim().state() == AddressClaim::State::taken;
  });
  for (const IpPrefix& address : managed.plan->addresses) {
    const bool has = std::ranges::contains(managed.addresses, address);
    if (managed.all_held() && !has) add(managed, address);
    if (taken && has) {
      std::ignore = kernel_->remove_address(managed.link, address);
      std::erase(managed.addresses, address);
    }
  }
  route();
}

void NetworkSetup::ask_for_lease(std::size_t which, const Link& link) {
  DhcpSession::Options options{
      .link = link, .hostname = options_.hostname, .draw = options_.draw, .changed = [this, which] {
        take_lease(which);
      }};
  options.declined = [this](const AddressClaim& claim) {
    log_.warn("DHCP offered an address that is in use; declined",
              LogField("address", claim.address().to_string()),
              LogField("user", to_string(*claim.other())));
  };
  auto session = DhcpSession::open(std::move(options), loop_);
  if (!session) {
    log_.error("no DHCP", LogField("interface", link.name),
               LogField("error", session.error().to_string()));
    return;
  }
  managed_[which].dhcp = std::move(*session);
  if (link.carrier) managed_[which].dhcp->cable_in();
}

/// The lease of before goes, the one of now comes, in the kernel's tables.
void NetworkSetup::take_lease(std::size_t which) {
  Managed& managed = managed_[which];
  const std::optional<DhcpLease>& now = managed.dhcp->lease();
  for (const DhcpRoute& old : managed.lease.value_or(DhcpLease()).routes) {
    if (now && std::ranges::contains(now->routes, old)) continue;
    std::ignore = kernel_->ask(
        remove_route_message(kernel_->next(), kernel_route(old, managed.link)), "removing a route");
  }
  if (managed.lease && (!now || now->address != managed.lease->address)) {
    std::ignore = kernel_->remove_address(managed.link, managed.lease->address);
    std::erase(managed.addresses, managed.lease->address);
    log_.warn("address given up", LogField("address", managed.lease->address.to_string()));
  }
  managed.lease = now;
  if (options_.plan.mtu == 0) apply_mtu(managed);
  if (now && std::ranges::find(managed.addresses, now->address) == managed.addresses.end()) {
    add(managed, now->address);
  }
  add_lease_routes(managed);
  route();
  options_.changed();
}

void NetworkSetup::add_lease_routes(const Managed& managed) {
  const std::optional<DhcpLease>& now = managed.lease;
  for (const DhcpRoute& each : now.value_or(DhcpLease()).routes) {
    // It would replace the kernel's own route to the neighbours.
    if (each.destination.bits == now->address.bits && holds(now->address, each.destination.ip))
      continue;
    const auto added = kernel_->ask(
        add_route_message(kernel_->next(), kernel_route(each, managed.link)), "adding a route");
    log_.info(added ? "route from DHCP" : added.error().message,
              LogField("to", each.destination.to_string()));
  }
}

void NetworkSetup::route() {
  std::vector<InterfaceState> states;
  for (const Managed& each : managed_) {
    states.push_back({.addresses = each.addresses,
                      .dhcp_gateway = each.lease ? each.lease->gateway : std::nullopt,
                      .waits_for_dhcp = each.plan->dhcp && !each.lease});
  }
  const DefaultRoutes chosen = choose_routes(options_.plan, states);
  std::map<Ip, std::string> told;
  for (const DefaultRoute& route : chosen.routes) {
    const int link = managed_[route.which].link;
    const auto found = std::ranges::find(links_, link, &Link::index);
    CHECK(found != links_.end());
    auto routed = kernel_->set_default_route(link, route.gateway);
    told[route.gateway] = routed ? found->name : routed.error().to_string();
    if (told_routes_[route.gateway] == told[route.gateway]) continue;
    if (routed) {
      log_.info("default route", LogField("interface", found->name),
                LogField("gateway", route.gateway.to_string()));
    } else {
      log_.warn("no route", LogField("error", routed.error().to_string()));
    }
  }
  for (const Ip& gateway : chosen.out_of_reach) {
    told[gateway] = "out of reach";
    if (told_routes_[gateway] == told[gateway]) continue;
    log_.warn("no address reaches the gateway", LogField("gateway", gateway.to_string()));
  }
  told_routes_ = std::move(told);
}

}  // namespace tripod::boards
