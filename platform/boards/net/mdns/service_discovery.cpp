#include "platform/boards/net/mdns/service_discovery.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <set>

#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/dns/message.h"

namespace tripod::boards {
namespace {

constexpr std::uint16_t discovery_port = 5353;
constexpr std::size_t responders_max = 128;

sockaddr_in ipv4_group() {
  return {
      .sin_family = AF_INET, .sin_port = htons(discovery_port), .sin_addr = {htonl(0xe00000fb)}};
}

sockaddr_in6 ipv6_group(unsigned link) {
  return {.sin6_family = AF_INET6,
          .sin6_port = htons(discovery_port),
          .sin6_addr = {{{0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xfb}}},
          .sin6_scope_id = link};
}

Descriptor datagram_socket(int family) {
  return Descriptor(::socket(family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

template <typename T>
void set_option(const Descriptor& socket, int level, int name, const T& value) {
  std::ignore = ::setsockopt(socket.get(), level, name, &value, sizeof value);
}

template <typename Address>
void send_to(int socket, BytesView message, const Address& to) {
  std::ignore = ::sendto(socket, message.data(), message.size(), 0,
                         reinterpret_cast<const sockaddr*>(&to), sizeof to);
}

template <typename Address>
Descriptor shared_socket(int family, const Address& own) {
  Descriptor socket = datagram_socket(family);
  set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1);
  set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 1);
  if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&own), sizeof own) != 0) return {};
  return socket;
}

std::set<unsigned> multicast_links() {
  std::set<unsigned> links;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return links;
  for (const ifaddrs* each = all; each != nullptr; each = each->ifa_next) {
    if ((each->ifa_flags & IFF_UP) != 0 && (each->ifa_flags & IFF_MULTICAST) != 0)
      links.insert(::if_nametoindex(each->ifa_name));
  }
  ::freeifaddrs(all);
  return links;
}

struct Datagram {
  Bytes data;
  sockaddr_storage from{};
  std::string ip;
  std::string port;
};

std::optional<Datagram> receive_datagram(int socket) {
  Datagram datagram{.data = Bytes(dns::udp_bytes_max, '\0')};
  auto* from = reinterpret_cast<sockaddr*>(&datagram.from);
  socklen_t from_size = sizeof datagram.from;
  const ssize_t size =
      ::recvfrom(socket, datagram.data.data(), datagram.data.size(), 0, from, &from_size);
  if (size < 0) return std::nullopt;
  datagram.data.resize(static_cast<std::size_t>(size));
  std::array<char, INET6_ADDRSTRLEN + IF_NAMESIZE> ip{};
  std::array<char, 8> port{};
  ::getnameinfo(from, from_size, ip.data(), ip.size(), port.data(), port.size(),
                NI_NUMERICHOST | NI_NUMERICSERV);
  datagram.ip = ip.data();
  datagram.port = port.data();
  return datagram;
}

}  // namespace

std::optional<Bytes> answer_service_query(BytesView query, const DnsService& service) {
  constexpr std::uint32_t seconds = 10;  // the most that section 6.7 allows
  const auto asked = dns::decode(query);
  const std::string instance = service.host + "." + service.type;
  if (!asked || asked->response || asked->opcode != 0 || asked->questions.size() != 1 ||
      asked->questions[0].type != dns::Type::ptr ||
      lower(asked->questions[0].name) != service.type || !dns::is_valid_name(instance)) {
    return std::nullopt;
  }
  const auto record = [](const std::string& name, dns::Type type, Bytes data) {
    return dns::Record{name, type, dns::class_internet, seconds, std::move(data)};
  };
  return dns::encode(
      {.id = asked->id,
       .response = true,
       .authoritative = true,
       .questions = asked->questions,
       .answers = {record(service.type, dns::Type::ptr, dns::name_data(instance))},
       .additionals = {record(instance, dns::Type::srv,
                              dns::service_data(0, 0, service.port, service.host + ".local"))}});
}

ServiceResponder::ServiceResponder(linux_os::Loop& loop, DnsService service)
    : service_(std::move(service)),
      ipv4_(shared_socket(AF_INET, ipv4_group())),
      ipv6_(shared_socket(
          AF_INET6, sockaddr_in6{.sin6_family = AF_INET6, .sin6_port = htons(discovery_port)})) {
  for (const int socket : {ipv4_.get(), ipv6_.get()}) {
    if (socket >= 0)
      watches_.emplace_back(loop, socket, [this, socket] { return receive(socket); });
  }
  join_links();
}

void ServiceResponder::join_links() {
  for (const unsigned link : multicast_links()) {
    set_option(ipv4_, IPPROTO_IP, IP_ADD_MEMBERSHIP,
               ip_mreqn{ipv4_group().sin_addr, {}, static_cast<int>(link)});
    set_option(ipv6_, IPPROTO_IPV6, IPV6_JOIN_GROUP, ipv6_mreq{ipv6_group(link).sin6_addr, link});
  }
}

bool ServiceResponder::receive(int socket) {
  const auto query = receive_datagram(socket);
  if (!query) return false;
  // The IPv4 socket is bound to the group, which no router forwards.
  const bool on_link = socket == ipv4_.get() || query->ip.contains('%');
  if (!on_link || query->port == std::to_string(discovery_port)) return true;
  if (const auto answer = answer_service_query(query->data, service_))
    send_to(socket, *answer, query->from);
  return true;
}

Task<std::vector<std::string>> browse_service(linux_os::Loop* loop, std::string type) {
  const Descriptor ipv4 = datagram_socket(AF_INET);
  const Descriptor ipv6 = datagram_socket(AF_INET6);
  std::set<std::string> found;
  std::list<PacketWatch> watches;
  for (const int socket : {ipv4.get(), ipv6.get()}) {
    if (socket < 0) continue;
    watches.emplace_back(*loop, socket, [&, socket] {
      const auto datagram = receive_datagram(socket);
      const auto answer = datagram ? dns::decode(datagram->data) : std::nullopt;
      if (answer && std::ranges::contains(answer->answers, type, &dns::Record::name) &&
          found.size() < responders_max) {
        found.insert(datagram->ip);
      }
      return datagram.has_value();
    });
  }
  const Bytes query = dns::encode({.questions = {{.name = type, .type = dns::Type::ptr}}});
  for (int attempt = 0; attempt < 3; ++attempt) {
    for (const unsigned link : multicast_links()) {
      set_option(ipv4, IPPROTO_IP, IP_MULTICAST_IF, ip_mreqn{{}, {}, static_cast<int>(link)});
      send_to(ipv4.get(), query, ipv4_group());
      send_to(ipv6.get(), query, ipv6_group(link));
    }
    if (!co_await async::sleep_for(*loop, Milliseconds(500))) break;
  }
  co_return std::vector(found.begin(), found.end());
}

}  // namespace tripod::boards
