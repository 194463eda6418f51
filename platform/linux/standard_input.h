#pragma once
// Reads an answer from standard input. It blocks.

#include <poll.h>
#include <unistd.h>

#include <functional>
#include <string>

namespace tripod::linux_os {

/// The beginning of the next line, without its line break. It takes nothing of the line after that.
/// `should_stop` is asked ten times a second; once it is true, the result is empty.
inline std::string read_input_line(const std::function<bool()>& should_stop) {
  constexpr std::size_t bytes_max = 256;
  constexpr int poll_ms = 100;
  std::string line;
  while (!should_stop()) {
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    if (::poll(&input, 1, poll_ms) <= 0) continue;
    char next = 0;
    if (::read(STDIN_FILENO, &next, 1) != 1 || next == '\n' || line.size() == bytes_max)
      return line;
    line += next;
  }
  return "";
}

}  // namespace tripod::linux_os
