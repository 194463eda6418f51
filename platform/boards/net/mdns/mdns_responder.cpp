#include "platform/boards/net/mdns/mdns_responder.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "platform/base/text.h"

namespace tripod::boards {
namespace {

constexpr std::uint16_t mdns_port = 5353;
constexpr std::uint32_t mdns_group = 0xe00000fb;  // 224.0.0.251
constexpr int mdns_hops = 255;                    // RFC 6762, 11

sockaddr_in address_of(std::uint32_t ip) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(mdns_port);
  address.sin_addr.s_addr = htonl(ip);
  return address;
}

template <typename T>
bool set(int socket, int level, int name, const T& value) {
  return ::setsockopt(socket, level, name, &value, sizeof(value)) == 0;
}

sockaddr_in6 mdns_ipv6_group(int link) {
  return {.sin6_family = AF_INET6,
          .sin6_port = htons(mdns_port),
          .sin6_addr = {{{0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xfb}}},
          .sin6_scope_id = static_cast<std::uint32_t>(link)};
}

template <typename Address>
void send_packet(int socket, BytesView message, const Address& to) {
  std::ignore = ::sendto(socket, message.data(), message.size(), 0,
                         reinterpret_cast<const sockaddr*>(&to), sizeof(to));
}

Result<Descriptor> open_mdns_ipv4(const MdnsResponder::Options& options) {
  Descriptor socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket) return os_failure("opening a socket");
  ip_mreqn membership{};
  membership.imr_multiaddr.s_addr = htonl(mdns_group);
  membership.imr_ifindex = options.link;
  sockaddr_in own = address_of(options.takes_unicast_queries ? INADDR_ANY : mdns_group);
  if (!set(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1) ||
      ::setsockopt(socket.get(), SOL_SOCKET, SO_BINDTODEVICE, options.interface.data(),
                   static_cast<socklen_t>(options.interface.size())) != 0 ||
      ::bind(socket.get(), reinterpret_cast<sockaddr*>(&own), sizeof(own)) != 0 ||
      !set(socket.get(), IPPROTO_IP, IP_ADD_MEMBERSHIP, membership) ||
      !set(socket.get(), IPPROTO_IP, IP_MULTICAST_IF, membership) ||
      !set(socket.get(), IPPROTO_IP, IP_MULTICAST_TTL, mdns_hops)) {
    return os_failure("listening for multicast DNS");
  }
  return socket;
}

Descriptor open_mdns_ipv6(int link) {
  Descriptor socket(::socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const sockaddr_in6 group = mdns_ipv6_group(link);
  if (!socket || !set(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1) ||
      ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&group), sizeof(group)) != 0 ||
      !set(socket.get(), IPPROTO_IPV6, IPV6_JOIN_GROUP,
           ipv6_mreq{group.sin6_addr, group.sin6_scope_id}) ||
      !set(socket.get(), IPPROTO_IPV6, IPV6_MULTICAST_HOPS, mdns_hops)) {
    return {};
  }
  return socket;
}

}  // namespace

MdnsResponder::MdnsResponder(Options options, linux_os::Loop& loop, Descriptor ipv4,
                             Descriptor ipv6)
    : options_(std::move(options)),
      loop_(loop),
      ipv4_(std::move(ipv4)),
      ipv6_(std::move(ipv6)),
      answers_(lower(options_.hostname) + ".local") {
  for (const int socket : {ipv4_.get(), ipv6_.get()}) {
    if (socket >= 0)
      watches_.emplace_back(loop_, socket, [this, socket] { return receive(socket); });
  }
}

Result<std::unique_ptr<MdnsResponder>> MdnsResponder::open(Options options, linux_os::Loop& loop) {
  Descriptor ipv4 = TRY(open_mdns_ipv4(options));
  Descriptor ipv6 = open_mdns_ipv6(options.link);
  return std::unique_ptr<MdnsResponder>(
      new MdnsResponder(std::move(options), loop, std::move(ipv4), std::move(ipv6)));
}

void MdnsResponder::announce(std::vector<Ip> addresses, std::optional<MdnsOwner> owner) {
  if (addresses == answers_.addresses() && owner == answers_.owner()) return;
  if (owner) {
    for (const Ip& address : addresses) add_peer_address(address);
  }
  answers_.set_addresses(std::move(addresses));
  answers_.set_owner(std::move(owner));
  probe_.restart(loop_.now() + std::chrono::milliseconds(options_.draw() % 250));
  schedule();
}

void MdnsResponder::add_peer_address(const Ip& address) {
  constexpr std::size_t peer_addresses_max = 64;
  std::erase(peer_addresses_, address);
  if (peer_addresses_.size() == peer_addresses_max) peer_addresses_.erase(peer_addresses_.begin());
  peer_addresses_.push_back(address);
}

void MdnsResponder::multicast(BytesView message) {
  send_packet(ipv4_.get(), message, address_of(mdns_group));
  if (ipv6_) send_packet(ipv6_.get(), message, mdns_ipv6_group(options_.link));
}

void MdnsResponder::schedule() {
  timer_.reset();
  if (!probe_.wake() || answers_.addresses().empty()) return;
  timer_ = loop_.call_at(*probe_.wake(), [this] {
    const bool probes = probe_.on_time(loop_.now()) == MdnsProbe::Step::probe;
    multicast(probes ? encode_mdns_probe(answers_.name(), answers_.addresses(), answers_.owner())
                     : *answers_.announcement(loop_.now()));
    schedule();
  });
}

void MdnsResponder::check_claims(const MdnsMessage& message) {
  if (!message.response && message.proposed.empty()) return;  // known answers claim nothing
  std::vector<Ip> claimed = answers_.conflicts(message);
  if (std::ranges::none_of(claimed, options_.conflict)) return;
  MdnsRival rival;
  if (answers_.owner() && message.owners.contains(answers_.name())) {
    rival = MdnsRival::of(*answers_.owner(), message.owners.at(answers_.name()));
  } else if (std::ranges::find_first_of(claimed, peer_addresses_) != claimed.end()) {
    return;
  }
  if (rival.is_peer) {
    for (const Ip& address : claimed) add_peer_address(address);
  }
  if (message.response) {
    probe_.on_conflict(loop_.now(), rival);
  } else {
    probe_.on_other_probe(answers_.addresses(), std::move(claimed), loop_.now(), rival);
  }
  schedule();
}

bool MdnsResponder::receive(int socket) {
  std::array<char, mdns_bytes_max> packet;
  static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
  sockaddr_in6 from{};  // or the shorter sockaddr_in
  socklen_t from_size = sizeof(from);
  const ssize_t size = ::recvfrom(socket, packet.data(), packet.size(), 0,
                                  reinterpret_cast<sockaddr*>(&from), &from_size);
  if (size < 0) return errno == EINTR;
  const auto message = decode_mdns(BytesView(packet.data(), static_cast<std::size_t>(size)));
  if (!message) return true;
  const bool plain = from.sin6_port != htons(mdns_port);
  if (!plain) check_claims(*message);
  if (message->response ||
      !std::ranges::contains(message->questions, answers_.name(), &MdnsMessage::Question::name))
    return true;
  if (!probe_.owns_name()) {
    if (message->proposed.empty()) probe_.on_query(loop_.now());
    schedule();
  } else if (const auto answer = answers_.answer(*message, plain, loop_.now())) {
    answer->to_everyone ? multicast(answer->message) : send_packet(socket, answer->message, from);
  }
  return true;
}

}  // namespace tripod::boards
