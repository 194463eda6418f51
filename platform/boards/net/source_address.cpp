#include "platform/boards/net/source_address.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <array>

#include "platform/boards/system/host.h"

namespace tripod::boards {

std::string default_source_address() {
  sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(9)};
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof(address);
  const Descriptor probe(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  std::array<char, INET_ADDRSTRLEN> text{};
  if (::inet_pton(AF_INET, default_gateway().c_str(), &address.sin_addr) != 1 ||
      ::connect(probe.get(), generic, size) != 0 || ::getsockname(probe.get(), generic, &size) != 0)
    return "";
  return ::inet_ntop(AF_INET, &address.sin_addr, text.data(), text.size());
}

}  // namespace tripod::boards
