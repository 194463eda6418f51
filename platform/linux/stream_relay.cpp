#include "platform/linux/stream_relay.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <thread>

namespace tripod::linux_os {

void copy_until_end(int from, int to) {
  std::array<char, 65'536> buffer{};
  for (ssize_t size = 0; (size = ::read(from, buffer.data(), buffer.size())) > 0;) {
    for (ssize_t done = 0; done < size;) {
      const ssize_t written =
          ::write(to, buffer.data() + done, static_cast<std::size_t>(size - done));
      if (written < 0) return;
      done += written;
    }
  }
}

namespace {

void relay_stream(int socket) {
  const int pipe = first_relayed_pipe + socket;
  const bool is_input = socket == STDIN_FILENO;
  copy_until_end(is_input ? socket : pipe, is_input ? pipe : socket);
  ::shutdown(socket, is_input ? SHUT_RD : SHUT_WR);
  ::close(pipe);
}

}  // namespace

void run_stream_relay() {
  std::signal(SIGPIPE, SIG_IGN);
  for (const int socket : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    std::thread(relay_stream, socket).detach();
  for (const int socket : {STDOUT_FILENO, STDERR_FILENO}) {
    pollfd hangup{.fd = socket, .events = 0, .revents = 0};
    while (::poll(&hangup, 1, -1) < 0 && errno == EINTR) {
    }
  }
  ::_exit(0);
}

}  // namespace tripod::linux_os
