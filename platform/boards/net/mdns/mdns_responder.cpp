#include "platform/boards/net/mdns/mdns_responder.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>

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

void RecentAddresses::add(const Ip& address) {
  constexpr std::size_t addresses_max = 64;
  std::erase(addresses_, address);
  if (addresses_.size() == addresses_max) addresses_.erase(addresses_.begin());
  addresses_.push_back(address);
}

bool RecentAddresses::contains(const Ip& address) const {
  return std::ranges::contains(addresses_, address);
}

MdnsResponder::MdnsResponder(Options options, linux_os::Loop& loop, Descriptor ipv4,
                             Descriptor ipv6)
    : options_(std::move(options)), loop_(loop), ipv4_(std::move(ipv4)), ipv6_(std::move(ipv6)) {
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
  announce_name(lower(options_.hostname) + ".local", std::move(addresses), std::move(owner));
}

MdnsHolder MdnsResponder::holder() const {
  return holder_of(lower(options_.hostname) + ".local");
}

MdnsHolder MdnsResponder::holder_of(const std::string& name) const {
  const auto found = names_.find(name);
  return found == names_.end() ? MdnsHolder::unknown : found->second.probe.holder();
}

void MdnsResponder::announce_name(const std::string& name, std::vector<Ip> addresses,
                                  std::optional<MdnsOwner> owner) {
  Name& own =
      names_.try_emplace(name, Name{MdnsAnswers(name, options_.denies_other_types)}).first->second;
  if (addresses == own.answers.addresses() && owner == own.answers.owner()) return;
  if (owner) {
    for (const Ip& address : addresses) add_peer_address(address);
  }
  own.answers.set_addresses(std::move(addresses));
  own.answers.set_owner(std::move(owner));
  // Many names begin over a longer time, so that their packets do not come in one burst.
  const std::size_t spread_ms = std::max<std::size_t>(250, 10 * names_.size());
  own.probe.restart(loop_.now() + std::chrono::milliseconds(options_.draw() % spread_ms));
  schedule(own);
}

void MdnsResponder::send_goodbye(const std::string& name) {
  if (holder_of(name) == MdnsHolder::self)
    multicast(encode_mdns_goodbye(name, names_.at(name).answers.addresses()));
}

void MdnsResponder::multicast(BytesView message) {
  send_packet(ipv4_.get(), message, address_of(mdns_group));
  if (ipv6_) send_packet(ipv6_.get(), message, mdns_ipv6_group(options_.link));
}

void MdnsResponder::schedule(Name& name) {
  name.timer.reset();
  if (!name.probe.wake() || name.answers.addresses().empty()) return;
  name.timer = loop_.call_at(*name.probe.wake(), [this, &name] {
    const bool probes = name.probe.on_time(loop_.now()) == MdnsProbe::Step::probe;
    multicast(probes ? encode_mdns_probe(name.answers.name(), name.answers.addresses(),
                                         name.answers.owner())
                     : *name.answers.announcement(loop_.now()));
    schedule(name);
  });
}

void MdnsResponder::check_claims(const MdnsMessage& message) {
  // The known answers of a query claim nothing.
  std::set<std::string> claimed;
  for (const MdnsMessage::Record& record : message.response ? message.records : message.proposed) {
    if (names_.contains(record.name)) claimed.insert(record.name);
  }
  for (const std::string& name : claimed) check_claims(names_.at(name), message);
}

void MdnsResponder::check_claims(Name& name, const MdnsMessage& message) {
  std::vector<Ip> claimed = name.answers.conflicts(message);
  if (std::ranges::none_of(claimed, options_.conflict)) return;
  MdnsRival rival;
  if (name.answers.owner() && message.owners.contains(name.answers.name())) {
    rival = MdnsRival::of(*name.answers.owner(), message.owners.at(name.answers.name()));
  } else if (std::ranges::any_of(claimed,
                                 [this](const Ip& ip) { return peer_addresses_.contains(ip); })) {
    return;
  }
  if (rival.is_peer) {
    for (const Ip& address : claimed) add_peer_address(address);
  }
  if (message.response) {
    name.probe.on_conflict(loop_.now(), rival);
  } else {
    name.probe.on_other_probe(name.answers.addresses(), std::move(claimed), loop_.now(), rival);
  }
  schedule(name);
}

bool MdnsResponder::receive(int socket) {
  std::array<char, mdns_bytes_max> packet;
  static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
  sockaddr_in6 from{};  // or the shorter sockaddr_in
  socklen_t from_size = sizeof(from);
  const ssize_t size = ::recvfrom(socket, packet.data(), packet.size(), 0,
                                  reinterpret_cast<sockaddr*>(&from), &from_size);
  if (size < 0) return errno == EINTR;
  auto message = decode_mdns(BytesView(packet.data(), static_cast<std::size_t>(size)));
  if (!message) return true;
  const bool plain = from.sin6_port != htons(mdns_port);
  if (!plain) check_claims(*message);
  if (message->response) return true;
  if (options_.denies_other_types)
    std::ranges::move(message->other_questions, std::back_inserter(message->questions));
  std::set<std::string_view> handled;
  for (const MdnsMessage::Question& question : message->questions) {
    const auto found = names_.find(question.name);
    if (found == names_.end() || !handled.insert(question.name).second) continue;
    Name& name = found->second;
    if (!name.probe.owns_name()) {
      if (message->proposed.empty()) name.probe.on_query(loop_.now());
      schedule(name);
    } else if (const auto answer = name.answers.answer(*message, plain, loop_.now())) {
      answer->to_everyone ? multicast(answer->message) : send_packet(socket, answer->message, from);
    }
    if (plain) break;  // a plain resolver takes one answer
  }
  return true;
}

}  // namespace tripod::boards
