#include "firmware/appliance/service.h"

#include <format>

#include "firmware/appliance/boot/boot.h"
#include "firmware/appliance/supervisor.h"
#include "firmware/management/linux_system.h"
#include "platform/boards/containers/ending.h"
#include "platform/boards/replication/jobs.h"
#include "platform/boards/system/command.h"

namespace tripod::appliance {
namespace {

constexpr int sigint = 2;
constexpr int sigusr1 = 10;
constexpr int sigterm = 15;
constexpr int sigchld = 17;

Result<> ask_systemd(management::PowerAction action) {
  const auto outcome =
      boards::run_to_completion({"/bin/systemctl", "--no-block",
                                 action == management::PowerAction::reboot ? "reboot" : "poweroff"},
                                std::chrono::seconds(20));
  return outcome.succeeded ? Result<>() : fail(ErrorCode::unsupported, outcome.output);
}

Result<> kill_pods(const std::string& run_folder) {
  std::ignore = boards::replication::stop_all(run_folder);
  return boards::kill_containers(run_folder + "/containers");
}

Task<void> end_service(Supervisor* supervisor, linux_os::Loop* loop, bool ends_pods) {
  co_await supervisor->stop(ends_pods);
  loop->stop();
}

}  // namespace

Result<> run_service(ServiceOptions options) {
  const auto machine = linux_os::Machine::create(LogLevel::info);
  linux_os::Loop& loop = machine->loop();
  management::LinuxSystem linux_system(*machine);
  const auto supervisor =
      TRY(Supervisor::open(std::move(options), {.has_monitor = true},
                           {.world = machine->world(),
                            .system = linux_system,
                            .print = [](std::string_view line) { say(std::format("{}\n", line)); },
                            .power = ask_systemd,
                            .kill_pods = kill_pods}));
  Scope ending(loop);
  bool is_ending = false;
  loop.on_signal(sigchld, [&] { linux_system.launcher().reap(); });
  for (const int number : {sigterm, sigint, sigusr1}) {
    loop.on_signal(number, [&, number] {
      if (!std::exchange(is_ending, true))
        ending.spawn(end_service(supervisor.get(), &loop, number == sigusr1));
    });
  }
  supervisor->start();
  loop.run();
  return {};
}

}  // namespace tripod::appliance
