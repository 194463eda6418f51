#pragma once
// What a command needs of its machine beside the World. Loop thread only.

#include <memory>
#include <string>
#include <vector>

#include "platform/async/task.h"
#include "platform/os/program.h"

namespace tripod::os {

struct ProgramOptions {
  std::vector<std::string> arguments;    // the first is looked for in PATH
  std::vector<std::string> environment;  // "NAME=value"; it has no others
  bool has_input = false;
};

class HostServices {
 public:
  virtual ~HostServices() = default;
  /// The addresses that answer for this type of service by multicast DNS.
  virtual Task<std::vector<std::string>> browse(std::string service_type) = 0;
  /// The program begins in the root folder. It ends when it is destroyed, or with this process.
  virtual Result<std::unique_ptr<Program>> start_program(ProgramOptions options,
                                                         ProgramObserver& observer) = 0;
};

}  // namespace tripod::os
