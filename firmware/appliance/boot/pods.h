#pragma once
// What process 1 does for a board that runs pods. An image made for pods carries crun and its
// libraries (platform/boards/pods.ini). The server starts the containers,
// and they outlive it; so process 1 has to end them before the board goes down.

#include <string>

#include "platform/async/task.h"
#include "platform/base/log.h"
#include "platform/os/clock.h"
#include "platform/os/storage.h"

namespace tripod::appliance {

/// Loads the modules and mounts what containers need. The data partition is writable. Fails with a
/// text for people, for example when the image was made without the parts for pods.
Result<> prepare_for_pods(os::Storage& storage, const Logger& log);

/// Which of the controllers that pods need are not in `offered`, the text of cgroup.controllers;
/// "cpu, memory", or empty. Pure.
std::string missing_controllers(std::string_view offered);

/// After the server has ended: SIGTERM to the containers that it did not end, later SIGKILL to all
/// that is left. Then nothing of pods is mounted, and the data partition can be unmounted.
Task<void> end_pods(os::Clock* clock, Logger log);

/// Other nodes take a board that answers no pings for dead.
void answer_pings(bool answers);

}  // namespace tripod::appliance
