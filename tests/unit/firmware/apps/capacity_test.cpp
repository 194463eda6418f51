#include "firmware/apps/outage/capacity.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <span>

namespace tripod::apps {
namespace {

bool some_placement_fills_all(const std::vector<Demand>& slack,
                              std::span<const RivalDemand> rivals) {
  if (rivals.empty())
    return std::ranges::all_of(slack,
                               [](const Demand& left) { return std::ranges::min(left) < 0; });
  return std::ranges::any_of(rivals[0].nodes, [&](std::size_t node) {
    std::vector<Demand> left = slack;
    for (std::size_t i = 0; i < left[node].size(); ++i) left[node][i] -= rivals[0].amounts[i];
    return some_placement_fills_all(left, rivals.subspan(1));
  });
}

TEST(Capacity, is_never_more_hopeful_than_trying_every_placement) {
  std::minstd_rand random(1);
  const auto below = [&](unsigned limit) { return static_cast<std::int64_t>(random() % limit); };
  int safe = 0;
  int proved = 0;
  for (int round = 0; round < 5000; ++round) {
    std::vector<Demand> slack(1 + random() % 3);
    for (Demand& left : slack) left = {below(20), below(20)};
    std::vector<RivalDemand> rivals(random() % 7);
    for (RivalDemand& rival : rivals) {
      rival.amounts = {below(9), 2 * below(5)};
      for (std::size_t node = random() % 4 == 0 ? slack.size() - 1 : 0; node < slack.size(); ++node)
        rival.nodes.push_back(node);
    }
    if (some_placement_fills_all(slack, rivals)) {
      ASSERT_TRUE(may_fill_all(slack, rivals)) << round;
    } else {
      ++safe;
      proved += may_fill_all(slack, rivals) ? 0 : 1;
    }
  }
  EXPECT_GT(proved, safe * 9 / 10);
}

}  // namespace
}  // namespace tripod::apps
