// When probes run, in virtual time.

#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

struct ProbeIntervals : KubeletTest {
  /// A pod whose probe has a period of 30 s and fails at first.
  void start_pod(std::string_view probe, int success_threshold = 1) {
    nfs_network.listens = false;
    pod("web", std::format(R"({{"containers":[{{"name":"c","image":"web","{}":{{
        "tcpSocket":{{"port":2049}},"periodSeconds":30,"successThreshold":{}}}}}]}})",
                           probe, success_threshold));
    ASSERT_TRUE(loop.run_until([&] { return nfs_network.attempts == 1; }, 60s));
  }
  bool becomes_ready(Duration timeout) {
    return loop.run_until([&] { return kube::is_pod_ready(*api.find("pods", "default/web")); },
                          timeout);
  }
  int probes_within(Duration time) {
    const int before = nfs_network.attempts;
    loop.run_for(time);
    return nfs_network.attempts - before;
  }
};

TEST_F(ProbeIntervals, a_starting_container_is_ready_before_the_next_period) {
  start_pod("readinessProbe");
  loop.run_for(1s);
  nfs_network.listens = true;
  EXPECT_TRUE(becomes_ready(2s));
  nfs_network.listens = false;
  EXPECT_EQ(probes_within(130s), 4);
}

TEST_F(ProbeIntervals, retries_slow_down_to_the_period) {
  start_pod("readinessProbe");
  EXPECT_EQ(probes_within(40s), 7);
  EXPECT_EQ(probes_within(90s), 3);
}

TEST_F(ProbeIntervals, successes_are_a_period_apart) {
  start_pod("readinessProbe", 2);
  nfs_network.listens = true;
  EXPECT_FALSE(becomes_ready(29s));
  EXPECT_TRUE(becomes_ready(3s));
}

TEST_F(ProbeIntervals, a_ready_container_keeps_its_period_after_a_restart_of_the_server) {
  start_pod("readinessProbe");
  nfs_network.listens = true;
  ASSERT_TRUE(becomes_ready(2s));
  nfs_network.listens = false;
  kill_and_begin();
  EXPECT_EQ(probes_within(25s), 1);
}

TEST_F(ProbeIntervals, a_liveness_probe_is_not_retried_early) {
  start_pod("livenessProbe");
  EXPECT_EQ(probes_within(29s), 0);
}

TEST_F(ProbeIntervals, a_startup_probe_is_not_retried_early) {
  start_pod("startupProbe");
  EXPECT_EQ(probes_within(29s), 0);
}

TEST_F(ProbeIntervals, a_failure_during_the_pause_of_another_container_does_not_count) {
  machine.files["/run/x/frozen"] = "/sys/fs/cgroup/database/cgroup.freeze";
  start_pod("livenessProbe");
  EXPECT_EQ(probes_within(100s), 0);
  machine.files.erase("/run/x/frozen");
  EXPECT_EQ(probes_within(10s), 1);
}

}  // namespace
}  // namespace tripod::kubelet
