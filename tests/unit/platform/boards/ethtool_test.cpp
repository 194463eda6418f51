#include "platform/boards/net/link/ethtool.h"

#include <gtest/gtest.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdlib>
#include <thread>

#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

/// The kernel answers this request with ENODEV.
bool has_ethtool_ioctl() {
  const Descriptor socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  std::uint32_t command = 0;
  ifreq request{};
  request.ifr_data = reinterpret_cast<char*>(&command);
  return ::ioctl(socket.get(), SIOCETHTOOL, &request) == 0 || errno != ENOTTY;
}

TEST(Ethtool, turns_segmentation_offload_off_only_for_the_named_driver) {
  if (!has_ethtool_ioctl()) GTEST_SKIP() << "it needs SIOCETHTOOL, which qemu-user does not offer";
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
