#pragma once
// Logs where a process crashed, in one line on standard error:
//
//   backtrace: signal 11 build-id 5f0c...e1 frames 0x6a1f40 0x4b22d7 ...
//
// The frames are addresses in the symbol file with that build id, whatever address the program was
// loaded at. `possible-caller 0x...` may follow. It called the first frame if that one had not
// saved its caller yet, which tools/symbolize tells from the symbol file.

#include <signal.h>

#include <array>

namespace tripod::linux_os {

inline constexpr std::array fatal_signals{SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP};

/// For the whole process. The signal still ends it. Does nothing in a build with a sanitizer.
void log_backtrace_on_crash();

}  // namespace tripod::linux_os
