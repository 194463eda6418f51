#include "firmware/controllers/addresses/load_balancers.h"

#include "firmware/controllers/addresses/dns_service.h"
#include "firmware/kube/address_leases.h"
#include "platform/base/text.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

std::string all_of(const std::vector<std::string>& entries, int family) {
  const auto pool = AddressPool::parse(entries);
  if (!pool) return pool.error().message;
  std::vector<std::string> ips;
  pool->first_free(family, [&](const kube::Cidr& ip) {
    ips.push_back(kube::address_text(ip));
    return true;
  });
  return join(ips, " ");
}

TEST(AddressPool, has_ranges_cidrs_and_single_addresses) {
  EXPECT_EQ(all_of({"10.0.0.255 - 10.0.1.0", "fd00::1", "10.0.2.7"}, 4),
            "10.0.0.255 10.0.1.0 10.0.2.7");
  EXPECT_EQ(all_of({"10.0.0.252/30", "10.0.1.0/31"}, 4),
            "10.0.0.252 10.0.0.253 10.0.0.254 10.0.1.1");
  EXPECT_EQ(all_of({"fd00::ff00/126", "fd00::7/128"}, 6),
            "fd00::ff01 fd00::ff02 fd00::ff03 fd00::7");
  for (const char* wrong : {"10.0.0.9-10.0.0.1", "10.0.0.1-fd00::1", "10.0.0.1-9", "0.0.0.0/0",
                            "224.0.0.1", "fe80::1", "10.0.0.1-10.0.0.2-10.0.0.3"}) {
    EXPECT_TRUE(all_of({wrong}, 4).contains("expected")) << wrong;
  }
}

struct LoadBalancerTest : ClusterTest {
  void begin(std::vector<std::string> pool) {
    if (!boards.empty()) boards.back()->scope.cancel();
    Config config = patient();
    config.load_balancer_pool = std::move(pool);
    start(std::format("board-{}", boards.size()), config);
    loop.run_for(20s);
  }
  void add(std::string_view name, std::string_view spec = "", std::string_view status = "") {
    api.put("services", parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},
      "spec":{{{}"type":"LoadBalancer"}},"status":{{"loadBalancer":{{"ingress":[{}]}}}}}})",
                                          name, spec, status)));
    loop.run_for(1s);
  }
  /// "a=10.0.0.1 b=", and the addresses that have a Lease.
  std::string state() {
    loop.run_for(1s);
    std::string text;
    for (const json::Value& service : api.list("services")) {
      text += std::format("{}={} ", kube::name_of(service),
                          join(kube::pool_addresses_of(service), ","));
    }
    text += "|";
    for (const json::Value& lease : api.list("leases")) {
      const std::string_view name = kube::name_of(lease);
      if (!name.starts_with(kube::address_lease_prefix)) continue;
      text += std::format(" {}", name.substr(kube::address_lease_prefix.size()));
    }
    return text;
  }
  bool was_told(std::string_view message) {
    return std::ranges::any_of(api.list("events"), [&](const json::Value& event) {
      return json::get_string(event, "message") == message;
    });
  }
};

TEST_F(LoadBalancerTest, a_service_waits_until_an_address_is_free) {
  api.put("nodes",
          parse(R"({"metadata":{"name":"n"},"status":{"addresses":[{"address":"10.0.0.2"}]}})"));
  begin({"10.0.0.1-10.0.0.3"});
  for (const char* name : {"a", "b", "c"}) add(name);
  EXPECT_EQ(state(), "a=10.0.0.1 b=10.0.0.3 c= | 10.0.0.1 10.0.0.3");
  EXPECT_TRUE(was_told("[services] load-balancer-pool has no free IPv4 address"));
  api.remove("services", "default/a");
  EXPECT_EQ(state(), "b=10.0.0.3 c=10.0.0.1 | 10.0.0.1 10.0.0.3");
  api.remove("services", "default/c");
  EXPECT_EQ(state(), "b=10.0.0.3 | 10.0.0.3");
  begin({"10.0.0.1-10.0.0.3"});
  EXPECT_EQ(state(), "b=10.0.0.3 | 10.0.0.3") << "another leader leaves it as it is";
  begin({"10.0.1.1"});
  EXPECT_EQ(state(), "b=10.0.1.1 | 10.0.1.1");
}

TEST_F(LoadBalancerTest, an_address_that_is_asked_for_is_given_or_refused) {
  begin({"10.0.0.0/24"});
  add("a", R"("loadBalancerIP":"10.0.0.9",)");
  add("b", R"("loadBalancerIP":"10.0.0.9",)");
  add("c", R"("loadBalancerIP":"10.0.1.9",)");
  EXPECT_EQ(state(), "a=10.0.0.9 b= c= | 10.0.0.9");
  EXPECT_TRUE(was_told("spec.loadBalancerIP 10.0.0.9 is used by Service default/a"));
  EXPECT_TRUE(was_told("spec.loadBalancerIP 10.0.1.9 is not in [services] load-balancer-pool"));
  api.modify("services", "default/a", [](json::Value& service) {
    json::set(service, {"spec", "loadBalancerIP"}, json::Value("10.0.0.8"));
  });
  EXPECT_EQ(state(), "a=10.0.0.8 b=10.0.0.9 c= | 10.0.0.8 10.0.0.9");
}

TEST_F(LoadBalancerTest, services_with_one_key_and_different_ports_share_an_address) {
  begin({"10.0.0.0/24"});
  const auto share = [&](const std::string& name, std::string_view key, const std::string& spec) {
    add(name, R"("loadBalancerIP":"10.0.0.9",)" + spec);
    api.modify("services", "default/" + name, [&](json::Value& service) {
      kube::set_annotation(service, "metallb.universe.tf/allow-shared-ip", key);
    });
  };
  share("a", "dns", R"("ports":[{"port":53}],)");
  share("b", "dns", R"("ports":[{"port":53,"protocol":"UDP"}],)");
  share("c", "dns", R"("ports":[{"port":53,"protocol":"TCP"}],)");
  share("d", "web", R"("ports":[{"port":80}],)");
  share("e", "dns", R"("ports":[{"port":80}],"externalTrafficPolicy":"Local",)");
  EXPECT_EQ(state(), "a=10.0.0.9 b=10.0.0.9 c= d= e= | 10.0.0.9");
  EXPECT_TRUE(was_told(
      "spec.loadBalancerIP 10.0.0.9 is used by Service default/a, which also has port 53/TCP"));
  api.modify("services", "default/a",
             [](json::Value& service) { json::erase(service, {"spec", "ports"}); });
  EXPECT_EQ(state(), "a=10.0.0.9 b=10.0.0.9 c=10.0.0.9 d= e= | 10.0.0.9");
}

TEST_F(LoadBalancerTest, an_annotation_asks_for_addresses_and_a_wrong_one_takes_none_away) {
  begin({"10.0.0.0/24", "fd00::/64"});
  add("a", R"("ipFamilies":["IPv4","IPv6"],)");
  for (const char* ips : {"fd00::7, 10.0.0.7", "10.0.1.7"}) {
    api.modify("services", "default/a", [&](json::Value& service) {
      kube::set_annotation(service, "metallb.io/loadBalancerIPs", ips);
    });
    EXPECT_EQ(state(), "a=10.0.0.7,fd00::7 | 10.0.0.7 fd00--7");
  }
  EXPECT_TRUE(was_told(
      "annotation metallb.io/loadBalancerIPs: 10.0.1.7 is not in [services] load-balancer-pool"));
}

TEST_F(LoadBalancerTest, the_annotations_of_cilium_and_kube_vip_work_too) {
  begin({"10.0.0.0/24"});
  const auto annotated = [&](std::string_view ns, std::string_view name,
                             std::string_view annotations) {
    api.put("services", parse(std::format(R"({{"metadata":{{"namespace":"{}","name":"{}",
      "annotations":{{{}}}}},"spec":{{"type":"LoadBalancer"}}}})",
                                          ns, name, annotations)));
    loop.run_for(1s);
  };
  const std::string key = R"("lbipam.cilium.io/sharing-key":"k")";
  const std::string across = key + R"(,"lbipam.cilium.io/sharing-cross-namespace":)";
  annotated("default", "a", across + R"("x,y","lbipam.cilium.io/ips":"10.0.0.7")");
  annotated("default", "b",
            R"("io.cilium/lb-ipam-ips":"10.0.0.8","io.cilium/lb-ipam-sharing-key":"old")");
  annotated("default", "c", R"("lbipam.cilium.io/sharing-key":"old")");
  annotated("default", "d", R"("kube-vip.io/loadbalancerIPs":"10.0.0.9")");
  annotated("x", "e", across + R"("*")");
  annotated("y", "f", key);
  annotated("z", "g", across + R"("*")");
  EXPECT_EQ(split(state(), '|')[0],
            "a=10.0.0.7 b=10.0.0.8 c=10.0.0.8 d=10.0.0.9 e=10.0.0.7 f=10.0.0.1 g=10.0.0.2 ");
  annotated("default", "h", R"("kube-vip.io/loadbalancerIPs":"0.0.0.0")");
  EXPECT_TRUE(state().contains("h=10.0.0.3"));
  EXPECT_TRUE(was_told(
      "annotation kube-vip.io/loadbalancerIPs: 0.0.0.0 is not in [services] load-balancer-pool"));
}

TEST_F(LoadBalancerTest, without_a_pool_a_pending_service_is_told_why) {
  begin({});
  add("a");
  add("b", "", R"({"ip":"203.0.113.1"})");
  loop.run_for(MissingPoolController::delay);
  EXPECT_EQ(count_events("NoAddressPool"), 1U);
}

TEST_F(LoadBalancerTest, each_family_gets_one_and_others_services_are_left_alone) {
  begin({"10.0.0.0/24", "fd00::/64"});
  add("a", R"("ipFamilies":["IPv6","IPv4"],)");
  add("b", R"("loadBalancerClass":"example.org/other",)");
  add("c", "", R"({"ip":"203.0.113.1"})");
  add("d", "", R"({"ip":"10.0.0.1"})");  // as from a backup
  EXPECT_EQ(state(), "a=fd00::1,10.0.0.1 b= c=203.0.113.1 d=10.0.0.2 | 10.0.0.1 10.0.0.2 fd00--1");
}

TEST_F(LoadBalancerTest, kube_dns_is_made_where_nodes_answer_and_may_be_replaced) {
  const auto add_runtime = [&](std::string_view runtime) {
    api.put("nodes", parse(std::format(R"({{"metadata":{{"name":"{0}"}},
      "status":{{"nodeInfo":{{"containerRuntimeVersion":"{0}://1"}}}}}})",
                                       runtime)));
    loop.run_for(1s);
  };
  const auto service = [&] { return api.find("services", "kube-system/kube-dns"); };
  api.put("servicecidrs",
          parse(R"({"metadata":{"name":"kubernetes"},"spec":{"cidrs":["10.43.0.0/16"]}})"));
  begin({});
  add_runtime("containerd");
  EXPECT_FALSE(service());
  add_runtime("crun");
  ASSERT_TRUE(service());
  EXPECT_EQ(json::get_string(*service(), "spec", "clusterIP"), "10.43.0.10");
  api.remove("services", "kube-system/kube-dns");
  loop.run_for(DnsServiceController::grace - 1s);
  EXPECT_FALSE(service());
  loop.run_for(2s);
  EXPECT_TRUE(service());
}

}  // namespace
}  // namespace tripod::controllers
