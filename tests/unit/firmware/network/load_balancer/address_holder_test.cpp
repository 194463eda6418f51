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
          client(cluster.api, board.clock(), {.user_agent = name}),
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
    segment.reaches = std::bind_front(&Cluster::are_connected, this);
    for (int i = 0; i < 3; ++i) nodes.push_back(std::make_unique<Node>(*this, i));
    for (auto& node : nodes) offer(*node, policy);
    make_lease();
    sample_overlap();
    simulation.run_for(10s);
  }
  ~Cluster() {
    for (auto& node : nodes) {
      node->board.queue().set_paused(false);
      node->scope.cancel();
    }
    simulation.run_for(1s);
    EXPECT_TRUE(holders().empty());
    EXPECT_LE(longest_overlap, overlap_max);
  }

  bool are_connected(const std::string& one, const std::string& other) const {
    return sides.at(std::stoul(one)) == sides.at(std::stoul(other));
  }
  /// A client on their side of the link could reach both.
  void sample_overlap() {
    const std::vector<std::string> all = holders();
    for (std::size_t one = 0; one < nodes.size(); ++one) {
      const std::string name = std::to_string(one);
      const std::string next = std::to_string((one + 1) % nodes.size());
      const bool overlaps = std::ranges::contains(all, name) && std::ranges::contains(all, next) &&
                            are_connected(name, next);
      if (!overlaps) apart_at.at(one) = simulation.now();
      longest_overlap = std::max(longest_overlap, simulation.now() - apart_at.at(one));
    }
    simulation.at(simulation.now() + 50ms, [this] { sample_overlap(); });
  }
  /// The API is on side 0.
  void partition(std::array<int, 3> new_sides, bool has_quorum) {
    sides = new_sides;
    links.heal();
    for (auto& from : nodes) {
      for (auto& to : nodes)
        if (!are_connected(from->name, to->name)) links.cut(from->ip, to->ip);
    }
    api.intercept = [this, has_quorum](const http::RequestHead& head) {
      const std::string node(head.headers.get("user-agent"));
      return has_quorum && sides.at(std::stoul(node)) == 0 ? 0 : 503;
    };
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
  std::array<int, 3> sides = {};
  std::array<MonotonicTime, 3> apart_at = {};
  Duration longest_overlap = {};
  Duration overlap_max = {};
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

TEST(AddressHolder, without_a_quorum_the_holder_keeps_it_without_a_pause) {
  Cluster cluster;
  const std::string holder = cluster.holder().name;
  cluster.put_endpoint(holder == "0" ? "1" : "0");
  for (const bool is_away : {true, false}) {
    cluster.set_api_away(is_away);
    EXPECT_FALSE(cluster.simulation.run_until([&] { return !cluster.is_at(holder); }, 5min));
  }
}

TEST(AddressHolder, without_a_quorum_only_a_node_with_pods_takes_a_vacant_address) {
  for (const bool runs_pods : {false, true}) {
    Cluster cluster;
    cluster.overlap_max = 1s;
    Cluster::Node& dead = cluster.holder();
    const std::string survivor = dead.name == "0" ? "1" : "0";
    cluster.put_endpoint(runs_pods ? survivor : dead.name);
    cluster.simulation.run_for(1s);
    dead.board.queue().set_paused(true);
    cluster.set_api_away(true);
    cluster.simulation.run_for(10s);
    EXPECT_EQ(cluster.holders().size(), runs_pods ? 1U : 0U);
    EXPECT_EQ(cluster.is_at(survivor), runs_pods);
    dead.board.queue().set_paused(false);
    cluster.set_api_away(false);
    cluster.simulation.run_for(20s);
    const json::Value& lease = *cluster.api.find("leases", lease_key);
    EXPECT_EQ(cluster.holders(),
              std::vector{std::string(json::get_string(lease, "spec", "holderIdentity"))});
  }
}

TEST(AddressHolder, a_holder_that_has_lost_the_api_yields_to_the_elected_one) {
  Cluster cluster;
  cluster.overlap_max = 1s;
  const std::string former = cluster.holder().name;
  cluster.put_endpoint(former);
  cluster.api.intercept = [&](const http::RequestHead& head) {
    return head.headers.get("user-agent") == former ? 503 : 0;
  };
  EXPECT_FALSE(cluster.simulation.run_until([&] { return cluster.holders().empty(); }, 1min));
  EXPECT_EQ(cluster.holders().size(), 1U);
  EXPECT_NE(cluster.holder().name, former);
  cluster.set_api_away(false);
}

/// One probe in twenty is lost, too.
TEST(AddressHolder, in_a_thousand_partitions_two_holders_never_last_and_each_side_is_served) {
  Duration longest{};
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(seed);
    Cluster cluster(seed);
    cluster.overlap_max = 4s;
    sim::Random& random = cluster.simulation.random();
    cluster.segment.reaches = [&](const std::string& one, const std::string& other) {
      return cluster.are_connected(one, other) && !random.chance(0.05);
    };
    const std::string with_pods = std::to_string(random.below(3));
    cluster.put_endpoint(with_pods);
    for (int step = 0; step < 20; ++step) {
      const auto side = [&] { return static_cast<int>(random.below(2)); };
      cluster.partition({side(), side(), side()}, random.chance(0.6));
      Cluster::Node& frozen = *cluster.nodes[static_cast<std::size_t>(random.below(3))];
      frozen.board.queue().set_paused(random.chance(0.3));
      cluster.simulation.run_for(random.between(0s, 8s));
      frozen.board.queue().set_paused(false);
      if (random.chance(0.5)) continue;
      cluster.simulation.run_for(20s);
      EXPECT_TRUE(std::ranges::any_of(cluster.holders(), [&](const std::string& holder) {
        return cluster.are_connected(holder, with_pods);
      })) << step;
    }
    longest = std::max(longest, cluster.longest_overlap);
  }
  std::printf("two holders lasted %.2f s at most\n",
              std::chrono::duration<double>(longest).count());
}

/// The cluster's end checks how long there were two.
TEST(AddressHolder, two_holders_never_last_whatever_happens) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Cluster cluster(seed);
    cluster.overlap_max = 4s;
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
