#include "firmware/etcd/peer/dial.h"

#include "platform/async/sync.h"

namespace tripod::etcd::peer {

Task<Result<std::unique_ptr<os::Stream>>> connect_to_peer(os::Network* network,
                                                          os::Address address) {
  if (os::parse_address(address.to_string())) co_return co_await async::connect(*network, address);
  Result<std::unique_ptr<os::Stream>> stream =
      fail(ErrorCode::unavailable, address.ip + " has no address");
  const std::vector<std::string> ips = CO_TRY(co_await async::resolve(*network, address.ip));
  for (const std::string& ip : ips) {
    stream = co_await async::connect(*network, {ip, address.port});
    if (stream || stream.error() == ErrorCode::cancelled) break;
  }
  co_return stream;
}

}  // namespace tripod::etcd::peer
