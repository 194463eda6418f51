#include "platform/boards/containers/console_socket.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "platform/boards/containers/descriptor_passing.h"

namespace tripod::boards {

Result<std::unique_ptr<ConsoleSocket>> ConsoleSocket::listen(std::string path) {
  Descriptor listener = TRY(listen_for_descriptors(path, SOCK_STREAM));
  return std::unique_ptr<ConsoleSocket>(new ConsoleSocket(std::move(path), std::move(listener)));
}

ConsoleSocket::~ConsoleSocket() {
  ::unlink(path_.c_str());
}

Result<Descriptor> ConsoleSocket::take() {
  if (!connection_)
    connection_ =
        Descriptor(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  pollfd ready{.fd = connection_.get(), .events = POLLIN, .revents = 0};
  if (!connection_ || ::poll(&ready, 1, 0) != 1) return Descriptor();
  Descriptor terminal = receive_descriptor(connection_).file;
  if (!terminal) return fail(ErrorCode::closed, "the runtime has sent no terminal");
  ::fcntl(terminal.get(), F_SETFL, O_RDWR | O_NONBLOCK);
  return terminal;
}

}  // namespace tripod::boards
