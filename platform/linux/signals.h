#pragma once
// What this process does with signals for which Loop::on_signal() has no callback.

#include <atomic>
#include <csignal>

namespace tripod::linux_os {

inline bool is_signal_ignored(int number) {
  struct sigaction action{};
  return sigaction(number, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

inline void restore_default_action(int number) {
  struct sigaction action{};
  action.sa_handler = SIG_DFL;
  sigaction(number, &action, nullptr);
}

/// The signal that has interrupted this process, or 0. For all threads, and for signal handlers.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
inline constinit std::atomic<int> interrupting_signal = 0;

/// Ends the process by that signal, if there was one.
inline void raise_interrupting_signal() {
  const int number = interrupting_signal;
  if (number == 0) return;
  restore_default_action(number);
  static_cast<void>(std::raise(number));
}

/// Replaces the action of a signal for as long as it lives.
class TemporaryHandler {
 public:
  /// `handler` must be async-signal-safe.
  TemporaryHandler(int number, void (*handler)(int)) : number_(number) {
    struct sigaction action{};
    action.sa_handler = handler;
    action.sa_flags = SA_RESTART;
    sigaction(number, &action, &previous_);
  }
  ~TemporaryHandler() { sigaction(number_, &previous_, nullptr); }
  TemporaryHandler(const TemporaryHandler&) = delete;
  TemporaryHandler& operator=(const TemporaryHandler&) = delete;

 private:
  int number_;
  struct sigaction previous_{};
};

}  // namespace tripod::linux_os
