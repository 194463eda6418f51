#include "platform/boards/net/route/own_addresses.h"

#include <ifaddrs.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <bit>
#include <cstring>

#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

/// What the system lists as a sockaddr, as the kind that its family says it is.
template <typename Kind>
std::optional<Kind> as(const sockaddr* address, int family) {
  if (address == nullptr || address->sa_family != family) return std::nullopt;
  Kind kind{};
  std::memcpy(&kind, address, sizeof(kind));
  return kind;
}

std::optional<Ip> ip_of(const sockaddr* address) {
  Ip ip;
  if (const auto v4 = as<sockaddr_in>(address, AF_INET)) {
    std::memcpy(ip.octets.data(), &v4->sin_addr, sizeof(v4->sin_addr));
  } else if (const auto v6 = as<sockaddr_in6>(address, AF_INET6)) {
    ip.v6 = true;
    std::memcpy(ip.octets.data(), &v6->sin6_addr, sizeof(v6->sin6_addr));
  } else {
    return std::nullopt;
  }
  return ip;
}

int bits_of(const Ip& mask) {
  int bits = 0;
  for (const std::uint8_t octet : mask.octets) bits += std::popcount(octet);
  return bits;
}

}  // namespace

Result<std::vector<OwnAddress>> own_addresses() {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return os_failure("listing the addresses of this machine");
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> listed(first, &::freeifaddrs);
  std::map<std::string, Link, std::less<>> links;
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    Link link{.name = each->ifa_name, .loopback = (each->ifa_flags & IFF_LOOPBACK) != 0};
    if (const auto hardware = as<sockaddr_ll>(each->ifa_addr, AF_PACKET)) {
      link.index = hardware->sll_ifindex;
      std::memcpy(link.hardware_address.data(), hardware->sll_addr, link.hardware_address.size());
    } else if (each->ifa_addr == nullptr) {  // a link without a hardware address, as a VPN's
      link.index = link_index(link.name).value_or(0);
    }
    if (link.index != 0) links[each->ifa_name] = std::move(link);
  }
  std::vector<OwnAddress> all;
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    const auto ip = ip_of(each->ifa_addr);
    const auto mask = ip_of(each->ifa_netmask);
    // An IPv4 address may be listed with a label of its own, as "eth0:1".
    const std::string_view label = each->ifa_name;
    const auto link = links.find(label.substr(0, label.find(':')));
    if (ip && mask && link != links.end()) all.push_back({{*ip, bits_of(*mask)}, link->second});
  }
  return all;
}

Result<int> link_index(const std::string& name) {
  const unsigned found = ::if_nametoindex(name.c_str());
  if (found == 0) return os_failure("finding interface " + name);
  return static_cast<int>(found);
}

}  // namespace tripod::boards
