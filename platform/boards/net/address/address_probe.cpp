#include "platform/boards/net/address/address_probe.h"

#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstring>

#include "platform/boards/net/address/address_guard.h"
#include "platform/boards/net/route/own_addresses.h"

namespace tripod::boards {
namespace {

/// So that a flood cannot hold the loop.
constexpr int packets_at_once_max = 256;

class ArpProbe final : public os::AddressProbe {
 public:
  ArpProbe(PacketSocket socket, const Ip& ip, const Link& link, std::vector<OwnAddress> own)
      : socket_(std::move(socket)), ip_(ip), sender_(link.hardware_address), own_(std::move(own)) {}

  Result<bool> ask() override {
    bool is_answered = false;
    std::array<char, 128> buffer{};
    for (int count = 0; count < packets_at_once_max; ++count) {
      const auto packet = socket_.receive(buffer);
      if (!packet) break;
      const auto message = decode_arp(*packet);
      if (message && message->reply && message->sender_ip == ip_ && !is_own(message->sender))
        is_answered = true;
    }
    if (!socket_.send_to_everyone(
            encode_arp({.reply = false, .sender = sender_, .sender_ip = {}, .target_ip = ip_})))
      return os_failure("sending an ARP probe");
    return is_answered;
  }

 private:
  /// Linux answers on each of its interfaces, and two of them may be on this link.
  bool is_own(const HardwareAddress& sender) const {
    return std::ranges::any_of(
        own_, [&](const OwnAddress& each) { return each.link.hardware_address == sender; });
  }

  PacketSocket socket_;
  Ip ip_;
  HardwareAddress sender_;
  std::vector<OwnAddress> own_;
};

class NeighbourProbe final : public os::AddressProbe {
 public:
  NeighbourProbe(Descriptor socket, const Ip& ip, const Link& link) : socket_(std::move(socket)) {
    question_.solicitation.nd_ns_type = ND_NEIGHBOR_SOLICIT;
    std::memcpy(&question_.solicitation.nd_ns_target, ip.octets.data(), ip.octets.size());
    question_.option = {.nd_opt_type = ND_OPT_SOURCE_LINKADDR, .nd_opt_len = 1};
    question_.sender = link.hardware_address;
    // RFC 4291, 2.7.1: the solicited-node address.
    const std::array<std::uint8_t, 16> group = {
        0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xff, ip.octets[13], ip.octets[14], ip.octets[15]};
    group_.sin6_family = AF_INET6;
    group_.sin6_scope_id = static_cast<std::uint32_t>(link.index);
    std::memcpy(&group_.sin6_addr, group.data(), group.size());
  }

  Result<bool> ask() override {
    bool is_answered = false;
    for (int count = 0; count < packets_at_once_max; ++count) {
      nd_neighbor_advert answer{};
      const ssize_t bytes = ::recv(socket_.get(), &answer, sizeof(answer), 0);
      if (bytes < 0) break;
      if (bytes == sizeof(answer) && (answer.nd_na_flags_reserved & ND_NA_FLAG_SOLICITED) != 0 &&
          IN6_ARE_ADDR_EQUAL(&answer.nd_na_target, &question_.solicitation.nd_ns_target))
        is_answered = true;
    }
    if (::sendto(socket_.get(), &question_, sizeof(question_), 0,
                 reinterpret_cast<const sockaddr*>(&group_), sizeof(group_)) < 0)
      return os_failure("sending a neighbour solicitation");
    return is_answered;
  }

 private:
  Descriptor socket_;
  sockaddr_in6 group_{};
  struct {
    nd_neighbor_solicit solicitation;
    nd_opt_hdr option;
    HardwareAddress sender;
  } question_{};
};

Result<Descriptor> open_neighbour_socket(const Link& link) {
  Descriptor socket(::socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMPV6));
  if (!socket) return os_failure("opening a socket for neighbour discovery");
  icmp6_filter filter{};
  ICMP6_FILTER_SETBLOCKALL(&filter);
  ICMP6_FILTER_SETPASS(ND_NEIGHBOR_ADVERT, &filter);
  if (::setsockopt(socket.get(), IPPROTO_ICMPV6, ICMP6_FILTER, &filter, sizeof(filter)) != 0)
    return os_failure("filtering neighbour discovery");
  // Without the loop, this machine does not answer its own question.
  for (const auto& [option, value] :
       {std::pair(IPV6_MULTICAST_HOPS, 255), std::pair(IPV6_MULTICAST_LOOP, 0),
        std::pair(IPV6_MULTICAST_IF, link.index)}) {
    if (::setsockopt(socket.get(), IPPROTO_IPV6, option, &value, sizeof(value)) != 0)
      return os_failure("setting up neighbour discovery");
  }
  return socket;
}

}  // namespace

Result<std::unique_ptr<os::AddressProbe>> open_address_probe(const Ip& ip, const Link& link) {
  if (link.loopback)
    return fail(ErrorCode::unsupported, "the loopback interface has no neighbours");
  if (ip.v6) return std::make_unique<NeighbourProbe>(TRY(open_neighbour_socket(link)), ip, link);
  PacketSocket socket = TRY(open_arp_socket(link.index, ip));
  return std::make_unique<ArpProbe>(std::move(socket), ip, link, TRY(own_addresses()));
}

}  // namespace tripod::boards
