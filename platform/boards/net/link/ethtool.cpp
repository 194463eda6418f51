#include "platform/boards/net/link/ethtool.h"

#include <arpa/inet.h>
#include <linux/ethtool.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <cstring>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

/// `settings` is the structure of that command.
bool call_ethtool(const std::string& interface, std::uint32_t command, auto& settings) {
  const Descriptor socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq request{};
  interface.copy(request.ifr_name, IFNAMSIZ - 1);
  request.ifr_data = reinterpret_cast<char*>(&settings);
  settings.cmd = command;
  return ::ioctl(socket.get(), SIOCETHTOOL, &request) == 0;
}

}  // namespace

bool disable_energy_efficient_ethernet(const std::string& interface) {
  ethtool_eee settings{};
  if (!call_ethtool(interface, ETHTOOL_GEEE, settings) || settings.eee_enabled == 0) return false;
  settings.eee_enabled = 0;
  return call_ethtool(interface, ETHTOOL_SEEE, settings);
}

bool disable_segmentation_offload(const std::string& interface, std::string_view driver) {
  ethtool_drvinfo info{};
  ethtool_value is_on{};
  return call_ethtool(interface, ETHTOOL_GDRVINFO, info) && info.driver == driver &&
         call_ethtool(interface, ETHTOOL_STSO, is_on) &&
         call_ethtool(interface, ETHTOOL_GTSO, is_on) && is_on.data == 0;
}

PacketCounts packet_counts(const std::string& interface) {
  const auto count = [&](std::string_view name) {
    const auto text =
        read_text(std::format("/sys/class/net/{}/statistics/{}", interface, name), 32);
    return to_number<std::uint64_t>(trim(text.value_or(""))).value_or(0);
  };
  return {count("tx_packets"), count("rx_packets")};
}

void send_probe_frame(int link) {
  // No bridge forwards what is sent to this address (IEEE 802.1Q, table 8-1).
  constexpr std::array<unsigned char, ETH_ALEN> nearest_bridge{0x01, 0x80, 0xc2, 0, 0, 0x0e};
  const Descriptor socket(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  sockaddr_ll address{};
  address.sll_family = AF_PACKET;
  address.sll_protocol = htons(ETH_P_802_EX1);
  address.sll_ifindex = link;
  address.sll_halen = ETH_ALEN;
  std::memcpy(address.sll_addr, nearest_bridge.data(), ETH_ALEN);
  const std::array<char, ETH_ZLEN - ETH_HLEN> padding{};
  std::ignore = ::sendto(socket.get(), padding.data(), padding.size(), 0,
                         reinterpret_cast<const sockaddr*>(&address), sizeof(address));
}

}  // namespace tripod::boards
