#pragma once
// What the main() functions of load generators share. Nothing in this folder knows what an
// operation is.

#include <cstdio>
#include <span>
#include <string>
#include <vector>

#include "platform/linux/machine.h"

namespace tripod::load {

/// For the program that reads the output: at once, and on a line of its own.
inline void print_line(const std::string& line) {
  std::printf("%s\n", line.c_str());
  std::fflush(stdout);
}

/// The exit code: 0 when all operations succeeded, 1 when one failed, 2 when there was no run.
/// `parse` makes options of arguments; `run` returns whether all succeeded.
template <typename Parse, typename Run>
int run_program(const char* name, std::span<char*> arguments, std::string_view usage, Parse parse,
                Run run) {
  auto options = parse(std::vector<std::string>(arguments.begin() + 1, arguments.end()));
  if (!options) {
    std::fprintf(stderr, "%s: %s\n%s", name, options.error().message.c_str(),
                 std::string(usage).c_str());
    return 2;
  }
  if (options->help) {
    std::fputs(std::string(usage).c_str(), stdout);
    return 0;
  }
  auto machine = linux_os::Machine::create(LogLevel::warn);
  auto good = run(*machine, *options);
  if (!good) {
    std::fprintf(stderr, "%s: %s\n", name, good.error().to_string().c_str());
    return 2;
  }
  return *good ? 0 : 1;
}

}  // namespace tripod::load
