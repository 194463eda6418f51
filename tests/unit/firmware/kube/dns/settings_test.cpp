#include "firmware/kube/dns/settings.h"

#include <gtest/gtest.h>

#include "platform/base/text.h"

namespace tripod::kube {
namespace {

using Items = std::vector<std::string>;

template <typename Setting>
std::string error_of(const Items& items) {
  const auto parsed = Setting::parse(items, "cluster.local");
  return parsed ? "" : parsed.error().message;
}

TEST(DnsSettings, the_longest_zone_counts_and_ends_at_a_label) {
  auto zones = *ForwardZones::parse(
      Items{"LAN. = 10.0.0.1", "iot.lan=[fd00::1]:5353", ".=fd00::53", "x=10.0.0.2:54"},
      "cluster.local");
  for (const auto& [name, server] : {std::pair{"lan", "10.0.0.1:53"},
                                     {"riot.lan", "10.0.0.1:53"},
                                     {"a.iot.lan", "[fd00::1]:5353"},
                                     {"wlan", "[fd00::53]:53"},
                                     {"a\\.lan", "[fd00::53]:53"},
                                     {"", "[fd00::53]:53"},
                                     {"x", "10.0.0.2:54"}})
    EXPECT_EQ(zones.find(name)->front().to_string(), server) << name;
}

TEST(DnsSettings, a_range_stands_for_its_reverse_zones) {
  EXPECT_EQ(join(*parse_zones("192.168.1.0/24"), " "), "1.168.192.in-addr.arpa");
  EXPECT_EQ(join(*parse_zones("10.0.3.9/23"), " "), "2.0.10.in-addr.arpa 3.0.10.in-addr.arpa");
  EXPECT_EQ(join(*parse_zones("fc00::/7"), " "), "c.f.ip6.arpa d.f.ip6.arpa");
}

TEST(DnsSettings, an_error_quotes_the_wrong_item) {
  for (const std::string item :
       {"lan", "=10.0.0.1", "lan=", "lan=router", "lan=10.0.0.1:0", "lan=10.0.0.1:65536", "lan=:53",
        "lan=10.0.0.1 10.0.0.2", "lan=0.0.0.0", "*.lan=10.0.0.1", "a..b=10.0.0.1",
        "10.0.0.0=10.0.0.1", "svc.cluster.local=10.0.0.1"})
    EXPECT_TRUE(error_of<ForwardZones>({item}).starts_with('"' + item + "\": expected")) << item;
  for (const std::string item :
       {"nas", "10.0.0.1=nas", "nas=10.0.0.300", "nas=10.0.0.1o", "nas=10.0.0.1:80", "*=10.0.0.1",
        "a.*.b=10.0.0.1", "a.cluster.local=10.0.0.1"})
    EXPECT_TRUE(error_of<FixedHosts>({item}).starts_with('"' + item + "\": expected")) << item;
  EXPECT_TRUE(error_of<ForwardZones>({"a=10.0.0.1", "a=10.0.0.2", "a=10.0.0.3", "a=10.0.0.4"})
                  .contains("at most 3"));
  EXPECT_TRUE(error_of<FixedHosts>({"a=10.0.0.1", "a=b"}).contains("either"));
  EXPECT_TRUE(error_of<FixedHosts>({"*.a=in.a"}).contains("loop"));
  EXPECT_EQ(error_of<FixedHosts>({"*.a=in.a", "in.a=10.0.0.1"}), "");
}

}  // namespace
}  // namespace tripod::kube
