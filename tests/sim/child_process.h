#pragma once
// For simulations whose processes are killed and never destroyed: a child process gives their
// memory back, and may abort.

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <format>
#include <functional>
#include <string>

#include "platform/base/check.h"
#include "platform/base/result.h"

namespace tripod::test {

/// What `body` returns, up to 4 KiB. Fails if the child does not end in order.
inline Result<std::string> run_in_child(const std::function<std::string()>& body) {
  std::array<int, 2> ends{};
  CHECK(::pipe(ends.data()) == 0);
  std::fflush(stdout);
  const pid_t child = ::fork();
  CHECK(child >= 0);
  std::string text(4096, '\0');
  if (child == 0) {
    text = body().substr(0, text.size());
    std::fflush(stdout);
    ::_exit(::write(ends[1], text.data(), text.size()) == std::ssize(text) ? 0 : 1);
  }
  ::close(ends[1]);
  text.resize(static_cast<std::size_t>(std::max(::read(ends[0], text.data(), text.size()), 0L)));
  ::close(ends[0]);
  int status = 0;
  CHECK(::waitpid(child, &status, 0) == child);
  if (status != 0)
    return fail(ErrorCode::io, std::format("the process ended with status {}", status));
  return text;
}

}  // namespace tripod::test
