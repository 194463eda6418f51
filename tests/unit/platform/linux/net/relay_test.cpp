#include "platform/linux/net/relay.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "platform/linux/machine.h"
#include "platform/linux/net/tcp_stream.h"
#include "tests/unit/platform/support/relay_stories.h"

namespace tripod::linux_os {
namespace {

class LinuxRelay : public testing::TestWithParam<test::RelayStory> {
 protected:
  test::RelayPlaces places() {
    const os::World world = machine_->world();
    return {world, world, world, machine_->relay(), "127.0.0.1", "127.0.0.1", 16 << 20};
  }
  void run(Task<void> story) {
    Scope scope(machine_->loop());
    scope.spawn(std::move(story));
    scope.when_idle([this] { machine_->loop().stop(); });
    machine_->loop().run();
  }

  std::unique_ptr<Machine> machine_ = Machine::create(LogLevel::error);
};

TEST_P(LinuxRelay, does_what_relays_do) {
  run(GetParam().tell(places()));
}

INSTANTIATE_TEST_SUITE_P(Stories, LinuxRelay, testing::ValuesIn(test::relay_stories),
                         [](const auto& story) { return story.param.name; });

/// What there is much of is copied then, and another client is told at once.
Task<void> without_descriptors(test::RelayPlaces places) {
  test::RelayScene scene(std::move(places));
  co_await scene.begin();
  co_await scene.reach();
  const int late = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  rlimit before{};
  getrlimit(RLIMIT_NOFILE, &before);
  const int lowest_free = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
  close(lowest_free);
  const rlimit none{static_cast<rlim_t>(lowest_free), before.rlim_max};
  setrlimit(RLIMIT_NOFILE, &none);
  const Bytes much(scene.places.much, 'x');
  scene.client.stream->write(much);
  co_await scene.backend.until([&] { return scene.backend.received.size() == much.size(); });

  const double used = scene.places.middle.board.usage().cpu_seconds;
  const sockaddr_storage door = *to_sockaddr(scene.door->address());
  connect(late, reinterpret_cast<const sockaddr*>(&door), sizeof(door));
  co_await async::sleep_for(scene.places.client.clock, Milliseconds(200));
  char byte = 0;
  EXPECT_EQ(recv(late, &byte, 1, 0), 0) << "it was to be closed, not forgotten";
  EXPECT_LT(scene.places.middle.board.usage().cpu_seconds - used, 0.1);
  setrlimit(RLIMIT_NOFILE, &before);
  close(late);
}

/// Of all epoll instances of this process.
std::size_t watched_descriptors() {
  std::size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fdinfo")) {
    std::ifstream file(entry.path());
    for (std::string line; std::getline(file, line);) count += line.starts_with("tfd:") ? 1 : 0;
  }
  return count;
}

/// A child process has copies of all descriptors until it has started its program.
Task<void> with_copied_sockets(test::RelayPlaces places) {
  test::RelayScene scene(std::move(places));
  co_await scene.begin();
  co_await scene.reach();
  co_await async::sleep_for(scene.places.client.clock, Milliseconds(1));
  std::vector<Descriptor> copies;
  for (int original = 0; original < 256; ++original)
    copies.emplace_back(fcntl(original, F_DUPFD_CLOEXEC, 256));
  // The copies of the epoll instances list each socket a second time.
  const std::size_t before = watched_descriptors();
  scene.passage.reset();
  scene.door.reset();
  EXPECT_EQ(before - watched_descriptors(), 2 * 3U) << "events would reach freed memory";
}

class LinuxRelayAlone : public LinuxRelay {};

TEST_F(LinuxRelayAlone, watches_no_closed_socket_that_a_child_process_still_has) {
  run(with_copied_sockets(places()));
}

TEST_F(LinuxRelayAlone, lets_who_has_ended_hear_the_other_out) {
  run(test::who_has_ended_hears_the_other_out(places()));
}

TEST_F(LinuxRelayAlone, goes_on_without_descriptors) {
  run(without_descriptors(places()));
}

}  // namespace
}  // namespace tripod::linux_os
