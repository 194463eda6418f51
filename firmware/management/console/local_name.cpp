#include "firmware/management/console/local_name.h"

#include <algorithm>

#include "firmware/management/console/shared_facts.h"
#include "platform/boards/system/host.h"

namespace tripod::management {
namespace {

using boards::Ip;
using boards::MdnsHolder;
using boards::OwnAddress;

constexpr Duration address_poll_interval = std::chrono::seconds(3);
constexpr std::size_t announced_addresses_max = 8;
constexpr std::size_t groups_max = 5;  // of 48 bytes each, they fit into one TXT string

enum class NamePriority : std::uint8_t { running = 1, ready, holds_virtual_ip };

Ip ip_of(const OwnAddress& own) {
  return own.address.ip;
}

bool is_in_network(const boards::IpPrefix& network, const Ip& ip) {
  const auto bits = static_cast<unsigned>(network.bits);
  return network.ip.v6 == ip.v6 &&
         os::filter::masked(network.ip.bytes(), bits) == os::filter::masked(ip.bytes(), bits);
}

/// Behind a new router, only the IPv6 addresses of a card can be reached.
std::vector<Ip> with_ipv6_of_link(const OwnAddress& first, std::span<const OwnAddress> own) {
  std::vector<Ip> addresses = {first.address.ip};
  for (const auto& [address, link] : own) {
    const bool may_be_of_service = address.bits == 128;
    if (link.index == first.link.index && address.ip.v6 && !may_be_of_service &&
        address != first.address && addresses.size() < announced_addresses_max)
      addresses.push_back(address.ip);
  }
  return addresses;
}

}  // namespace

std::optional<OwnAddress> choose_own_address(std::span<const OwnAddress> own,
                                             std::span<const std::string> preferred,
                                             const std::string& gateway) {
  const auto router = boards::parse_ip(gateway);
  const auto best = std::ranges::min_element(own, {}, [&](const OwnAddress& each) {
    const std::optional<Ip> ip = each.address.ip;
    return std::tuple(each.link.loopback,
                      std::ranges::find(preferred, ip, boards::parse_ip) - preferred.begin(),
                      !router || !is_in_network(each.address, *router), ip->v6);
  });
  if (best == own.end() || best->link.loopback) return std::nullopt;
  return *best;
}

void LocalName::claim(Claim claim) {
  if (claim.number > claim_.number) responder_.reset();
  claim.number = std::max(claim.number, claim_.number);
  // A restore gives one board after the other new ids, and they must not become strangers by that.
  for (const std::string& former : claim_.groups) {
    if (!std::ranges::contains(claim.groups, former)) claim.groups.push_back(former);
  }
  claim.groups.resize(std::min(claim.groups.size(), groups_max));
  claim_ = std::move(claim);
  poll();
}

std::string LocalName::held() const {
  const MdnsHolder holder = responder_ ? responder_->holder() : MdnsHolder::unknown;
  if (holder != MdnsHolder::self && holder != MdnsHolder::peer) return "";
  return local_hostname(claim_.number) + ".local";
}

void LocalName::poll() {
  CHECK(claim_.number >= 1 && claim_.number <= local_name_number_max);
  timer_ = loop_.call_at(loop_.now() + address_poll_interval, [this] { poll(); });
  if (responder_ && responder_->holder() == MdnsHolder::stranger &&
      claim_.number < local_name_number_max) {
    responder_.reset();
    ++claim_.number;
    log_.warn("another machine has the cluster's name in .local",
              LogField("next", local_hostname(claim_.number)));
    on_rename_(claim_.number);
  }
  announce();
  const bool redirects = responder_ && claim_.redirect_port != 0;
  std::vector<boards::IpPrefix> networks;
  for (const auto& [address, link] : own_) {
    if (link.index == link_ && address.bits < (address.ip.v6 ? 128 : 32))
      networks.push_back(address);
  }
  const Result<> updated = redirect_.update(redirects ? announced_ : std::vector<Ip>(),
                                            std::move(networks), claim_.redirect_port);
  if (!updated)
    log_.warn("port 80 does not lead to the console", LogField("error", updated.error().message));
}

void LocalName::announce() {
  own_ = boards::own_addresses().value_or(own_);
  std::vector<std::string> preferred = claim_.virtual_ips;
  preferred.push_back(claim_.address);
  const auto chosen = choose_own_address(own_, preferred, boards::default_gateway());
  if (!chosen) return responder_.reset();
  const bool is_new_link = chosen->link.index != link_;
  link_ = chosen->link.index;
  if (is_new_link || !responder_) {
    const Result<> opened = open_responder(chosen->link);
    if (!opened && is_new_link)
      log_.warn("no name in .local", LogField("error", opened.error().message));
    if (!opened) return;
  }
  NamePriority priority = claim_.is_ready ? NamePriority::ready : NamePriority::running;
  if (std::ranges::contains(claim_.virtual_ips, std::optional(ip_of(*chosen)), boards::parse_ip))
    priority = NamePriority::holds_virtual_ip;
  for (const std::string& text : claim_.virtual_ips) {
    if (const auto ip = boards::parse_ip(text)) responder_->add_peer_address(*ip);
  }
  announced_ = with_ipv6_of_link(*chosen, own_);
  responder_->announce(announced_, boards::MdnsOwner{std::to_underlying(priority), claim_.groups});
}

Result<> LocalName::open_responder(const boards::Link& link) {
  responder_.reset();
  boards::MdnsResponder::Options options{
      .link = link.index,
      .interface = link.name,
      .hostname = local_hostname(claim_.number),
      .conflict = [this](const Ip& other) { return !std::ranges::contains(own_, other, ip_of); },
      .draw = [this] { return static_cast<std::uint32_t>(entropy_.next()); },
      .takes_unicast_queries = false,
      .denies_other_types = true};
  responder_ = TRY(boards::MdnsResponder::open(std::move(options), loop_));
  return {};
}

}  // namespace tripod::management
