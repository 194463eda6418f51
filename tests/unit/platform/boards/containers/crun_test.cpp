#include "platform/boards/containers/crun.h"

#include <gtest/gtest.h>

#include "platform/linux/machine.h"

namespace tripod::boards {
namespace {

/// Who may reach the ports of a pod may not reach the machine's when the pod is just going.
TEST(Crun, does_not_take_the_network_of_the_machine_for_that_of_a_pod) {
  const auto machine = linux_os::Machine::create(LogLevel::error);
  linux_os::Loop& loop = machine->loop();
  linux_os::TcpNetwork own(loop);
  const auto listener = own.listen({"127.0.0.1", 0}, [](const auto&) {}).value();
  Crun crun(loop, Logger(machine->log(), "test"), "/nowhere", {"/bin/false"}, {});
  const auto network = crun.network_of("/nowhere");
  bool reached = true;
  const auto connecting = network->connect(listener->address(), [&](const auto& stream) {
    reached = stream.has_value();
    loop.stop();
  });
  loop.run();
  EXPECT_FALSE(reached);
}

}  // namespace
}  // namespace tripod::boards
