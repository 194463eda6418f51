// What the node reports while a mount of a pod does not answer.

#include "firmware/kubelet/volumes/mount_monitor.h"

#include "firmware/protocol/faults.h"
#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

struct MountMonitorTest : SilentServer {
  /// The items of the open faults.
  std::vector<std::string> stalled() {
    std::vector<std::string> items;
    for (const auto& [fault, why] : world.log.faults())
      if (fault.first == protocol::faults::stalled_mount.name) items.push_back(fault.second);
    return items;
  }
  using Items = std::vector<std::string>;
};

TEST_F(MountMonitorTest, names_the_pod_until_the_server_answers_or_the_pod_is_gone) {
  with_volume("player", share);
  with_volume("other", R"("nfs":{"server":"second-nas","path":"/x"})");
  with_volume("exporter", R"("hostPath":{"path":"/"})");
  ASSERT_TRUE(becomes("player", "Running"));
  loop.run_for(60s);
  EXPECT_EQ(stalled(), Items());
  for (const bool comes_back : {true, false}) {
    machine.silent_servers = {"nas"};
    loop.run_for(60s);
    EXPECT_EQ(stalled(), Items{"pod default/player"});
    EXPECT_TRUE(has_event("does not answer"));
    if (comes_back) machine.silent_servers.clear();
    if (!comes_back) remove("default/player");
    loop.run_for(90s);
    EXPECT_EQ(stalled(), Items());
  }
  EXPECT_EQ(kube::condition_status(*api.find("nodes", "board"), "Ready"), "True");
}

/// Does no work while it is held, as if its thread hung in the kernel.
struct HeldLane final : os::Lane {
  void begin_now() override {}
  void run(os::Callback work, os::Callback done) override {
    waiting.emplace_back(std::move(work), std::move(done));
  }
  std::vector<std::pair<os::Callback, os::Callback>> waiting;
};

TEST_F(MountMonitorTest, a_lane_that_hangs_is_blamed_on_the_pods_that_can_mount) {
  with_volume("mounter", R"("emptyDir":{})", R"(,"mountPropagation":"Bidirectional")");
  with_volume("player", share);
  ASSERT_TRUE(becomes("player", "Running"));
  const Commons& own = life->kubelet.commons();
  HeldLane held;
  Commons commons{own.options, own.world,         own.api, own.events,  own.images, own.containers,
                  own.ground,  own.volume_helper, held,    own.network, own.log};
  const auto pods = [&] {
    std::vector<kube::ObjectPtr> all;
    for (const PodWorker* worker : life->kubelet.pods()) all.push_back(worker->object());
    return all;
  };
  std::string stall;
  MountMonitor monitor(commons, pods, [&](std::string why) { stall = std::move(why); });
  Scope scope(loop);
  scope.spawn(monitor.run());
  loop.run_for(170s);
  EXPECT_EQ(stall, "");
  loop.run_for(60s);
  EXPECT_TRUE(stall.ends_with("can mount on the node: default/mounter")) << stall;
  EXPECT_TRUE(world.log.faults().contains({protocol::faults::kubelet.name, "mounts"}));
  const auto release = [&] {
    for (auto& [work, done] : std::exchange(held.waiting, {})) {
      work();
      done();
    }
  };
  release();
  loop.run_for(20s);
  EXPECT_EQ(stall, "");
  scope.cancel();
  release();
  EXPECT_TRUE(loop.run_until([&] { return scope.idle(); }, 5s));
}

}  // namespace
}  // namespace tripod::kubelet
