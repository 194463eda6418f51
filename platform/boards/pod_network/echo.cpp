#include "platform/boards/pod_network/echo.h"

#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <sys/socket.h>

#include <cstring>

namespace tripod::boards {
namespace {

constexpr int icmp_filter_option =
    1;  // ICMP_FILTER of <linux/icmp.h>, which glibc's headers clash with
constexpr int answers_max = 1024;  // read at once: others may send many

/// It hears nothing but echo replies.
Result<Descriptor> open_socket(bool v6) {
  Descriptor socket(::socket(v6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
                             v6 ? int{IPPROTO_ICMPV6} : int{IPPROTO_ICMP}));
  if (!socket) return os_failure("opening a socket for ICMP");
  if (v6) {
    icmp6_filter blocked{};
    std::memset(&blocked, 0xff, sizeof blocked);
    blocked.icmp6_filt[ICMP6_ECHO_REPLY / 32] &= ~(1U << ICMP6_ECHO_REPLY % 32);
    ::setsockopt(socket.get(), IPPROTO_ICMPV6, ICMP6_FILTER, &blocked, sizeof blocked);
  } else {
    const std::uint32_t blocked = ~(1U << ICMP_ECHOREPLY);
    ::setsockopt(socket.get(), SOL_RAW, icmp_filter_option, &blocked, sizeof blocked);
  }
  return socket;
}

union SocketAddress {
  sockaddr any;
  sockaddr_in v4;
  sockaddr_in6 v6;
};

}  // namespace

Result<> Echo::ask(const Ip& ip) {
  Descriptor& socket = sockets_[ip.v6 ? 1 : 0];
  if (!socket) socket = TRY(open_socket(ip.v6));
  // Type, code, checksum, and zeros for the numbers. The kernel sums up for IPv6.
  constexpr std::uint8_t request_v4[8] = {ICMP_ECHO, 0, 0xff - ICMP_ECHO, 0xff};
  constexpr std::uint8_t request_v6[8] = {ICMP6_ECHO_REQUEST};
  SocketAddress to{.v6 = {}};
  to.any.sa_family = ip.v6 ? AF_INET6 : AF_INET;
  if (ip.v6) {
    std::memcpy(&to.v6.sin6_addr, ip.octets.data(), sizeof to.v6.sin6_addr);
  } else {
    std::memcpy(&to.v4.sin_addr, ip.octets.data(), sizeof to.v4.sin_addr);
  }
  // Where there is no route, there is no answer.
  std::ignore = ::sendto(socket.get(), ip.v6 ? request_v6 : request_v4, sizeof request_v4, 0,
                         &to.any, sizeof to);
  return {};
}

std::vector<Ip> Echo::answers() {
  std::vector<Ip> all;
  for (const Descriptor& socket : sockets_) {
    for (int count = 0; socket && count < answers_max; ++count) {
      SocketAddress from{.v6 = {}};
      socklen_t size = sizeof from;
      char unread = 0;
      if (::recvfrom(socket.get(), &unread, 1, 0, &from.any, &size) < 0) break;
      Ip& ip = all.emplace_back(from.any.sa_family == AF_INET6);
      if (ip.v6) {
        std::memcpy(ip.octets.data(), &from.v6.sin6_addr, sizeof from.v6.sin6_addr);
      } else {
        std::memcpy(ip.octets.data(), &from.v4.sin_addr, sizeof from.v4.sin_addr);
      }
    }
  }
  return all;
}

}  // namespace tripod::boards
