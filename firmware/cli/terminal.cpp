#include "firmware/cli/terminal.h"

#include "firmware/admin/text.h"
#include "firmware/cli/error_text.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"
#include "platform/linux/signals.h"
#include "platform/linux/standard_input.h"

namespace tripod::cli {

using linux_os::interrupting_signal;

void put(std::FILE* to, std::string_view text) {
  std::ignore = std::fwrite(text.data(), 1, text.size(), to);
  std::ignore = std::fflush(to);
}

Terminal::Terminal(linux_os::Machine& machine, const protocol::RequestType& type,
                   std::vector<int> signals)
    : machine_(machine),
      request_(type.make()),
      signals_(std::move(signals)),
      scope_(std::make_shared<Scope>(machine.loop())) {}

void Terminal::progress(std::string_view line) {
  put(stderr, operations::printable(line) + "\n");
}

void Terminal::warn(std::string_view text, const ErrorDetails& details) {
  put(stderr, std::format("warning: {}\n{}", headline(text, details, request_.fields()),
                          advice_lines(details, request_.fields())));
}

void Terminal::catch_interruptions() {
  for (const int number : std::exchange(signals_, {})) {
    if (number == SIGHUP && linux_os::is_signal_ignored(number)) continue;  // under nohup
    machine_.loop().on_signal(number, [number, weak = std::weak_ptr(scope_)] {
      linux_os::restore_default_action(SIGINT);
      const std::shared_ptr<Scope> running = weak.lock();
      if (!running || running->cancelled()) return;
      interrupting_signal = number;
      put(stderr, "interrupted; cleaning up\n");
      running->cancel();
    });
  }
}

bool Terminal::is_interactive() const {
  return boards::has_terminal();
}

/// The loop goes on meanwhile, or the boards would take the command for dead.
Task<bool> Terminal::ask() {
  std::string answer;
  {
    const linux_os::TemporaryHandler handler(SIGINT,
                                             [](int number) { interrupting_signal = number; });
    put(stderr, "Type yes to continue: ");
    answer = co_await async::run_on(machine_.world().log_lane, [] {
      return linux_os::read_input_line([] { return interrupting_signal != 0; });
    });
  }
  if (interrupting_signal == 0) co_return trim(answer) == "yes";
  // Some operations go on after a no, but none may after Ctrl-C.
  linux_os::restore_default_action(SIGINT);
  put(stderr, "\n");
  scope_->cancel();
  co_return false;
}

}  // namespace tripod::cli
