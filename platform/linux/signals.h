#pragma once
// What this process does with signals for which Loop::on_signal() has no callback.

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

}  // namespace tripod::linux_os
