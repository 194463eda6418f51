#include "firmware/network/load_balancer/address_holder.h"

#include <gtest/gtest.h>

#include "firmware/kube/address_leases.h"
#include "platform/sim/addresses.h"
#include "platform/sim/datagrams.h"
#include "tests/unit/firmware/support/memory_api.h"

namespace tripod::network {
namespace {

using namespace std::chrono_literals;

constexpr const char* address = "192.168.1.200";
constexpr const char* lease_key = "kube-system/load-balancer-192.168.1.200";

json::Value parse(std::string_view text) {
  return *json::parse(text);
}

/// Three nodes on one link, and the API. A node that is paused is as good as dead.
class Cluster {
 public:
  struct Node {
    Node(Cluster& cluster, int number)
        : name(std::to_string(number)),
          ip(std::format("192.168.1.{}", number)),
          board(cluster.simulation, cluster.fabric, name, ip),
          addresses(cluster.segment, board.clock(), name),
          datagrams(cluster.datagram_fabric, board.queue(), ip),
          client(cluster.api, board.clock(), {}),
          holder({name, {ip, 10250}}, {client, services, slices, nodes, [] { return true; }},
                 board.world(), addresses, datagrams, metrics),
          scope(board.queue()) {
      nodes.put(kube::make_object({"", "v1", "Node"}, "", name));
      scope.spawn(holder.run());
    }

    std::string name, ip;
    sim::SimBoard board;
    sim::SimAddresses addresses;
    sim::SimDatagrams datagrams;
    kube::Client client;
    kube::Store services, slices, nodes;
    metrics::Registry metrics;
    AddressHolder holder;
    Scope scope;
  };

  explicit Cluster(std::uint64_t seed = 1, std::string_view policy = "Cluster") : simulation(seed) {
    segment.lateness_max = 1s;
    for (int i = 0; i < 3; ++i) nodes.push_back(std::make_unique<Node>(*this, i));
    for (auto& node : nodes) offer(*node, policy);
    make_lease();
    simulation.run_for(10s);
  }
  ~Cluster() {
    for (auto& node : nodes) {
      node->board.queue().set_paused(false);
      node->scope.cancel();
    }
    simulation.run_for(1s);
    EXPECT_TRUE(holders().empty());
    EXPECT_EQ(segment.conflicts(), 0);
  }

  static void offer(Node& node, std::string_view policy) {
    node.services.put(parse(std::format(R"({{"metadata":{{"name":"web","namespace":"shop"}},
      "spec":{{"type":"LoadBalancer","externalTrafficPolicy":"{}"}},
      "status":{{"loadBalancer":{{"ingress":[{{"ip":"{}"}}]}}}}}})",
                                        policy, address)));
  }
  void make_lease() {
    json::Value lease = kube::make_object({"coordination.k8s.io", "v1", "Lease"}, "kube-system",
                                          kube::address_lease_name(address));
    kube::set_label(lease, kube::address_lease_label, "");
    api.put("leases", std::move(lease));
  }
  static void see_endpoint(Node& node, std::string_view on, bool ready = true) {
    node.slices.put(parse(std::format(R"({{"metadata":{{"name":"web-1","namespace":"shop",
      "labels":{{"kubernetes.io/service-name":"web"}}}},"addressType":"IPv4",
      "endpoints":[{{"nodeName":"{}","conditions":{{"ready":{}}}}}]}})",
                                      on, ready)));
  }
  void put_endpoint(std::string_view on, bool ready = true) {
    for (auto& node : nodes) see_endpoint(*node, on, ready);
  }
  /// A new process on the same machine.
  void restart(std::size_t number, std::string_view policy) {
    nodes[number]->scope.cancel();
    simulation.run_for(1ms);
    nodes[number] = std::make_unique<Node>(*this, int(number));
    offer(*nodes[number], policy);
  }
  void set_api_away(bool away) {
    api.intercept = [away](const http::RequestHead&) { return away ? 503 : 0; };
  }
  std::vector<std::string> holders() const { return segment.holders(address); }
  Node& holder() { return *nodes.at(std::stoul(holders().at(0))); }
  /// It holds the address alone, and clients send to it.
  bool is_at(std::string_view node) const {
    return holders() == std::vector{std::string(node)} && segment.neighbour(address) == node;
  }

  sim::Simulation simulation;
  sim::Links links{simulation};
  sim::SimFabric fabric{simulation, links};
  sim::DatagramFabric datagram_fabric{simulation, links};
  sim::SimSegment segment{simulation};
  sim::SimBoard server{simulation, fabric, "api", "192.168.1.10"};
  test::MemoryApi api{server.queue(), server.clock()};
  std::vector<std::unique_ptr<Node>> nodes;
};

TEST(AddressHolder, one_node_holds_it_and_nothing_is_written_meanwhile) {
  Cluster cluster;
  const std::string holder = cluster.holder().name;
  EXPECT_EQ(json::get_string(*cluster.api.find("leases", lease_key), "spec", "holderIdentity"),
            holder);
  cluster.api.writes.clear();
  EXPECT_FALSE(cluster.simulation.run_until([&] { return !cluster.is_at(holder); }, 2min));
  EXPECT_TRUE(cluster.api.writes.empty());
  cluster.api.remove("leases", lease_key);
  cluster.simulation.run_for(100ms);
  EXPECT_TRUE(cluster.holders().empty());
}

TEST(AddressHolder, clients_are_led_to_another_node_within_three_seconds) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Cluster cluster(seed);
    cluster.simulation.run_for(cluster.simulation.random().between(0s, 1s));
    Cluster::Node& dead = cluster.holder();
    dead.board.queue().set_paused(true);
    cluster.set_api_away(true);  // it has led etcd, too
    cluster.simulation.run_for(2s);
    cluster.set_api_away(false);
    cluster.simulation.run_for(900ms);
    const std::string next = cluster.segment.neighbour(address);
    EXPECT_NE(next, dead.name) << seed;
    cluster.simulation.run_for(4s);
    EXPECT_TRUE(cluster.is_at(next)) << seed;
  }
}

TEST(AddressHolder, a_local_service_is_held_where_an_endpoint_is_ready) {
  Cluster cluster(1, "Local");
  EXPECT_TRUE(cluster.holders().empty());
  for (const char* node : {"2", "0", "1", "2"}) {
    cluster.put_endpoint(node);
    EXPECT_TRUE(cluster.simulation.run_until([&] { return cluster.is_at(node); }, 500ms)) << node;
    cluster.simulation.run_for(1s);
  }
  cluster.put_endpoint("2", false);
  EXPECT_TRUE(cluster.simulation.run_until([&] { return cluster.holders().empty(); }, 500ms));
}

TEST(AddressHolder, a_holder_that_comes_back_without_its_endpoint_makes_way) {
  Cluster cluster(1, "Local");
  cluster.put_endpoint("0");
  cluster.simulation.run_for(5s);
  cluster.restart(0, "Local");
  cluster.put_endpoint("1");
  EXPECT_TRUE(cluster.simulation.run_until([&] { return cluster.is_at("1"); }, 1s));
}

TEST(AddressHolder, an_excluded_node_hands_over) {
  Cluster cluster;
  Cluster::Node& former = cluster.holder();
  json::Value node = *former.nodes.get(former.name);
  kube::set_label(node, "node.kubernetes.io/exclude-from-external-load-balancers", "");
  former.nodes.put(std::move(node));
  cluster.simulation.run_for(500ms);
  EXPECT_NE(cluster.holder().name, former.name);
}

/// The cluster's end checks that there were never two.
TEST(AddressHolder, never_two_holders_whatever_happens) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Cluster cluster(seed);
    sim::Random& random = cluster.simulation.random();
    cluster.api.lose_answer = [&](const http::RequestHead&) { return random.chance(0.05); };
    for (int step = 0; step < 60; ++step) {
      Cluster::Node& node = *cluster.nodes[static_cast<std::size_t>(random.below(3))];
      switch (random.below(7)) {
        case 0: node.board.queue().set_paused(true); break;
        case 1: node.board.queue().set_paused(false); break;
        case 2: cluster.links.cut(node.ip, std::format("192.168.1.{}", random.below(3))); break;
        case 3: cluster.set_api_away(random.chance(0.3)); break;
        case 4: Cluster::offer(node, random.chance(0.3) ? "Local" : "Cluster"); break;
        case 5: node.board.clock().set_rate(random.chance(0.5) ? 0.99 : 1.01); break;
        default: cluster.api.remove("leases", lease_key); cluster.make_lease();
      }
      cluster.simulation.run_for(random.between(0s, 4s));
    }
    cluster.api.lose_answer = {};
    cluster.set_api_away(false);
    cluster.links.heal();
    for (auto& node : cluster.nodes) {
      node->board.queue().set_paused(false);
      Cluster::offer(*node, "Cluster");
    }
    cluster.simulation.run_for(30s);
    ASSERT_EQ(cluster.holders().size(), 1U);
    EXPECT_TRUE(cluster.is_at(cluster.holders()[0]));
  }
}

}  // namespace
}  // namespace tripod::network
