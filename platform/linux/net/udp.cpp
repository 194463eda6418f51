#include "platform/linux/net/udp.h"

#include <sys/socket.h>

#include <array>

#include "platform/linux/descriptor.h"
#include "platform/linux/net/tcp_stream.h"

namespace tripod::linux_os {
namespace {

constexpr int datagrams_per_turn_max = 64;
constexpr int listener_buffer_bytes = 512 * 1024;  // for what arrives during a long turn

socklen_t size_of(const sockaddr_storage& address) {
  return address.ss_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
}

/// `attach` is bind() or connect().
Result<Descriptor> open_socket(const os::Address& address,
                               int (*attach)(int, const sockaddr*, socklen_t),
                               std::string_view doing) {
  const sockaddr_storage target = TRY(to_sockaddr(address));
  Descriptor socket(::socket(target.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket &&
      attach(socket.get(), reinterpret_cast<const sockaddr*>(&target), size_of(target)) == 0) {
    return socket;
  }
  const int status = -errno;
  return std::unexpected(uv_error(status, std::format("{} {} (UDP)", doing, address.to_string())));
}

class UdpSocket final : public os::DatagramSocket {
 public:
  /// One of the two callbacks is set.
  UdpSocket(Loop& loop, Descriptor socket, os::Datagrams::Received received,
            os::Datagrams::Answered answered)
      : socket_(std::move(socket)),
        received_(std::move(received)),
        answered_(std::move(answered)),
        readable_(loop.on_readable(socket_.get(), [this] { receive(); })) {}

  void send(const os::Address& to, BytesView data) override {
    const auto target = to_sockaddr(to);
    if (!target) return;
    std::ignore = ::sendto(socket_.get(), data.data(), data.size(), 0,
                           reinterpret_cast<const sockaddr*>(&*target), size_of(*target));
  }

  os::Address address() const override {
    sockaddr_storage bound{};
    socklen_t size = sizeof bound;
    if (::getsockname(socket_.get(), reinterpret_cast<sockaddr*>(&bound), &size) != 0) return {};
    return to_address(bound);
  }

 private:
  void receive() {
    std::array<char, os::Datagrams::bytes_max> buffer;
    for (int i = 0; i < datagrams_per_turn_max; ++i) {
      sockaddr_storage from{};
      socklen_t from_size = sizeof from;
      const ssize_t size = ::recvfrom(socket_.get(), buffer.data(), buffer.size(), MSG_TRUNC,
                                      reinterpret_cast<sockaddr*>(&from), &from_size);
      if (size < 0) return failed(errno);
      if (static_cast<std::size_t>(size) > buffer.size()) continue;
      const BytesView data(buffer.data(), static_cast<std::size_t>(size));
      if (received_) {
        received_(to_address(from), data);
      } else {
        answered_(data);
      }
    }
  }

  /// The kernel reports ICMP errors to connected sockets only.
  void failed(int number) {
    if (number == EAGAIN || number == EINTR || !answered_) return;
    readable_.reset();
    answered_(std::unexpected(uv_error(-number, "receiving a datagram")));
  }

  Descriptor socket_;
  os::Datagrams::Received received_;
  os::Datagrams::Answered answered_;
  std::unique_ptr<os::Operation> readable_;  // ends before the socket is closed
};

}  // namespace

Result<std::unique_ptr<os::DatagramSocket>> Udp::listen(const os::Address& address,
                                                        Received received) {
  return adopt(TRY(open_socket(address, ::bind, "listening on")), std::move(received));
}

std::unique_ptr<os::DatagramSocket> Udp::adopt(Descriptor socket, Received received) {
  // Only root may exceed net.core.rmem_max. For others the default stays.
  std::ignore = ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVBUFFORCE, &listener_buffer_bytes,
                             sizeof listener_buffer_bytes);
  return std::make_unique<UdpSocket>(loop_, std::move(socket), std::move(received), nullptr);
}

Result<std::unique_ptr<os::DatagramSocket>> Udp::connect(const os::Address& peer,
                                                         Answered answered) {
  Descriptor socket = TRY(open_socket(peer, ::connect, "connecting to"));
  return std::make_unique<UdpSocket>(loop_, std::move(socket), nullptr, std::move(answered));
}

}  // namespace tripod::linux_os
