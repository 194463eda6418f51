#pragma once
// Programs of the board's image, run by process 1. The first argument is the program's path.

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::boards {

/// Returns its pid, which the caller reaps. It prints to the console.
Result<int> start_daemon(std::vector<std::string> arguments);

struct CommandOutcome {
  bool succeeded = false;
  std::string output;  // standard output and error, or why it did not run
  int exit_code = -1;  // -1: it did not exit by itself
};

/// Blocks until it has ended. After `timeout` it is killed, and left to reap_children().
CommandOutcome run_to_completion(std::vector<std::string> arguments, std::chrono::seconds timeout);

/// Blocks until `condition` holds. False: it did not within `timeout`.
bool poll_until(std::chrono::milliseconds timeout, const std::function<bool()>& condition);

}  // namespace tripod::boards
