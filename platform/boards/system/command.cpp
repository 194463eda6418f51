#include "platform/boards/system/command.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/machine_state.h"

namespace tripod::boards {
namespace {

Result<int> spawn_with_output(std::vector<std::string> arguments, int output) {
  std::vector<char*> pointers(arguments.size() + 1);
  std::ranges::transform(arguments, pointers.begin(), [](std::string& s) { return s.data(); });
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  pid_t pid = 0;
  const int error = posix_spawn(&pid, pointers[0], &actions, nullptr, pointers.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return std::unexpected(os_error(error, "starting " + arguments[0]));
  return pid;
}

}  // namespace

Result<int> start_daemon(std::vector<std::string> arguments) {
  return spawn_with_output(std::move(arguments), STDERR_FILENO);
}

CommandOutcome run_to_completion(std::vector<std::string> arguments, std::chrono::seconds timeout) {
  const std::string program = arguments[0];
  const Descriptor output(::memfd_create("output", MFD_CLOEXEC));
  if (!output) return {.output = os_failure("starting " + program).error().message};
  const auto pid = spawn_with_output(std::move(arguments), output.get());
  if (!pid) return {.output = pid.error().message};
  int status = -1;
  if (!poll_until(timeout, [&] { return ::waitpid(*pid, &status, WNOHANG) != 0; })) {
    ::kill(*pid, SIGKILL);
    return {.output = std::format("{} did not end within {} s", program, timeout.count())};
  }
  const Bytes printed = read_text(std::format("/proc/self/fd/{}", output.get())).value_or("");
  return {.succeeded = status == 0,
          .output = std::string(trim(printed)),
          .exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : -1};
}

bool poll_until(std::chrono::milliseconds timeout, const std::function<bool()>& condition) {
  constexpr useconds_t interval_us_max = 200'000;
  const auto deadline = uptime() + timeout;
  for (useconds_t interval_us = 5000; !condition();) {
    if (uptime() >= deadline) return false;
    ::usleep(interval_us);
    interval_us = std::min(2 * interval_us, interval_us_max);
  }
  return true;
}

}  // namespace tripod::boards
