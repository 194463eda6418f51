// Cluster IPs and node ports: allocated once, given back, refused in upstream's words.

#include "firmware/apiserver/admission/service_families.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* services = "/api/v1/namespaces/default/services";

std::string service(std::string_view name, std::string_view spec) {
  return std::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"ports":[{{"port":80}}]{}}}}})", name,
                     spec);
}

TEST_F(ApiServerTest, services_get_addresses_of_the_range) {
  const Answer created = post(services, service("a", ""));
  ASSERT_EQ(created.code, 201) << created.text;
  const std::string ip(json::get_string(created.body, "spec", "clusterIP"));
  EXPECT_TRUE(ip.starts_with("10.96.")) << ip;
  EXPECT_TRUE(etcd_.value_of("/registry/ipaddresses/" + ip).has_value());
  EXPECT_EQ(remove(std::string(services) + "/a").code, 200);
  EXPECT_FALSE(etcd_.value_of("/registry/ipaddresses/" + ip).has_value());
}

TEST_F(ApiServerTest, a_taken_address_is_refused) {
  ASSERT_EQ(post(services, service("a", R"(,"clusterIP":"10.96.0.10")")).code, 201);
  const Answer taken = post(services, service("b", R"(,"clusterIP":"10.96.0.10")"));
  EXPECT_EQ(taken.code, 422);
  EXPECT_EQ(taken.message(),
            "Service \"b\" is invalid: spec.clusterIPs: Invalid value: [\"10.96.0.10\"]: failed to "
            "allocate IP "
            "10.96.0.10: provided IP is already allocated");
  EXPECT_EQ(post(services, service("c", R"(,"clusterIP":"10.1.0.10")")).code, 422);
  EXPECT_EQ(json::get_string(post(services, service("d", R"(,"clusterIP":"None")")).body, "spec",
                             "clusterIP"),
            "None");
}

class SmallRangeTest : public ApiServerTest {
 protected:
  static apiserver::Options small_range() {
    apiserver::Options options = default_options();
    options.service_cluster_ip_range = "10.96.0.0/28";
    return options;
  }
  SmallRangeTest() : ApiServerTest(small_range()) {}
};

Task<void> claim(MemoryEtcd* etcd, std::string address) {
  etcd::PutRequest put;
  put.key = "/registry/ipaddresses/" + address;
  co_await etcd->put(std::move(put));
}

TEST_F(SmallRangeTest, two_servers_never_hand_out_one_address) {
  // Claims of another server that this one's cache of Services does not show.
  for (int last = 2; last <= 12; ++last) run(claim(&etcd_, std::format("10.96.0.{}", last)));
  std::set<std::string> given;
  for (std::string_view name : {"a", "b"}) {
    const Answer created = post(services, service(name, ""));
    ASSERT_EQ(created.code, 201) << created.text;
    given.emplace(json::get_string(created.body, "spec", "clusterIP"));
  }
  EXPECT_EQ(given, (std::set<std::string>{"10.96.0.13", "10.96.0.14"}));
  const Answer full = post(services, service("c", ""));
  EXPECT_EQ(full.code, 500);
  EXPECT_NE(full.message().find("range is full"), std::string_view::npos);
}

TEST_F(SmallRangeTest, further_ranges_are_taken_into_use_while_they_are_ready) {
  constexpr const char* ranges = "/apis/networking.k8s.io/v1/servicecidrs";
  const Answer first = get(std::string(ranges) + "/kubernetes");
  ASSERT_EQ(first.code, 200) << first.text;
  EXPECT_EQ(json::serialize(*json::find(first.body, "spec", "cidrs")), "[\"10.96.0.0/28\"]");
  ASSERT_EQ(post(ranges, R"({"metadata":{"name":"more"},"spec":{"cidrs":["10.97.0.0/29"]}})").code,
            201);
  settle();
  const auto fixed = [&](std::string_view name) {
    return post(services, service(name, R"(,"clusterIP":"10.97.0.3")"));
  };
  EXPECT_EQ(fixed("early").code, 422);
  ASSERT_EQ(patch(std::string(ranges) + "/more/status", "merge-patch",
                  R"({"status":{"conditions":[{"type":"Ready","status":"True","reason":"",
                  "message":"","lastTransitionTime":"2026-01-01T00:00:00Z"}]}})")
                .code,
            200);
  settle();
  EXPECT_EQ(fixed("fixed").code, 201);
  std::set<std::string> beyond;
  for (int i = 0; i < 13 + 5; ++i) {  // the service `kubernetes` has one of 14, `fixed` one of 6
    const Answer created = post(services, service(std::format("s{}", i), ""));
    ASSERT_EQ(created.code, 201) << created.text;
    const std::string ip(json::get_string(created.body, "spec", "clusterIP"));
    if (ip.starts_with("10.97.0.")) beyond.insert(ip);
  }
  EXPECT_EQ(beyond.size(), 5U);
  EXPECT_EQ(post(services, service("none-left", "")).code, 500);
}

TEST_F(ApiServerTest, a_balancer_asks_nodes_for_their_pods_at_a_port_that_stays) {
  constexpr std::string_view local = R"(,"type":"LoadBalancer","externalTrafficPolicy":"Local")";
  const Answer created = post(services, service("a", local));
  ASSERT_EQ(created.code, 201) << created.text;
  const auto port = json::get_int(created.body, "spec", "healthCheckNodePort").value_or(0);
  EXPECT_GE(port, 30000);
  const Answer again = put(std::string(services) + "/a", service("a", local));
  EXPECT_EQ(json::get_int(again.body, "spec", "healthCheckNodePort"), port) << again.text;
  EXPECT_FALSE(json::find(post(services, service("b", R"(,"type":"LoadBalancer")")).body, "spec",
                          "healthCheckNodePort"));
}

TEST_F(ApiServerTest, node_ports_are_allocated_kept_and_released) {
  const Answer created = post(services, service("n", R"(,"type":"NodePort")"));
  ASSERT_EQ(created.code, 201) << created.text;
  const auto* ports = json::get_array(created.body, "spec", "ports");
  const std::int64_t port = json::get_int((*ports)[0], "nodePort").value_or(0);
  EXPECT_GE(port, 30000);
  EXPECT_LE(port, 32767);
  const Answer updated = put(std::string(services) + "/n", service("n", R"(,"type":"NodePort")"));
  EXPECT_EQ(updated.code, 200) << updated.text;
  EXPECT_EQ(json::get_int((*json::get_array(updated.body, "spec", "ports"))[0], "nodePort"), port);
  EXPECT_EQ(json::get_string(updated.body, "spec", "clusterIP"),
            json::get_string(created.body, "spec", "clusterIP"));
  const Answer clash =
      post(services, std::format(R"({{"metadata":{{"name":"m"}},"spec":{{"type":"NodePort","ports":
      [{{"port":80,"nodePort":{}}}]}}}})",
                                 port));
  EXPECT_EQ(clash.code, 422);
  EXPECT_NE(clash.message().find("provided port is already allocated"), std::string_view::npos);
}

TEST_F(ApiServerTest, a_load_balancer_may_do_without_node_ports) {
  for (const bool allocates : {true, false}) {
    const std::string spec =
        std::format(R"(,"type":"LoadBalancer","allocateLoadBalancerNodePorts":{})", allocates);
    const Answer created = post(services, service(allocates ? "with" : "without", spec));
    ASSERT_EQ(created.code, 201) << created.text;
    const json::Value& port = json::get_array(created.body, "spec", "ports")->at(0);
    EXPECT_EQ(json::get_int(port, "nodePort").value_or(0) != 0, allocates);
  }
}

TEST(ServiceFamilies, prefer_dual_stack_gets_the_families_that_the_cluster_has) {
  for (const bool has_ipv6 : {true, false}) {
    json::Value object = *json::parse(service("a", R"(,"ipFamilyPolicy":"PreferDualStack")"));
    EXPECT_FALSE(apiserver::settle_families(object, nullptr, has_ipv6).has_value());
    EXPECT_EQ(json::serialize(*json::find(object, "spec", "ipFamilies")),
              has_ipv6 ? R"(["IPv4","IPv6"])" : R"(["IPv4"])");
  }
}

}  // namespace
}  // namespace tripod::test
