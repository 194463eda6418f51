#include "firmware/kubelet/making/signals.h"

#include <algorithm>

#include "platform/base/text.h"

namespace tripod::kubelet {

int signal_number(std::string_view name) {
  // By their numbers, from 1 on: the same on all machines that boards have.
  constexpr std::string_view names =
      "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP "
      "TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";
  constexpr int real_time_min = 34;
  constexpr int real_time_max = 64;
  const auto checked = [](int number) {
    return number >= 1 && number <= real_time_max ? number : signal_end;
  };
  if (const auto number = to_number<int>(name)) return checked(*number);
  if (name.starts_with("SIG")) name.remove_prefix(3);
  if (name.starts_with("RTMIN") || name.starts_with("RTMAX")) {
    const int offset =
        to_number<std::uint8_t>(name.substr(std::min<std::size_t>(6, name.size()))).value_or(0);
    return checked(name.starts_with("RTMIN") ? real_time_min + offset : real_time_max - offset);
  }
  const auto all = split(names, ' ');
  const auto found = std::ranges::find(all, name);
  return found == all.end() ? signal_end : static_cast<int>(found - all.begin()) + 1;
}

}  // namespace tripod::kubelet
