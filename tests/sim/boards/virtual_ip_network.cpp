#include "tests/sim/boards/virtual_ip_network.h"

#include <algorithm>

namespace tripod::node::sim {
namespace {

/// A listener at the virtual IP stands at this port of the board's own address.
constexpr std::uint16_t virtual_ip_port = 16443;

/// A connection attempt that nobody answers.
class Unanswered final : public os::Operation {};

}  // namespace

Result<std::unique_ptr<os::Listener>> VirtualIpNetwork::listen(const os::Address& address,
                                                               Accept accept) {
  return inner_.listen({own_ip_, address.ip == virtual_ip ? virtual_ip_port : address.port},
                       std::move(accept));
}

std::unique_ptr<os::Operation> VirtualIpNetwork::connect(const os::Address& address,
                                                         Connected done) {
  if (address.ip != virtual_ip) return inner_.connect(address, std::move(done));
  const std::string prefix(virtual_prefix);
  const std::string holder = segment_.neighbour(prefix);
  if (!std::ranges::contains(segment_.holders(prefix), holder))
    return std::make_unique<Unanswered>();
  return inner_.connect({holder, virtual_ip_port}, std::move(done));
}

std::unique_ptr<os::Operation> VirtualIpNetwork::resolve(const std::string& host, Resolved done) {
  return inner_.resolve(host, std::move(done));
}

}  // namespace tripod::node::sim
