#include <gtest/gtest.h>

#include "firmware/fencing/detector.h"

namespace tripod::fencing {
namespace {

using namespace std::chrono_literals;

/// A board that has just started, and a node that it has never heard.
struct NeverHeard : testing::Test {
  /// Writes each phase that the detector asks for.
  void run(Duration time) {
    for (; time > Duration{}; time -= round_period) {
      if (const auto phase = detector.on_round(node)) change_to(*phase);
    }
  }
  void change_to(Phase phase) {
    node.phase = phase;
    node.version += "+";
    if (phase == Phase::suspected) detector.on_suspected();
  }

  Detector detector;
  Observation node{
      .phase = Phase::active, .version = "1", .pings = Pings::never, .has_quorum = true};
};

TEST_F(NeverHeard, is_fenced_within_forty_seconds_of_the_quorum) {
  node.has_quorum = false;
  run(300s);
  node.has_quorum = true;
  run(31s);
  EXPECT_EQ(node.phase, Phase::active);
  run(9s);
  EXPECT_EQ(node.phase, Phase::fenced);
}

TEST_F(NeverHeard, keeps_its_pods_if_it_answers_before_the_fence) {
  run(38s);
  node.pings = Pings::answered;
  run(60s);
  EXPECT_EQ(node.phase, Phase::active);
}

TEST_F(NeverHeard, behind_a_firewall_has_to_object_only_once) {
  while (node.phase == Phase::active) run(round_period);
  change_to(Phase::active);  // before the next round
  const std::string version = node.version;
  run(600s);
  EXPECT_EQ(node.version, version);
  node.is_unreachable = true;
  run(10s);
  EXPECT_EQ(node.phase, Phase::fenced);
}

TEST_F(NeverHeard, is_fenced_although_a_client_keeps_writing_its_node) {
  for (int second = 0; second < 40; ++second) {
    node.version += "+";
    run(1s);
  }
  EXPECT_EQ(node.phase, Phase::fenced);
}

TEST_F(NeverHeard, is_not_suspected_if_nobody_pings_it) {
  node.pings = Pings::unknown;
  run(200s);
  EXPECT_EQ(node.version, "1");
}

}  // namespace
}  // namespace tripod::fencing
