#include "platform/boards/net/mdns/mdns_responder.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>

#include "platform/base/text.h"

namespace tripod::boards {
namespace {

constexpr std::uint16_t mdns_port = 5353;
constexpr std::uint32_t mdns_group = 0xe00000fb;  // 224.0.0.251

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

}  // namespace

MdnsResponder::MdnsResponder(Options options, linux_os::Loop& loop, Descriptor socket)
    : options_(std::move(options)),
      loop_(loop),
      socket_(std::move(socket)),
      answers_(lower(options_.hostname) + ".local"),
      watch_(loop_, socket_.get(), [this] { return receive(); }) {}

Result<std::unique_ptr<MdnsResponder>> MdnsResponder::open(Options options, linux_os::Loop& loop) {
  Descriptor socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket) return os_failure("opening a socket");
  ip_mreqn membership{};
  membership.imr_multiaddr.s_addr = htonl(mdns_group);
  membership.imr_ifindex = options.link;
  const int yes = 1;
  const int hops = 255;  // RFC 6762, 11
  sockaddr_in own = address_of(INADDR_ANY);
  if (!set(socket.get(), SOL_SOCKET, SO_REUSEADDR, yes) ||
      ::setsockopt(socket.get(), SOL_SOCKET, SO_BINDTODEVICE, options.interface.data(),
                   static_cast<socklen_t>(options.interface.size())) != 0 ||
      ::bind(socket.get(), reinterpret_cast<sockaddr*>(&own), sizeof(own)) != 0 ||
      !set(socket.get(), IPPROTO_IP, IP_ADD_MEMBERSHIP, membership) ||
      !set(socket.get(), IPPROTO_IP, IP_MULTICAST_IF, membership) ||
      !set(socket.get(), IPPROTO_IP, IP_MULTICAST_TTL, hops)) {
    return os_failure("listening for multicast DNS");
  }
  return std::unique_ptr<MdnsResponder>(
      new MdnsResponder(std::move(options), loop, std::move(socket)));
}

void MdnsResponder::announce(std::vector<Ip> addresses) {
  if (addresses == answers_.addresses()) return;
  answers_.set_addresses(std::move(addresses));
  probe_.restart(loop_.now() + std::chrono::milliseconds(options_.draw() % 250));
  schedule();
}

void MdnsResponder::send(BytesView message, const sockaddr_in& to) {
  std::ignore = ::sendto(socket_.get(), message.data(), message.size(), 0,
                         reinterpret_cast<const sockaddr*>(&to), sizeof(to));
}

void MdnsResponder::schedule() {
  timer_.reset();
  if (!probe_.wake() || answers_.addresses().empty()) return;
  timer_ = loop_.call_at(*probe_.wake(), [this] {
    const bool probes = probe_.on_time(loop_.now()) == MdnsProbe::Step::probe;
    send(probes ? encode_mdns_probe(answers_.name(), answers_.addresses())
                : *answers_.announcement(loop_.now()),
         address_of(mdns_group));
    schedule();
  });
}

void MdnsResponder::check_claims(const MdnsMessage& message) {
  if (!message.response && message.proposed.empty()) return;  // known answers claim nothing
  std::vector<Ip> claimed = answers_.conflicts(message);
  if (std::ranges::none_of(claimed, options_.conflict)) return;
  if (message.response) {
    probe_.on_conflict(loop_.now());
  } else {
    probe_.on_other_probe(answers_.addresses(), std::move(claimed), loop_.now());
  }
  schedule();
}

bool MdnsResponder::receive() {
  std::array<char, mdns_bytes_max> packet;
  sockaddr_in from{};
  socklen_t from_size = sizeof(from);
  const ssize_t size = ::recvfrom(socket_.get(), packet.data(), packet.size(), 0,
                                  reinterpret_cast<sockaddr*>(&from), &from_size);
  if (size < 0) return errno == EINTR;
  const auto message = decode_mdns(BytesView(packet.data(), static_cast<std::size_t>(size)));
  if (!message) return true;
  const bool plain = from.sin_port != htons(mdns_port);
  if (!plain) check_claims(*message);
  if (message->response || !probe_.owns_name()) return true;
  if (const auto answer = answers_.answer(*message, plain, loop_.now()))
    send(answer->message, answer->to_everyone ? address_of(mdns_group) : from);
  return true;
}

}  // namespace tripod::boards
