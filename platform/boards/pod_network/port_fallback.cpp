#include "platform/boards/pod_network/port_fallback.h"

#include <netinet/in.h>
#include <sys/socket.h>

namespace tripod::boards {
namespace {

/// With SO_REUSEADDR and without listen(), the trial does not stand in a server's way.
template <typename Address>
bool can_bind(int family, const Address& address) {
  const Descriptor socket(::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!socket) return family == AF_INET6;
  const int on = 1;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  return ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
}

bool may_translate(std::uint16_t port) {
  return read_text("/proc/sys/net/netfilter/nf_conntrack_max").has_value() &&
         can_bind(AF_INET, sockaddr_in{.sin_family = AF_INET, .sin_port = htons(port)}) &&
         can_bind(AF_INET6, sockaddr_in6{.sin6_family = AF_INET6, .sin6_port = htons(port)});
}

os::filter::InRange comes_from(const IpPrefix& network) {
  Ip last = network.ip;
  const auto bits = static_cast<unsigned>(network.bits);
  for (unsigned bit = bits; bit < 8 * last.octets.size(); ++bit)
    last.octets[bit / 8] |= static_cast<std::uint8_t>(0x80U >> (bit % 8));
  return {os::filter::Field::source, os::filter::masked(network.ip.bytes(), bits), last.bytes()};
}

os::filter::Rule port_translation(const IpPrefix& source, const Ip& address, std::uint16_t from,
                                  std::uint16_t to) {
  using os::filter::Field;
  const auto equals = [](Field field, const Bytes& value) {
    return os::filter::InRange{field, value, value};
  };
  return {equals(Field::destination, address.bytes()), comes_from(source),
          equals(Field::protocol, Bytes(1, IPPROTO_TCP)),
          equals(Field::port, os::filter::port_bytes(from)),
          os::filter::Translate{address.bytes(), to}};
}

}  // namespace

Result<> PortFallback::update(std::vector<Ip> addresses, std::vector<IpPrefix> sources,
                              std::uint16_t target_port) {
  using os::filter::Family;
  if (!addresses.empty() && !may_translate(port_)) addresses.clear();
  if (addresses == addresses_ && sources == sources_ && target_port == target_port_) return {};
  addresses_ = std::move(addresses);
  sources_ = std::move(sources);
  target_port_ = target_port;
  filter_.emplace(table_, /*is_fallback=*/true);
  for (const Family family : {Family::ipv4, Family::ipv6}) {
    os::filter::Chain chain{os::filter::Hook::translate_arriving};
    for (const Ip& address : addresses_) {
      for (const IpPrefix& source : sources_) {
        if (address.v6 == (family == Family::ipv6) && source.ip.v6 == address.v6)
          chain.rules.push_back(port_translation(source, address, port_, target_port));
      }
    }
    if (chain.rules.empty()) continue;
    const os::filter::Change change{
        .family = family, .anew = true, .new_chains = {{"prerouting", std::move(chain)}}};
    TRY(filter_->apply({&change, 1}));
  }
  return {};
}

}  // namespace tripod::boards
