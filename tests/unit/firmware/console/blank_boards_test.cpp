#include "firmware/console/blank_boards.h"

#include <gtest/gtest.h>

namespace tripod::console {
namespace {

using Addresses = std::vector<std::string>;

std::vector<Addresses> candidates(std::string_view lease) {
  return candidate_addresses(*boards::parse_prefix(lease), 2);
}

TEST(CandidateAddresses, begin_far_from_the_lease) {
  EXPECT_EQ(candidates("192.168.1.103/24")[0], (Addresses{"192.168.1.10", "192.168.1.11"}));
  EXPECT_EQ(candidates("192.168.178.21/24")[0], (Addresses{"192.168.178.250", "192.168.178.251"}));
  EXPECT_EQ(candidates("10.0.7.200/16")[0], (Addresses{"10.0.7.10", "10.0.7.11"}));
}

TEST(CandidateAddresses, stay_in_a_small_network_and_off_the_lease) {
  EXPECT_EQ(candidates("10.0.0.85/27"),
            (std::vector<Addresses>{Addresses{"10.0.0.74", "10.0.0.75"}}));
  EXPECT_TRUE(candidates("10.0.0.2/30").empty());
  EXPECT_TRUE(candidates("fd00::5/64").empty());
}

}  // namespace
}  // namespace tripod::console
