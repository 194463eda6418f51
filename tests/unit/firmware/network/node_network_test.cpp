// One node's network in virtual time: an API server in memory, and packets through the twin of the
// kernel's filter.

#include "firmware/network/node_network.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/kube/client/quarantine.h"
#include "firmware/network/filter/dns_rules.h"
#include "platform/base/text.h"
#include "platform/sim/addresses.h"
#include "platform/sim/board.h"
#include "platform/sim/datagrams.h"
#include "platform/sim/packet_filter.h"
#include "platform/sim/pod_links.h"
#include "tests/unit/firmware/support/memory_api.h"
#include "tests/unit/firmware/support/memory_crash_record.h"
#include "tests/unit/firmware/support/test_world.h"

namespace tripod::network {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr std::string_view pod_here = "10.244.1.77";
constexpr std::string_view laptop = "192.168.1.50";
constexpr std::string_view board = "192.168.1.11";

json::Value document(std::string_view text) {
  return json::parse(text).value();
}

Bytes address(std::string_view text) {
  return bytes_of(kube::parse_ip(text).value());
}

/// `more`: further members, with a comma before them.
std::string endpoint(std::string_view ip, std::string_view node, std::string_view more = "") {
  return std::format(R"({{"addresses":["{}"],"nodeName":"{}"{}}})", ip, node, more);
}

/// A worker that takes 100 ms for each job.
struct SlowLane final : os::Lane {
  explicit SlowLane(os::Clock& own) : clock(own) {}
  void begin_now() override {}
  void run(os::Callback work, os::Callback done) override {
    for (os::Callback* step : {&work, &done})
      timers.push_back(clock.call_at(clock.now() + 100ms, std::move(*step)));
  }
  os::Clock& clock;
  std::vector<std::unique_ptr<os::Operation>> timers;
};

struct NodeNetworkTest : testing::Test {
  void SetUp() override {
    links.own_networks = {{"192.168.1.11/24", "eth0", 1500}};
    kernel.own_addresses = {address(board), address("10.244.1.1"), address("127.0.0.1")};
    node("a", "10.244.1.0/24", board);
    node("b", "10.244.2.0/24", "192.168.1.12");
    api.put("servicecidrs",
            document(R"({"metadata":{"name":"kubernetes"},"spec":{"cidrs":["10.96.0.0/16"]}})"));
    api.put("namespaces", document(R"({"metadata":{"name":"default"}})"));
    begin();
    network->resume();
    settle();
  }
  void TearDown() override { end(); }

  void begin() { begin(plain.lane); }
  void begin(os::Lane& lane) {
    scope = std::make_unique<Scope>(loop);
    network = std::make_unique<NodeNetwork>(
        api, api, world, NetworkMachine{links, kernel, lane, datagrams, addresses},
        Options{.node_name = "a",
                .node_ips = {std::string(board)},
                .folder = "/data/cni",
                .reserved_ports = {6443},
                .quarantine = &quarantine},
        kube::SharedTexts(), metrics);
    scope->spawn(network->run());
  }
  void end() {
    scope->cancel();
    EXPECT_TRUE(loop.run_until([&] { return scope->idle(); }, 60s));
    network.reset();
  }
  void settle() { loop.run_for(200ms); }

  void node(std::string_view name, std::string_view range, std::string_view ip) {
    api.put(
        "nodes",
        document(std::format(
            R"({{"metadata":{{"name":"{0}","labels":{{"topology.kubernetes.io/zone":"zone-{0}"}}}},"spec":{{"podCIDRs":["{1}"]}},
            "status":{{"addresses":[{{"type":"InternalIP","address":"{2}"}}]}}}})",
            name, range, ip)));
  }

  /// At 10.96.0.5, port 80 and node port 30080 lead to 8080. `more` is merged over it.
  void service(const std::vector<std::string>& endpoints, std::string_view more = "{}") {
    json::Value object = document(R"({"metadata":{"name":"web","namespace":"default"},
        "spec":{"clusterIPs":["10.96.0.5"],"ports":[{"port":80,"nodePort":30080}]}})");
    json::merge_over(object, document(more));
    protocol = protocol_of(items_of(object, "spec", "ports").front());
    api.put(
        "endpointslices",
        document(std::format(
            R"({{"metadata":{{"name":"x","namespace":"{}","labels":{{"kubernetes.io/service-name":"{}"}}}},
            "ports":[{{"port":8080,"protocol":"{}"}}],"endpoints":[{}]}})",
            kube::namespace_of(object), kube::name_of(object), protocol == udp ? "UDP" : "TCP",
            join(endpoints, ","))));
    api.put("services", std::move(object));
    settle();
  }

  template <typename T>
  static Task<void> keep(Task<T> task, std::optional<T>* out) {
    out->emplace(co_await std::move(task));
  }
  template <typename T>
  T finish(Task<T> task) {
    std::optional<T> out;
    Scope own(loop);
    own.spawn(keep(std::move(task), &out));
    CHECK(loop.run_until([&] { return own.idle(); }, 300s));
    return std::move(*out);
  }

  static kube::ObjectPtr pod(std::string_view name, std::string_view more = "{}") {
    json::Value object = document(std::format(
        R"({{"metadata":{{"name":"{0}","uid":"{0}","namespace":"default","labels":{{"app":"{0}"}}}}}})",
        name));
    json::merge_over(object, document(more));
    return std::make_shared<const json::Value>(std::move(object));
  }
  /// Its address, or the error.
  std::string attach(std::string_view name, std::string_view more = "{}") {
    const auto ips = finish(network->attach(pod(name, more), std::format("/run/{}/net", name)));
    return ips ? ips->front() : ips.error().message;
  }

  /// Where a connection ends: "10.244.2.5:8080 masqueraded", "refused", "dropped".
  std::string send(std::string_view from, std::string_view to, std::uint16_t port) {
    std::string interface = from.starts_with("10.244.1.") ? "vethp1" : "eth0";
    if (std::ranges::contains(kernel.own_addresses, address(from))) interface.clear();
    const sim::Fate fate = kernel.send({address(from), address(to), protocol, port, interface});
    if (fate.end != sim::Fate::End::delivered)
      return fate.end == sim::Fate::End::dropped ? "dropped" : "refused";
    return std::format("{}:{}{}", name_of_address(fate.destination), fate.port,
                       fate.masqueraded ? " masqueraded" : "");
  }
  std::set<std::string> ends(std::string_view from, std::string_view to, std::uint16_t port) {
    std::set<std::string> all;
    for (int i = 0; i < 60; ++i) all.insert(send(from, to, port));
    return all;
  }
  std::set<std::string> ends_of_pod() { return ends(pod_here, "10.96.0.5", 80); }

  /// The message of the first event with that reason.
  std::string event(std::string_view reason) {
    for (const json::Value& one : api.list("events"))
      if (json::get_string(one, "reason") == reason)
        return std::string(json::get_string(one, "message"));
    return "none";
  }

  const std::string here = endpoint("10.244.1.5", "a");
  const std::string there = endpoint("10.244.2.5", "b");
  test::VirtualLoop loop;
  test::TestWorld plain{loop, "a"};
  SlowLane slow_lane{loop};
  sim::Random random{1};
  sim::Disk disk{"network_test", random};
  sim::SimStorage storage{disk};
  os::World world{loop,       loop,       plain.network, storage,     plain.lane,
                  plain.lane, plain.lane, plain.entropy, plain.board, plain.log};
  test::MemoryApi api{loop, loop};
  sim::SimPodLinks links{loop};
  sim::SimPacketFilter kernel{loop};
  sim::Simulation simulation{1};  // for datagrams and addresses, which have tests of their own
  sim::Links lan{simulation};
  sim::DatagramFabric fabric{simulation, lan};
  sim::SimDatagrams datagrams{fabric, loop, std::string(board)};
  sim::SimSegment segment{simulation};
  sim::BoardQueue queue{simulation};
  sim::DriftingClock clock{queue};
  sim::SimAddresses addresses{segment, clock, "a"};
  metrics::Registry metrics;
  test::MemoryCrashRecord record;
  kube::Quarantine quarantine{.record = record};
  std::uint8_t protocol = tcp;
  std::unique_ptr<Scope> scope;
  std::unique_ptr<NodeNetwork> network;
};

TEST_F(NodeNetworkTest, a_cluster_ip_leads_to_all_endpoints_and_keeps_the_address_of_pods) {
  service({here, there});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.1.5:8080", "10.244.2.5:8080"));
  EXPECT_THAT(ends(board, "10.96.0.5", 80),
              ElementsAre("10.244.1.5:8080 masqueraded", "10.244.2.5:8080 masqueraded"));
  EXPECT_EQ(send(pod_here, "10.96.0.5", 81), "refused");
  service({});
  EXPECT_EQ(send(pod_here, "10.96.0.5", 80), "refused");
  EXPECT_EQ(send(laptop, board, 30080), "refused");
  api.remove("services", "default/web");
  settle();
  EXPECT_EQ(send(laptop, board, 30080), "192.168.1.11:30080");
}

TEST_F(NodeNetworkTest, pods_leave_the_cluster_with_the_address_of_the_node) {
  EXPECT_EQ(send(pod_here, laptop, 80), "192.168.1.50:80 masqueraded");
  EXPECT_EQ(send(pod_here, "10.244.2.9", 80), "10.244.2.9:80");
  EXPECT_EQ(send(board, laptop, 80), "192.168.1.50:80");
}

TEST_F(NodeNetworkTest, a_pod_neither_spoofs_nor_reaches_the_loopback_of_its_node) {
  EXPECT_EQ(send(pod_here, "127.0.0.1", 10249), "dropped");
  EXPECT_EQ(
      kernel.send({address("10.244.1.9"), address("10.244.2.9"), tcp, 80, "vethp1", true}).end,
      sim::Fate::End::dropped);
}

TEST_F(NodeNetworkTest, no_other_machine_sends_as_a_pod_of_this_one) {
  const sim::Packet forged{address("10.244.1.9"), address("10.244.1.5"), udp, 53, "eth0", true};
  EXPECT_EQ(kernel.send(forged).end, sim::Fate::End::dropped);
}

TEST_F(NodeNetworkTest, a_host_port_takes_neither_a_foreign_address_nor_a_node_port) {
  service({there});
  attach("bold", R"({"spec":{"containers":[{"ports":[{"containerPort":80,"hostPort":30080},
      {"containerPort":80,"hostPort":80,"hostIP":"192.168.1.50"}]}]}})");
  EXPECT_EQ(send(pod_here, laptop, 80), "192.168.1.50:80 masqueraded");
  EXPECT_EQ(send(laptop, board, 30080), "10.244.2.5:8080 masqueraded");
}

TEST_F(NodeNetworkTest, a_pod_that_reaches_itself_through_a_service_is_masqueraded) {
  const std::string ip = attach("web");
  service({endpoint(ip, "a")});
  EXPECT_EQ(send(ip, "10.96.0.5", 80), ip + ":8080 masqueraded");
}

TEST_F(NodeNetworkTest, traffic_policies_keep_connections_on_the_node) {
  service({there});
  EXPECT_EQ(send(laptop, board, 30080), "10.244.2.5:8080 masqueraded");
  EXPECT_EQ(send(board, "127.0.0.1", 30080), "127.0.0.1:30080");
  constexpr std::string_view external = R"({"spec":{"externalTrafficPolicy":"Local"}})";
  service({here, there}, external);
  EXPECT_THAT(ends(laptop, board, 30080), ElementsAre("10.244.1.5:8080"));
  service({there}, external);
  EXPECT_EQ(send(laptop, board, 30080), "dropped");
  EXPECT_EQ(send(pod_here, board, 30080), "10.244.2.5:8080");
  EXPECT_EQ(send(board, board, 30080), "10.244.2.5:8080 masqueraded");
  constexpr std::string_view internal = R"({"spec":{"internalTrafficPolicy":"Local"}})";
  service({here, there}, internal);
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.1.5:8080"));
  service({there}, internal);
  EXPECT_THAT(ends_of_pod(), ElementsAre("dropped"));
}

TEST_F(NodeNetworkTest, terminating_endpoints_serve_only_when_no_other_is_ready) {
  const std::string leaving = endpoint(
      "10.244.1.6", "a", R"(,"conditions":{"ready":false,"serving":true,"terminating":true})");
  const std::string sick = endpoint("10.244.1.7", "a", R"(,"conditions":{"ready":false})");
  service({leaving, sick, there});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.5:8080"));
  service({leaving, sick});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.1.6:8080"));
}

TEST_F(NodeNetworkTest, hints_count_only_when_every_endpoint_has_them) {
  const auto hinted = [](std::string_view ip, std::string_view zone, std::string_view more = "") {
    return endpoint(ip, "b",
                    std::format(R"(,"hints":{{"forZones":[{{"name":"{}"}}]{}}})", zone, more));
  };
  service({hinted("10.244.2.1", "zone-a"), hinted("10.244.2.2", "zone-b")});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.1:8080"));
  service({hinted("10.244.2.1", "zone-a"), there});
  EXPECT_EQ(ends_of_pod().size(), 2U);
  service({hinted("10.244.2.1", "zone-c"), hinted("10.244.2.2", "zone-b")});
  EXPECT_EQ(ends_of_pod().size(), 2U) << "none is for this zone";
  service({hinted("10.244.2.1", "zone-a", R"(,"forNodes":[{"name":"b"}])"),
           hinted("10.244.2.2", "zone-a", R"(,"forNodes":[{"name":"a"}])")});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.2:8080"));
}

TEST_F(NodeNetworkTest, a_client_keeps_its_endpoint_until_it_pauses_or_the_endpoint_goes) {
  constexpr std::string_view affinity =
      R"({"spec":{"sessionAffinity":"ClientIP","sessionAffinityConfig":{"clientIP":{"timeoutSeconds":5}}}})";
  service({here, there}, affinity);
  const std::set<std::string> first = ends_of_pod();
  ASSERT_EQ(first.size(), 1U);
  service({here, there, endpoint("10.244.2.6", "b")}, affinity);
  EXPECT_EQ(ends_of_pod(), first);
  std::set<std::string> after_pauses;
  for (int i = 0; i < 30; ++i) {
    loop.run_for(6s);
    after_pauses.insert(send(pod_here, "10.96.0.5", 80));
  }
  EXPECT_EQ(after_pauses.size(), 3U);
  service({endpoint("10.244.2.7", "b")}, affinity);
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.7:8080"));
}

TEST_F(NodeNetworkTest, load_balancer_addresses_serve_their_source_ranges) {
  service(
      {there},
      R"({"spec":{"loadBalancerSourceRanges":[" 192.168.1.48/28"],"externalIPs":["192.168.1.90"]},
      "status":{"loadBalancer":{"ingress":[{"ip":"192.168.1.200"},{"ip":"192.168.1.201","ipMode":"Proxy"}]}}})");
  EXPECT_EQ(send(laptop, "192.168.1.200", 80), "10.244.2.5:8080 masqueraded");
  EXPECT_EQ(send("192.168.1.64", "192.168.1.200", 80), "dropped");
  EXPECT_EQ(send("192.168.1.64", "192.168.1.90", 80), "10.244.2.5:8080 masqueraded");
  EXPECT_EQ(send(laptop, "192.168.1.201", 80), "192.168.1.201:80");
}

TEST_F(NodeNetworkTest, an_external_ip_takes_neither_a_cluster_ip_nor_a_port_of_the_control_plane) {
  service({there}, R"({"metadata":{"namespace":"a"},"spec":{"clusterIPs":["10.96.0.6"],
      "externalIPs":["10.96.0.5","192.168.1.11"],"ports":[{"port":80},{"port":6443}]}})");
  service({here});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.1.5:8080"));
  EXPECT_EQ(send(laptop, board, 6443), "192.168.1.11:6443");
}

TEST_F(NodeNetworkTest, udp_flows_follow_their_endpoints) {
  constexpr std::string_view datagrams =
      R"({"spec":{"ports":[{"port":80,"nodePort":30080,"protocol":"UDP"}]}})";
  service({here, there}, datagrams);
  ends_of_pod();
  ends(laptop, board, 30080);
  send(pod_here, laptop, 30080);
  service({here}, datagrams);
  std::set<std::string> left;
  for (const filter::Flow& flow : kernel.flows) left.insert(name_of_address(flow.real_destination));
  EXPECT_THAT(left, ElementsAre("10.244.1.5", laptop));
}

TEST_F(NodeNetworkTest, the_nodes_name_server_stands_in_for_kube_dns) {
  constexpr std::string_view dns =
      R"({"metadata":{"name":"kube-dns","namespace":"kube-system"},"spec":{"ports":[{"port":53,"protocol":"UDP"}]}})";
  service({}, dns);
  EXPECT_EQ(send(pod_here, "10.96.0.5", 53), "10.244.1.1:10053");
  service({there}, dns);
  EXPECT_THAT(ends(pod_here, "10.96.0.5", 53), ElementsAre("10.244.2.5:8080"));
}

TEST_F(NodeNetworkTest, pods_of_a_silent_node_are_avoided_within_two_seconds) {
  service({here, there});
  ends_of_pod();
  links.silent.insert("192.168.1.12");
  loop.run_for(2600ms);  // the twin answers a ping that is on its way
  EXPECT_TRUE(kernel.flows.empty()) << "those that wait for an answer choose again";
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.1.5:8080"));
  service({there});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.5:8080")) << "a try is better than none";
  service({here, there});
  links.silent.clear();
  loop.run_for(1100ms);
  EXPECT_EQ(ends_of_pod().size(), 2U);
}

TEST_F(NodeNetworkTest, nodes_in_other_networks_are_reached_through_a_tunnel_that_only_nodes_use) {
  protocol = udp;
  EXPECT_EQ(send(laptop, board, os::tunnel_port), "192.168.1.11:4789");
  node("c", "10.244.3.0/24", "192.168.7.13");
  settle();
  EXPECT_THAT(links.routing.routes,
              ElementsAre(os::PodRoute{"10.244.2.0/24", "10.244.2.1", "192.168.1.12", false},
                          os::PodRoute{"10.244.3.0/24", "10.244.3.1", "192.168.7.13", true}));
  EXPECT_EQ(links.routing.tunnel_mtu, 1450U);
  EXPECT_EQ(send("192.168.7.13", board, os::tunnel_port), "192.168.1.11:4789");
  EXPECT_EQ(send(laptop, board, os::tunnel_port), "dropped");
  EXPECT_EQ(send(pod_here, "192.168.7.13", os::tunnel_port), "dropped");
  api.remove("nodes", "c");
  settle();
  EXPECT_EQ(links.routing.routes.size(), 1U);
}

TEST_F(NodeNetworkTest, host_ports_come_and_go_with_their_pod) {
  const std::string ip =
      attach("web", R"({"spec":{"containers":[{"ports":[{"containerPort":80,"hostPort":8000},
      {"containerPort":81,"hostPort":8001,"hostIP":"127.0.0.1"}]}]}})");
  EXPECT_EQ(send(laptop, board, 8000), ip + ":80");
  EXPECT_EQ(send("127.0.0.1", "127.0.0.1", 8000), ip + ":80 masqueraded");
  EXPECT_EQ(send("127.0.0.1", "127.0.0.1", 8001), ip + ":81 masqueraded");
  EXPECT_EQ(send(laptop, board, 8001), "192.168.1.11:8001");
  EXPECT_EQ(send(laptop, "127.0.0.1", 8001), "127.0.0.1:8001") << "which the kernel drops";
  EXPECT_TRUE(finish(network->detach("web", "/run/web/net")));
  settle();
  EXPECT_EQ(send(laptop, board, 8000), "192.168.1.11:8000");
  EXPECT_TRUE(links.wires.empty());
  EXPECT_THAT(
      attach("bold",
             R"({"spec":{"containers":[{"ports":[{"containerPort":80,"hostPort":6443}]}]}})"),
      HasSubstr("hostPort 6443 belongs to the control plane"));
}

constexpr std::string_view only_friends = R"({"metadata":{"name":"p","namespace":"default"},"spec":{
    "podSelector":{"matchLabels":{"app":"web"}},"policyTypes":["Ingress"],
    "ingress":[{"from":[{"podSelector":{"matchLabels":{"app":"friend"}}}]}]}})";

TEST_F(NodeNetworkTest, a_policy_holds_when_its_pod_is_attached_though_the_watch_is_late) {
  api.silent.insert("networkpolicies");
  api.put("networkpolicies", document(only_friends));
  api.put("pods", *pod("friend", R"({"status":{"podIPs":[{"ip":"10.244.2.8"}]}})"));
  const std::string ip = attach("web");
  EXPECT_EQ(send("10.244.2.9", ip, 80), "dropped");
  EXPECT_EQ(send("10.244.2.8", ip, 80), ip + ":80");
  api.modify("pods", "default/friend",
             [](json::Value& other) { kube::set_label(other, "app", "foe"); });
  settle();
  EXPECT_EQ(send("10.244.2.8", ip, 80), "dropped");
  network->update(pod("web", R"({"metadata":{"labels":{"app":"open"}}})"));
  settle();
  EXPECT_EQ(send("10.244.2.9", ip, 80), ip + ":80");
}

TEST_F(NodeNetworkTest, a_quarantined_policy_isolates_its_pods_and_allows_nothing) {
  const std::string work = policy_work(api.put("networkpolicies", document(only_friends))).id();
  quarantine.work_ids = {work};
  api.put("pods", *pod("friend", R"({"status":{"podIPs":[{"ip":"10.244.2.8"}]}})"));
  const std::string ip = attach("web");
  EXPECT_EQ(send("10.244.2.8", ip, 80), "dropped");
  quarantine.work_ids.clear();
  loop.run_for(11s);
  EXPECT_EQ(send("10.244.2.8", ip, 80), ip + ":80");
  EXPECT_TRUE(record.seen.contains(work));
}

TEST_F(NodeNetworkTest, a_quarantined_service_gets_its_rules_afterwards) {
  const std::string work =
      kube::Work::on("service proxy", kube::resources::services, "default/web").id();
  quarantine.work_ids = {work};
  service({here});
  EXPECT_NE(send(pod_here, "10.96.0.5", 80), "10.244.1.5:8080");
  EXPECT_FALSE(record.seen.contains(work));
  quarantine.work_ids.clear();
  loop.run_for(11s);
  EXPECT_EQ(send(pod_here, "10.96.0.5", 80), "10.244.1.5:8080");
  EXPECT_TRUE(record.seen.contains(work));
}

TEST_F(NodeNetworkTest, a_new_pod_inherits_nothing_with_its_address) {
  api.put("networkpolicies", document(only_friends));
  api.put("pods", *pod("friend", R"({"status":{"podIPs":[{"ip":"10.244.1.2"}]}})"));
  settle();
  send("10.244.2.9", "10.244.1.3", 80);
  ASSERT_EQ(kernel.flows.size(), 1U);
  EXPECT_EQ(attach("foe"), "10.244.1.3");
  EXPECT_TRUE(kernel.flows.empty());
}

TEST_F(NodeNetworkTest, no_pod_is_attached_while_the_kernel_refuses_its_rules) {
  kernel.refuses = true;
  EXPECT_THAT(attach("web"), HasSubstr("the filter refuses"));
  service({there});
  kernel.refuses = false;
  EXPECT_THAT(attach("web"), HasSubstr("10.244.1."));
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.5:8080"));
}

TEST_F(NodeNetworkTest, the_rules_of_an_earlier_process_stay_until_its_pods_are_known) {
  api.put("networkpolicies", document(only_friends));
  const std::string ip = attach("web");
  end();
  begin();
  loop.run_for(30s);
  EXPECT_EQ(send("10.244.2.9", ip, 80), "dropped");
  network->restore(pod("web"), {ip});
  network->resume();
  EXPECT_NE(attach("next"), ip);
  EXPECT_EQ(send("10.244.2.9", ip, 80), "dropped");
}

TEST_F(NodeNetworkTest, what_somebody_flushes_comes_back) {
  service({there});
  kernel.tables.clear();
  links.routing = {};
  loop.run_for(11s);
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.5:8080"));
  EXPECT_EQ(links.routing.routes.size(), 1U);
}

TEST_F(NodeNetworkTest, a_host_port_does_not_take_the_gateways_name_server) {
  protocol = udp;
  const std::string ip = attach("pi-hole", R"({"spec":{"containers":[{"ports":[
      {"containerPort":53,"hostPort":53,"protocol":"UDP"}]}]}})");
  EXPECT_THAT(send(laptop, board, 53), HasSubstr(ip + ":53"));
  EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "10.244.1.1:10053");
}

TEST_F(NodeNetworkTest, no_query_is_lost_to_a_firewall_that_lets_in_only_port_53) {
  kernel.firewall_ports = std::vector<std::uint16_t>{53};
  for (const std::uint8_t each : {udp, tcp}) {
    protocol = each;
    for (const int pause : {0, 0, 9, 11, 299, 300, 600}) {
      loop.run_for(std::chrono::seconds(pause));
      EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "10.244.1.1:10053") << pause;
    }
  }
  EXPECT_EQ(send(laptop, board, 53), std::format("{}:53", board)) << "a pod with hostNetwork";
  EXPECT_EQ(send(laptop, board, 10053), "dropped");
}

TEST_F(NodeNetworkTest, a_blocked_pod_or_protocol_costs_the_others_no_query) {
  kernel.firewall_ports.emplace();
  protocol = tcp;
  EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "dropped");
  protocol = udp;
  EXPECT_EQ(send("10.244.1.78", "10.244.1.1", 53), "dropped");
  kernel.firewall_ports->push_back(53);
  EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "10.244.1.1:10053");
}

TEST_F(NodeNetworkTest, a_kernel_that_rewrites_no_ports_gets_all_other_rules) {
  protocol = udp;
  kernel.in_user_namespace = true;
  kernel.tables.clear();
  loop.run_for(std::chrono::seconds(15));
  EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "10.244.1.1:10053");
}

TEST_F(NodeNetworkTest, repeated_queries_pass_a_firewall_that_lets_in_only_port_10053) {
  protocol = udp;
  kernel.firewall_ports = std::vector<std::uint16_t>{10053};
  EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "dropped");
  loop.run_for(std::chrono::seconds(5));
  EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "10.244.1.1:10053");
  for (const int pause : {0, 200, 200}) {
    loop.run_for(std::chrono::seconds(pause));
    EXPECT_EQ(send("10.244.1.78", "10.244.1.1", 53), "10.244.1.1:10053") << pause;
  }
  kernel.firewall_ports->clear();
  for (int minute = 0; minute < 6; ++minute) {
    EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "dropped");
    loop.run_for(std::chrono::minutes(1));
  }
  kernel.firewall_ports = std::vector<std::uint16_t>{53};
  EXPECT_EQ(send(pod_here, "10.244.1.1", 53), "10.244.1.1:10053");
}

TEST_F(NodeNetworkTest, beside_cni_plugins_pods_ask_kube_dns_and_reach_the_nodes_address) {
  EXPECT_THAT(finish(network->name_servers()).value(), ElementsAre("10.244.1.1"));
  ASSERT_TRUE(storage.make_directories("/etc/cni/net.d", 0755));
  ASSERT_TRUE(storage.replace_file("/etc/cni/net.d/10-x.conf", R"({"name":"x","type":"x"})", 0644));
  loop.run_for(15s);
  EXPECT_THAT(finish(network->name_servers()).value(), ElementsAre(board));
  service({}, R"({"metadata":{"name":"kube-dns","namespace":"kube-system"},
      "spec":{"ports":[{"port":53,"protocol":"UDP"}]}})");
  EXPECT_THAT(finish(network->name_servers()).value(), ElementsAre("10.96.0.5"));
  EXPECT_EQ(send(pod_here, "10.96.0.5", 53), "192.168.1.11:53");
}

TEST_F(NodeNetworkTest, cni_plugins_take_over_and_hear_of_pods_that_a_power_cut_took) {
  std::vector<std::string> calls;
  links.plugin = [&calls](const os::PluginCall& call) {
    calls.push_back(std::format("{} {}{}", call.environment.at(1), call.program,
                                call.input.contains("prevResult") ? " +" : ""));
    return os::PluginAnswer{0, R"({"ips":[{"address":"172.20.0.4/16"}]})"};
  };
  for (const char* folder : {"/etc/cni/net.d", "/opt/cni/bin"})
    ASSERT_TRUE(storage.make_directories(folder, 0755));
  ASSERT_TRUE(storage.replace_file("/etc/cni/net.d/10-x.conflist",
                                   R"({"plugins":[{"type":"one"},{"type":"two"}]})", 0644));
  EXPECT_THAT(attach("web"), HasSubstr("failed to find plugin \"one\" in path [/opt/cni/bin"));
  for (const char* file : {"/opt/cni/bin/one", "/opt/cni/bin/two"})
    ASSERT_TRUE(storage.replace_file(file, "", 0755));
  EXPECT_EQ(attach("web"), "172.20.0.4");
  EXPECT_TRUE(links.wires.empty() && links.routing.routes.empty() &&
              links.routing.gateways.empty());
  end();
  begin();
  network->resume();
  settle();
  EXPECT_THAT(
      std::span(calls).last(4),
      ElementsAre("CNI_COMMAND=ADD /opt/cni/bin/one", "CNI_COMMAND=ADD /opt/cni/bin/two +",
                  "CNI_COMMAND=DEL /opt/cni/bin/two +", "CNI_COMMAND=DEL /opt/cni/bin/one +"));
}

/// "a,b,c": `pattern` for each number from 1 to `count`. {0} is the number, {1}.{2} its two bytes.
std::string list_of(int count, std::string_view pattern) {
  std::vector<std::string> all;
  for (int number = 1; number <= count; ++number) {
    const int high = number / 256, low = number % 256;
    all.push_back(std::vformat(pattern, std::make_format_args(number, high, low)));
  }
  return join(all, ",");
}

TEST_F(NodeNetworkTest, a_service_with_too_many_addresses_keeps_its_cluster_ip_and_harms_no_other) {
  kernel.written = 0;
  service(
      {here},
      std::format(
          R"({{"metadata":{{"name":"big"}},"spec":{{"clusterIPs":["10.96.0.6"],"ports":[{}],"externalIPs":[{}]}}}})",
          list_of(150, R"({{"port":{0}}})"), list_of(150, R"("10.200.{1}.{2}")")));
  EXPECT_LT(kernel.written, 1000U);
  EXPECT_EQ(send(pod_here, "10.96.0.6", 150), "10.244.1.5:8080");
  EXPECT_THAT(event("ServiceTooLarge"), HasSubstr("Node a leaves out its external IPs"));
  service({there});
  EXPECT_THAT(ends_of_pod(), ElementsAre("10.244.2.5:8080"));
}

TEST_F(NodeNetworkTest, a_pod_with_too_many_host_ports_gets_no_address) {
  EXPECT_THAT(attach("web", std::format(R"({{"spec":{{"containers":[{{"ports":[{}]}}]}}}})",
                                        list_of(2049, R"({{"containerPort":80,"hostPort":{0}}})"))),
              HasSubstr("too many hostPorts"));
  EXPECT_TRUE(links.wires.empty());
}

TEST_F(NodeNetworkTest, a_policy_that_is_too_large_isolates_its_pods_and_others_still_allow) {
  api.put(
      "networkpolicies",
      document(std::format(
          R"({{"metadata":{{"name":"big","namespace":"default"}},"spec":{{"policyTypes":["Ingress"],"ingress":[{{"ports":[{}]}}]}}}})",
          list_of(3500, R"({{"port":"p{0}"}})"))));
  api.put("networkpolicies", document(only_friends));
  api.put("pods", *pod("friend", R"({"status":{"podIPs":[{"ip":"10.244.2.8"}]}})"));
  kernel.written = 0;
  const std::string web = attach("web");
  const std::string other = attach("other");
  settle();
  EXPECT_LT(kernel.written, 1000U);
  EXPECT_EQ(send("10.244.2.8", web, 80), web + ":80");
  EXPECT_EQ(send("10.244.2.8", other, 80), "dropped");
  EXPECT_THAT(event("PolicyTooLarge"), HasSubstr("isolates its pods"));
}

TEST(PolicyRules, peers_times_pods_are_bounded) {
  PolicyInput input;
  for (int i = 0; i < 300; ++i) {
    input.local_pods.push_back(
        policy_pod(document(R"({"metadata":{"namespace":"n"}})"),
                   {*kube::parse_ip(std::format("10.244.{}.{}", i / 256, i % 256))}));
  }
  input.policies.push_back(std::make_shared<const json::Value>(document(std::format(
      R"({{"metadata":{{"name":"p","namespace":"n"}},"spec":{{"policyTypes":["Egress"],"egress":[{{"to":[{}]}}]}}}})",
      list_of(
          300,
          R"({{"podSelector":{{"matchExpressions":[{{"key":"k{0}","operator":"DoesNotExist"}}]}}}})")))));
  std::vector<kube::ObjectPtr> too_large;
  EXPECT_EQ(policy_rules(filter::Family::ipv4, input, &too_large).sets.size(), 1U)
      << "that of the isolated pods";
  EXPECT_EQ(too_large, input.policies);
}

TEST(PolicyRules, a_pod_adds_few_ports_of_one_name_to_the_policies_of_others) {
  const json::Value pod =
      document(std::format(R"({{"spec":{{"containers":[{},{{"ports":[{{"name":"last"}}]}}]}}}})",
                           list_of(100, R"({{"ports":[{{"name":"http","containerPort":{0}}}]}})")));
  const PolicyPodPtr found = policy_pod(pod, {*kube::parse_ip("10.244.2.8")});
  ASSERT_EQ(found->ports.size(), 5U);
  EXPECT_EQ(found->ports.front().number, 1);
  EXPECT_EQ(found->ports.back().name, "last");
}

TEST(Frontends, stay_within_their_units_whatever_multiplies_them) {
  const std::vector slices{std::make_shared<const json::Value>(
      document(std::format(R"({{"ports":[{{"port":8080}}],"endpoints":[{}]}})",
                           list_of(40, R"({{"addresses":["10.244.{1}.{2}"]}})"))))};
  const auto fit = [&](std::string_view more, std::uint64_t units_max) {
    json::Value service =
        document(std::format(R"({{"spec":{{"clusterIPs":["10.96.0.5"],"ports":[{}]}}}})",
                             list_of(10, R"({{"port":{0}}})")));
    json::merge_over(service, document(more));
    const ServiceFrontends found = frontends_of(service, slices, {.name = "a"}, units_max);
    EXPECT_LE(found.units, units_max);
    return std::format(
        "{} x {}: {}", found.frontends.size(),
        found.frontends.empty() ? 0 : found.frontends.back().backends.endpoints.size(),
        found.left_out);
  };
  EXPECT_EQ(fit("{}", 430), "10 x 40: ");
  EXPECT_EQ(fit("{}", 230), "10 x 20: all but 20 endpoints of a port");
  EXPECT_EQ(fit(R"({"spec":{"sessionAffinity":"ClientIP"}})", 430),
            "10 x 4: all but 4 endpoints of a port");
  EXPECT_EQ(
      fit(std::format(
              R"({{"spec":{{"loadBalancerSourceRanges":[{}]}},"status":{{"loadBalancer":{{"ingress":[{{"ip":"10.0.0.1"}}]}}}}}})",
              list_of(50, R"("10.{1}.{2}.0/24")")),
          1000),
      "10 x 40: its load balancer addresses");
  EXPECT_THAT(fit("{}", 24), HasSubstr("3 x 5: all but its first 3 ports"));
  EXPECT_THAT(fit("{}", 0), HasSubstr("0 x 0"));
}

TEST(RuleBudget, leaves_room_for_small_objects_and_for_other_namespaces) {
  RuleBudget budget;
  const auto take_all = [&](std::string_view name_space, int objects) {
    std::uint64_t taken = 0;
    for (int i = 0; i < objects; ++i) {
      const std::string owner = std::format("{}/{}", name_space, i);
      budget.set(name_space, owner, budget.allowance(name_space, owner));
      taken += budget.units_of(owner);
    }
    return taken;
  };
  EXPECT_EQ(take_all("a", 2), RuleBudget::namespace_units_max / 4 * 3);
  EXPECT_EQ(budget.allowance("a", "a/new"), RuleBudget::small_units_max);
  EXPECT_EQ(take_all("a", 100), RuleBudget::namespace_units_max);
  EXPECT_EQ(take_all("b", 200), RuleBudget::namespace_units_max);
  EXPECT_EQ(take_all("c", 200), RuleBudget::guaranteed_units);
  budget.set("a", "a/0", 0);
  EXPECT_GT(budget.allowance("c", "c/new"), 0U);
}

TEST(PodAddresses, each_has_its_turn) {
  const std::vector ranges{*kube::parse_cidr("10.244.1.0/29"), *kube::parse_cidr("fd00:1::/64")};
  std::set<std::string> taken{"10.244.1.3"};
  PodAddresses addresses;
  addresses.pass(ranges, *kube::parse_ip("10.244.1.3"));
  const auto next = [&]() -> std::string {
    const auto ips = addresses.choose(
        ranges, [&](const kube::Cidr& ip) { return taken.contains(kube::address_text(ip)); });
    if (!ips) return ips.error().message;
    return std::format("{} {}", *taken.insert(kube::address_text(ips->front())).first,
                       kube::address_text(ips->back()));
  };
  EXPECT_EQ(next(), "10.244.1.4 fd00:1::2");
  taken.erase("10.244.1.4");
  EXPECT_EQ(next(), "10.244.1.5 fd00:1::3");
  EXPECT_EQ(next(), "10.244.1.6 fd00:1::4");
  EXPECT_EQ(next(), "10.244.1.2 fd00:1::5") << "the broadcast address is nobody's";
  EXPECT_EQ(next(), "10.244.1.4 fd00:1::6");
  EXPECT_EQ(next(), "all addresses of the node's range 10.244.1.0/29 are taken");
}

TEST_F(NodeNetworkTest, dns_listens_at_a_gateway_only_when_the_kernel_has_it) {
  end();
  begin(slow_lane);
  network->resume();
  loop.run_for(3s);
  node("c", "10.244.3.0/24", "192.168.1.13");
  loop.run_for(150ms);  // the worker is setting the routes
  node("a", "10.244.9.0/24", board);
  ASSERT_TRUE(loop.run_until(
      [&] { return !datagrams.listen({"10.244.9.1", gateway_dns_port}, [](auto&&...) {}); }, 5s));
  EXPECT_THAT(links.routing.gateways, ElementsAre(HasSubstr("10.244.9.1")));
}

TEST_F(NodeNetworkTest, a_rule_for_the_api_opens_its_servers_and_nothing_else) {
  const std::string ip = attach("web");
  api.put("networkpolicies", document(R"({"metadata":{"name":"api","namespace":"default"},
      "spec":{"policyTypes":["Egress"],"egress":[{"ports":[{"port":443}]}]}})"));
  service({endpoint("192.168.1.66", "")}, R"({"metadata":{"name":"kubernetes"}})");
  EXPECT_EQ(send(ip, "192.168.1.66", 8080), "dropped") << "the slice is not the servers' own";
  api.put("endpointslices", document(R"({"metadata":{"name":"kubernetes","namespace":"default"},
      "ports":[{"port":6444}],"endpoints":[{"addresses":["192.168.1.12"]}]})"));
  settle();
  EXPECT_EQ(send(ip, "192.168.1.12", 6444), "192.168.1.12:6444 masqueraded");
  EXPECT_EQ(send(ip, "192.168.1.12", 6445), "dropped");
  EXPECT_EQ(send(ip, laptop, 6444), "dropped");
  protocol = udp;
  EXPECT_EQ(send(ip, "192.168.1.12", 6444), "dropped");
}

}  // namespace
}  // namespace tripod::network
