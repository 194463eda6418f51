#include "platform/boards/containers/unix_listener.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <format>

#include "platform/boards/system/files.h"
#include "platform/linux/net/tcp_stream.h"

namespace tripod::boards {
namespace {

class UnixListener final : public os::Listener {
 public:
  UnixListener(linux_os::Loop& loop, Descriptor socket, os::Network::Accept accept)
      : socket_(std::move(socket)),
        accept_(std::move(accept)),
        watch_(loop.on_readable(socket_.get(), [this, &loop] {
          const int peer = ::accept4(socket_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
          if (peer >= 0) accept_(linux_os::adopt_stream(loop, peer));
        })) {}

  os::Address address() const override { return {}; }

 private:
  Descriptor socket_;
  os::Network::Accept accept_;
  std::unique_ptr<os::Operation> watch_;
};

}  // namespace

Result<std::unique_ptr<os::Listener>> listen_unix(linux_os::Loop& loop, const std::string& path,
                                                  os::Network::Accept accept) {
  const std::size_t slash = path.rfind('/');
  const Descriptor folder = TRY(open_file(path.substr(0, slash), O_PATH | O_DIRECTORY));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::format("/proc/self/fd/{}{}", folder.get(), path.substr(slash))
      .copy(address.sun_path, sizeof address.sun_path - 1);
  ::unlink(path.c_str());
  Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket ||
      ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(socket.get(), SOMAXCONN) != 0)
    return os_failure("listening at " + path);
  return std::make_unique<UnixListener>(loop, std::move(socket), std::move(accept));
}

}  // namespace tripod::boards
