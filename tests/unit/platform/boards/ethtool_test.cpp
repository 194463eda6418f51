#include "platform/boards/net/link/ethtool.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <cstdlib>
#include <thread>

namespace tripod::boards {
namespace {

TEST(Ethtool, turns_segmentation_offload_off_only_for_the_named_driver) {
  bool has_link = false;
  // The namespace ends with the thread.
  std::jthread([&] {
    has_link = ::unshare(CLONE_NEWNET) == 0 &&
               std::system("ip link add near type veth peer name far") == 0;
    if (!has_link) return;
    EXPECT_FALSE(disable_segmentation_offload("near", "macb"));
    EXPECT_FALSE(disable_segmentation_offload("none", "veth"));
    EXPECT_TRUE(disable_segmentation_offload("near", "veth"));
  }).join();
  if (!has_link) GTEST_SKIP() << "it needs root and iproute2";
}

}  // namespace
}  // namespace tripod::boards
