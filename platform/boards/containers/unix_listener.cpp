#include "platform/boards/containers/unix_listener.h"

#include <sys/socket.h>
#include <unistd.h>

#include "platform/boards/containers/descriptor_passing.h"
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
  ::unlink(path.c_str());
  Descriptor socket = TRY(open_unix_socket(path, SOCK_STREAM, ::bind));
  if (::listen(socket.get(), SOMAXCONN) != 0) return os_failure("listening at " + path);
  return std::make_unique<UnixListener>(loop, std::move(socket), std::move(accept));
}

}  // namespace tripod::boards
