#pragma once
// os::HostServices on Linux.

#include "platform/boards/net/mdns/service_discovery.h"
#include "platform/linux/local_program.h"
#include "platform/os/host_services.h"

namespace tripod::boards {

class HostServices final : public os::HostServices {
 public:
  /// `loop` outlives this.
  explicit HostServices(linux_os::Loop& loop) : loop_(loop) {}

  Task<std::vector<std::string>> browse(std::string service_type) override {
    return browse_service(&loop_, std::move(service_type));
  }
  Result<std::unique_ptr<os::Program>> start_program(os::ProgramOptions options,
                                                     os::ProgramObserver& observer) override {
    return linux_os::LocalProgram::start(loop_,
                                         {.arguments = std::move(options.arguments),
                                          .folder = "/",
                                          .input = options.has_input,
                                          .environment = std::move(options.environment),
                                          .ends_with_parent = true},
                                         observer);
  }

 private:
  linux_os::Loop& loop_;
};

}  // namespace tripod::boards
