#pragma once
// `tripod supervise`: under another operating system, what process 1 is on a card. It restarts the
// server, keeps its log, and serves the management API.

#include <string>

#include "platform/base/result.h"

namespace tripod::appliance {

struct ServiceOptions {
  std::string program;  // this binary
  std::string version;
  std::string settings_file;
  std::string listen_ip;        // empty: all
  bool shared_machine = false;  // the machine is not the board's to reboot or power off
};

/// Returns after SIGTERM, SIGINT or SIGUSR1. Only the last one ends the pods.
Result<> run_service(ServiceOptions options);

}  // namespace tripod::appliance
