#include "platform/boards/net/address/held_addresses.h"

#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstring>

#include "platform/boards/net/address/address_claim.h"
#include "platform/boards/net/address/address_probe.h"
#include "platform/boards/net/network_plan.h"
#include "platform/boards/net/packet_socket.h"
#include "platform/boards/net/route/own_addresses.h"

namespace tripod::boards {
namespace {

/// The interface that has another address of that network.
Result<Link> find_link(const IpPrefix& address) {
  for (const OwnAddress& own : TRY(own_addresses())) {
    if (own.address.ip != address.ip && holds(address, own.address.ip)) return own.link;
  }
  return fail(ErrorCode::not_found,
              std::format("no interface has an address in the network of {}: expected one, for "
                          "it says where the address belongs",
                          address.to_string()));
}

void announce_by_arp(const Ip& ip, const Link& link) {
  sock_filter nothing[] = {{BPF_RET | BPF_K, 0, 0, 0}};  // this socket only speaks
  auto socket = PacketSocket::open(link.index, ETH_P_ARP, nothing);
  if (!socket) return;
  socket->send_to_everyone(encode_arp(
      {.reply = false, .sender = link.hardware_address, .sender_ip = ip, .target_ip = ip}));
}

/// RFC 4861, 4.4 and 7.2.6: to all nodes, and to replace what they know. The kernel adds the sum.
void announce_by_advertisement(const Ip& ip, const Link& link) {
  const Descriptor socket(::socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6));
  const int hops = 255;
  sockaddr_in6 own{};
  own.sin6_family = AF_INET6;
  std::memcpy(&own.sin6_addr, ip.octets.data(), ip.octets.size());
  if (!socket ||
      ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof(hops)) != 0 ||
      ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_MULTICAST_IF, &link.index,
                   sizeof(link.index)) != 0) {
    return;
  }
  // This fails for an address that is not held yet. Another one of the link is the sender then.
  std::ignore = ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&own), sizeof(own));
  struct {
    nd_neighbor_advert advertisement;
    nd_opt_hdr option;
    HardwareAddress hardware_address;
  } message{};
  message.advertisement.nd_na_type = ND_NEIGHBOR_ADVERT;
  message.advertisement.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
  message.advertisement.nd_na_target = own.sin6_addr;
  message.option.nd_opt_type = ND_OPT_TARGET_LINKADDR;
  message.option.nd_opt_len = 1;
  message.hardware_address = link.hardware_address;
  sockaddr_in6 everyone{};
  everyone.sin6_family = AF_INET6;
  everyone.sin6_addr.s6_addr[0] = 0xff;
  everyone.sin6_addr.s6_addr[1] = 0x02;
  everyone.sin6_addr.s6_addr[15] = 0x01;
  std::ignore = ::sendto(socket.get(), &message, sizeof(message), 0,
                         reinterpret_cast<const sockaddr*>(&everyone), sizeof(everyone));
}

}  // namespace

Result<HeldAddresses::Held*> HeldAddresses::find(const std::string& address) {
  if (!kernel_) kernel_ = TRY(RouteSocket::open());
  auto held = held_.find(address);
  if (held == held_.end()) {
    const auto prefix = parse_prefix(address);
    if (!prefix)
      return fail(ErrorCode::invalid, address + ": expected an address such as 10.0.0.5/24");
    auto link = TRY(find_link(*prefix));
    held = held_.emplace(address, Held{prefix->ip, std::move(link)}).first;
  }
  return &held->second;
}

Result<> HeldAddresses::hold(const std::string& address, std::chrono::seconds lifetime) {
  const Held* held = TRY(find(address));
  if (held->link.loopback) return {};
  auto added = kernel_->add_address(held->link.index, held->alone(), lifetime);
  if (!added) held_.erase(address);  // the interface may have become another one
  return added;
}

void HeldAddresses::release(const std::string& address) {
  const auto held = find(address);
  if (!held) return;
  // It may have run out already.
  const Held& one = **held;
  if (!one.link.loopback) std::ignore = kernel_->remove_address(one.link.index, one.alone());
  held_.erase(address);
}

void HeldAddresses::announce(const std::string& address) {
  const auto found = find(address);
  if (!found || (*found)->link.loopback) return;
  const auto& [ip, link] = **found;
  if (ip.v6) {
    announce_by_advertisement(ip, link);
  } else {
    announce_by_arp(ip, link);
  }
}

Result<std::unique_ptr<os::AddressProbe>> HeldAddresses::open_probe(const std::string& address) {
  const Held* held = TRY(find(address));
  return open_address_probe(held->ip, held->link);
}

Result<std::string> HeldAddresses::complete(const std::string& address) {
  const auto ip = parse_ip(address.substr(0, address.find('/')));
  if (!ip) {
    return fail(ErrorCode::invalid,
                std::format("\"{}\": expected an address, for example 192.168.1.10", address));
  }
  std::string networks;
  for (const auto& [network, link] : TRY(own_addresses())) {
    if (network.ip.is_link_local()) continue;
    // One that is alone is held for a while, here or by somebody else.
    if (network.bits == (network.ip.v6 ? 128 : 32)) continue;
    if (network.ip == *ip) {
      return fail(ErrorCode::invalid, std::format("{} is this board's own: expected one that no "
                                                  "board has",
                                                  ip->to_string()));
    }
    networks += std::format("{}{}", networks.empty() ? "" : ", ", network.to_string());
    if (!holds(network, *ip)) continue;
    const std::string whole = IpPrefix{*ip, network.bits}.to_string();
    if (!address.contains('/') || parse_prefix(address) == IpPrefix{*ip, network.bits}) {
      return whole;
    }
    return fail(
        ErrorCode::invalid,
        std::format("{}: the network there has another length: expected {}", address, whole));
  }
  return fail(ErrorCode::invalid, std::format("{} is in none of this board's networks: expected "
                                              "one beside {}",
                                              address, networks));
}

}  // namespace tripod::boards
