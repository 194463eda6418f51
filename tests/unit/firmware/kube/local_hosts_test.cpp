#include "firmware/kube/ingress/local_hosts.h"

#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/ingress/host_claims.h"
#include "firmware/management/console/shared_facts.h"

namespace tripod::kube {
namespace {

TEST(LocalHosts, only_one_label_is_local_to_multicast_dns) {
  EXPECT_EQ(local_zone_of("notes.local"), LocalZone::mdns);
  EXPECT_EQ(local_zone_of("a.b.home.arpa"), LocalZone::home_arpa);
  for (const char* host : {"", "local", ".local", "a.b.local", "home.arpa", "myhome.arpa", "a.org"})
    EXPECT_EQ(local_zone_of(host), LocalZone::none) << host;
}

TEST(LocalHosts, the_console_and_the_boards_keep_their_names) {
  const LocalHostTable before = assign_local_hosts({{"pi.local", "shop"}}, {}, {});
  ASSERT_TRUE(before.is_owner("shop", "pi.local"));
  const LocalHostTable table = assign_local_hosts(before.hosts, board_hosts("Pi.lan"), before);
  EXPECT_TRUE(table.hosts.empty());
  EXPECT_TRUE(table.is_reserved("pi.home.arpa"));
  EXPECT_FALSE(table.is_reserved("*.pi.home.arpa"));
  for (const std::string& name : management::local_names()) EXPECT_TRUE(table.is_reserved(name));
}

TEST(LocalHosts, an_older_ingress_gets_a_host_only_if_nobody_has_it) {
  const LocalHost newer{.host = "a.apps.home.arpa", .name_space = "a", .created = "2027"};
  const LocalHostTable published = LocalHostTable::from_config_map(
      json::Object{{"data", assign_local_hosts({newer}, {}, {}).to_data()}});
  for (const char* host : {"a.apps.home.arpa", "*.apps.home.arpa"}) {
    const LocalHost older{.host = host, .name_space = "b", .created = "2026"};
    for (const auto& [previous, owner] : {std::pair{published, "a"}, {LocalHostTable(), "b"}}) {
      const LocalHostTable table = assign_local_hosts({newer, older}, {}, previous);
      ASSERT_EQ(table.hosts.size(), 1U);
      EXPECT_EQ(table.hosts[0].name_space, owner);
    }
    EXPECT_TRUE(assign_local_hosts({older}, {}, published).is_owner("b", host));
  }
}

TEST(LocalHosts, of_one_namespace_the_ingress_with_an_address_counts) {
  std::vector<LocalHost> claims{{"notes.local", "shop", "a"}};
  add_host_claims(*json::parse(R"({"metadata":{"name":"b","namespace":"shop"},
      "spec":{"rules":[{},{"host":"a.org"}],"tls":[{"hosts":["notes.local"]}]},
      "status":{"loadBalancer":{"ingress":[{"ip":"fd00::1"},{"hostname":"x"},{"ip":"1.2.3.4"}]}}})"),
                  claims);
  const LocalHostTable table = assign_local_hosts(claims, {}, {});
  ASSERT_EQ(table.hosts.size(), 1U);
  EXPECT_EQ(table.hosts[0].addresses, (std::vector<std::string>{"1.2.3.4", "fd00::1"}));
}

TEST(LocalHosts, repeated_claims_become_one_with_the_oldest_time) {
  HostClaims distinct;
  distinct.add({"notes.local", "shop", "a", "", {"1.2.3.5"}, "2028"});
  distinct.add({"notes.local", "shop", "b", "", {}, "2026"});
  distinct.add({"notes.local", "shop", "c", "", {"1.2.3.4"}, "2027"});
  const std::vector<LocalHost> claims = std::move(distinct).take();
  ASSERT_EQ(claims.size(), 1U);
  EXPECT_EQ(claims[0].ingress, "c");
  EXPECT_EQ(claims[0].created, "2026");
}

TEST(LocalHosts, one_namespace_cannot_fill_the_table) {
  std::vector<LocalHost> claims{{"notes.local", "z"}};
  for (int i = 0; i < 1000; ++i) claims.push_back({std::format("n{}.local", i), "a"});
  const LocalHostTable table = assign_local_hosts(claims, {}, {});
  EXPECT_EQ(table.hosts.size(), local_hosts_per_namespace_max + 1);
  EXPECT_TRUE(table.is_owner("z", "notes.local"));
  EXPECT_NE(table.objection("a", "more.local"), "");
}

TEST(LocalHosts, a_damaged_table_is_empty) {
  for (const char* text : {"", "[", R"({"hosts":[1,{"host":"bank.example"}]})"}) {
    json::Value stored = json::Object();
    json::set(stored, {"data", "table.json"}, json::Value(text));
    EXPECT_TRUE(LocalHostTable::from_config_map(stored).hosts.empty());
  }
}

}  // namespace
}  // namespace tripod::kube
