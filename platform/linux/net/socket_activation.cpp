#include "platform/linux/net/socket_activation.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>

#include "platform/linux/net/tcp_stream.h"

namespace tripod::linux_os {

Result<Descriptor> open_listening_socket(const os::Address& address) {
  constexpr int waiting_max = 32;
  const sockaddr_storage target = TRY(to_sockaddr(address));
  Descriptor socket(::socket(target.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int on = 1;
  const int off = 0;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&target), sizeof(target)) == 0 &&
      ::listen(socket.get(), waiting_max) == 0)
    return socket;
  const int error = errno;
  return std::unexpected(uv_error(-error, "listening on " + address.to_string()));
}

std::uint16_t bound_port(const Descriptor& socket) {
  sockaddr_storage own{};
  socklen_t size = sizeof(own);
  if (::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&own), &size) != 0) return 0;
  return to_address(own).port;
}

Result<std::unique_ptr<os::Operation>> accept_from_input(
    Loop& loop, std::function<void(std::unique_ptr<os::Stream>)> accept) {
  int listens = 0;
  socklen_t size = sizeof(listens);
  if (::getsockopt(STDIN_FILENO, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) != 0 || listens == 0)
    return fail(ErrorCode::invalid, "expected a listening socket as standard input");
  return loop.on_readable(STDIN_FILENO, [&loop, on_stream = std::move(accept)] {
    Descriptor client(::accept4(STDIN_FILENO, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    auto stream = std::make_unique<TcpStream>(loop);
    if (!client || uv_tcp_open(stream->uv(), client.get()) != 0) return;
    client.release();
    stream->connected();
    on_stream(std::move(stream));
  });
}

Result<SocketPair> open_socket_pair(Loop& loop) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return std::unexpected(uv_error(-errno, "opening a socket pair"));
  return SocketPair{adopt_stream(loop, ends[0]), Descriptor(ends[1])};
}

Result<std::unique_ptr<os::Stream>> stream_of_input(Loop& loop) {
  int type = 0;
  socklen_t size = sizeof(type);
  if (::getsockopt(STDIN_FILENO, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type != SOCK_STREAM)
    return fail(ErrorCode::invalid, "expected a socket as standard input");
  // libuv never closes the standard descriptors.
  const int copy = ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (copy < 0) return std::unexpected(uv_error(-errno, "copying standard input"));
  return adopt_stream(loop, copy);
}

}  // namespace tripod::linux_os
