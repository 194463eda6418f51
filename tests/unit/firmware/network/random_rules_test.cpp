// Random policies and Services, one set after the other through the same tables, and random packets
// through them: on the twin of the packet filter, and as root on the kernel's own. What becomes of
// each packet is held against a model that knows nothing of rules. TRIPOD_SEEDS=10000 asks so many
// sets.

#include <gtest/gtest.h>

#include <ranges>

#include "firmware/network/tables.h"
#include "platform/base/text.h"
#include "tests/unit/firmware/network/real_kernel.h"
#include "tests/unit/firmware/support/virtual_loop.h"

namespace tripod::network {
namespace {

constexpr int packets_per_set = 40;
constexpr std::array namespaces{"red", "green", "blue"};
constexpr std::array label_keys{"app", "tier"};
constexpr std::array label_values{"a", "b", "c"};
constexpr std::array port_names{"http", "db"};
constexpr std::array protocol_names{"TCP", "UDP", "SCTP"};
constexpr std::array blocks{"0.0.0.0/0",     "10.244.0.0/16",  "10.244.1.0/24", "10.244.2.0/30",
                            "10.244.1.2/32", "192.168.0.0/17", "::/0",          "fd00::/16",
                            "fd00:1::/64",   "fd00:2::4/127",  "2001:db8::/33"};
constexpr std::array strangers{std::pair("192.168.1.5", "2001:db8::5"),
                               std::pair("192.168.200.5", "2001:db8:8000::5"),
                               std::pair("10.244.2.200", "fd00:2::c8")};

int set_count() {
  const char* setting = std::getenv("TRIPOD_SEEDS");
  return setting == nullptr ? 150 : to_number<int>(setting).value();
}

/// Objects as the API server keeps them: with their defaults.
class Dice {
 public:
  explicit Dice(int seed) : random(static_cast<std::uint64_t>(seed)) {}

  template <typename Options>
  const auto& one_of(const Options& options) {
    return options[static_cast<std::size_t>(random.below(options.size()))];
  }
  template <typename Make>
  json::Array some(std::uint64_t least, std::uint64_t most, const Make& make) {
    json::Array all;
    for (std::uint64_t left = random.between(least, most); left > 0; --left) all.push_back(make());
    return all;
  }
  std::uint16_t port() { return static_cast<std::uint16_t>(random.between(80, 84)); }
  std::int64_t port_number() { return port(); }

  json::Object labels(double chance = 0.7) {
    json::Object all;
    for (const char* key : label_keys)
      if (random.chance(chance)) all[key] = one_of(label_values);
    return all;
  }

  json::Value selector() {
    const auto expression = [this] {
      const std::string_view how = one_of(std::array{"In", "NotIn", "Exists", "DoesNotExist"});
      json::Object one{{"key", one_of(label_keys)}, {"operator", how}};
      if (how.ends_with("In"))
        one["values"] = some(1, 2, [this] { return json::Value(one_of(label_values)); });
      return one;
    };
    return json::Object{{"matchLabels", labels(0.15)},
                        {"matchExpressions", some(0, 1, expression)}};
  }

  json::Value peer() {
    json::Object one;
    const std::uint64_t kind = random.below(4);
    if (kind == 0 || kind == 2) one["podSelector"] = selector();
    if (kind == 1 || kind == 2) one["namespaceSelector"] = selector();
    if (kind != 3) return one;
    const char* block = one_of(blocks);
    json::Array except;
    for (const char* other : blocks) {
      const kube::Cidr whole = *kube::parse_cidr(block), part = *kube::parse_cidr(other);
      if (whole.contains(part) && part.bits > whole.bits && random.chance(0.3))
        except.emplace_back(other);
    }
    one["ipBlock"] = json::Object{{"cidr", block}, {"except", std::move(except)}};
    return one;
  }

  json::Value policy_port() {
    json::Object one{{"protocol", one_of(protocol_names)}};
    const std::uint64_t kind = random.below(4);
    if (kind == 0) one["port"] = one_of(port_names);
    if (kind >= 2) one["port"] = port_number();
    if (kind == 3) one["endPort"] = std::max(one["port"].as_int64(), port_number());
    return one;
  }

  json::Value policy(std::size_t number) {
    json::Object spec{{"podSelector", selector()}};
    const std::uint64_t types = random.between(1, 3);
    json::Array& named = spec["policyTypes"].emplace_array();
    if (types != 1) named.emplace_back("Ingress");
    if (types != 2) named.emplace_back("Egress");
    for (const auto& direction : {std::pair("ingress", "from"), std::pair("egress", "to")}) {
      spec[direction.first] = some(0, 3, [&] {
        return json::Object{{direction.second, some(0, 2, [this] { return peer(); })},
                            {"ports", some(0, 2, [this] { return policy_port(); })}};
      });
    }
    return json::Object{{"metadata", json::Object{{"name", std::format("p{}", number)},
                                                  {"namespace", one_of(namespaces)}}},
                        {"spec", std::move(spec)}};
  }

  /// Of node 1, which is the one that judges, or of node 2.
  json::Value pod(int node, int number) {
    json::Array ports;
    for (const char* name : port_names) {
      if (random.chance(0.6))
        ports.push_back(json::Object{{"name", name},
                                     {"containerPort", port_number()},
                                     {"protocol", one_of(protocol_names)}});
    }
    json::Value object = json::Object{
        {"metadata", json::Object{{"namespace", one_of(namespaces)}, {"labels", labels()}}}};
    json::ensure_array(object, {"spec", "containers"})
        .push_back(json::Object{{"ports", std::move(ports)}});
    for (const std::string& ip :
         {std::format("10.244.{}.{}", node, number), std::format("fd00:{}::{}", node, number)})
      json::ensure_array(object, {"status", "podIPs"}).push_back(json::Object{{"ip", ip}});
    return object;
  }

  sim::Random random;
};

/// One end of a connection.
struct End {
  kube::Cidr ip;
  const json::Value* pod = nullptr;
  bool local = false;
};

/// "Network Policies" of Kubernetes' documentation, sentence by sentence.
struct Model {
  std::vector<json::Value> policies;
  std::map<std::string, json::Value, std::less<>> namespace_labels;

  static bool matches(const json::Value& selector, const json::Value& labels) {
    for (const auto& [key, value] : *json::get_object(selector, "matchLabels"))
      if (json::get_string(labels, key) != json::as_string(value)) return false;
    return std::ranges::all_of(
        items_of(selector, "matchExpressions"), [&labels](const json::Value& term) {
          const std::string_view value = json::get_string(labels, json::get_string(term, "key"));
          const std::string_view how = json::get_string(term, "operator");
          if (!how.ends_with("In")) return value.empty() == (how == "DoesNotExist");
          return std::ranges::contains(items_of(term, "values"), value, json::as_string) ==
                 (how == "In");
        });
  }

  bool is_peer(const json::Value& peer, std::string_view name_space, const End& other) const {
    if (const json::Value* block = json::find(peer, "ipBlock")) {
      const auto holds = [&other](const json::Value& range) {
        return kube::parse_cidr(json::as_string(range))->contains(other.ip);
      };
      return holds(*json::find(*block, "cidr")) &&
             std::ranges::none_of(items_of(*block, "except"), holds);
    }
    if (other.pod == nullptr) return false;
    const std::string_view its = kube::namespace_of(*other.pod);
    const json::Value* by_namespace = json::find(peer, "namespaceSelector");
    const json::Value* by_pod = json::find(peer, "podSelector");
    return (by_namespace != nullptr ? matches(*by_namespace, namespace_labels.find(its)->second)
                                    : its == name_space) &&
           (by_pod == nullptr || matches(*by_pod, *kube::labels_of(*other.pod)));
  }

  static bool is_port(const json::Value& port, const End& to, std::string_view protocol,
                      std::int64_t number) {
    if (json::get_string(port, "protocol") != protocol) return false;
    if (json::find(port, "port") == nullptr) return true;
    if (const auto first = json::get_int(port, "port"))
      return *first <= number && number <= json::get_int(port, "endPort").value_or(*first);
    return to.pod != nullptr &&
           std::ranges::any_of(items_of(items_of(*to.pod, "spec", "containers").front(), "ports"),
                               [&](const json::Value& own) {
                                 return json::get_string(own, "name") ==
                                            json::get_string(port, "port") &&
                                        json::get_string(own, "protocol") == protocol &&
                                        json::get_int(own, "containerPort") == number;
                               });
  }

  bool allows(bool ingress, const End& from, const End& to, std::string_view protocol,
              std::int64_t number) const {
    const End& own = ingress ? to : from;
    if (!own.local) return true;
    bool isolated = false;
    for (const json::Value& policy : policies) {
      if (kube::namespace_of(policy) != kube::namespace_of(*own.pod) ||
          !matches(*json::find(policy, "spec", "podSelector"), *kube::labels_of(*own.pod)) ||
          !std::ranges::contains(items_of(policy, "spec", "policyTypes"),
                                 ingress ? "Ingress" : "Egress", json::as_string))
        continue;
      isolated = true;
      for (const json::Value& rule : items_of(policy, "spec", ingress ? "ingress" : "egress")) {
        const auto peers = items_of(rule, ingress ? "from" : "to");
        const auto ports = items_of(rule, "ports");
        const auto peer_fits = [&](const json::Value& peer) {
          return is_peer(peer, kube::namespace_of(policy), ingress ? from : to);
        };
        const auto port_fits = [&](const json::Value& port) {
          return is_port(port, to, protocol, number);
        };
        if ((peers.empty() || std::ranges::any_of(peers, peer_fits)) &&
            (ports.empty() || std::ranges::any_of(ports, port_fits)))
          return true;
      }
    }
    return !isolated;
  }
};

/// A random cluster, as the model and as the product see it.
struct Cluster {
  explicit Cluster(Dice& dice) {
    for (const char* name : namespaces) {
      const json::Value& labels = model.namespace_labels[name] = dice.labels();
      input.namespaces[name] = kube::Labels(labels.if_object());
    }
    for (std::uint64_t left = dice.random.below(9); left > 0; --left) {
      model.policies.push_back(dice.policy(model.policies.size()));
      input.policies.push_back(std::make_shared<const json::Value>(model.policies.back()));
    }
    for (const int node : {1, 2}) {
      for (int number = 2; number < 7; ++number) {
        const json::Value& pod = pods.emplace_back(dice.pod(node, number));
        const PolicyPodPtr& known =
            (node == 1 ? input.local_pods : input.other_pods).emplace_back(policy_pod(pod));
        for (const std::size_t family : {0U, 1U})
          ends[family].push_back({known->ips[family], &pod, node == 1});
      }
    }
    for (const auto& [v4, v6] : strangers) {
      ends[0].push_back({*kube::parse_ip(v4)});
      ends[1].push_back({*kube::parse_ip(v6)});
    }
  }

  std::string text() const {
    std::string all;
    for (const json::Value& policy : model.policies) all += json::serialize(policy) + "\n";
    for (const json::Value& pod : pods) all += json::serialize(pod) + "\n";
    return all;
  }

  Model model;
  PolicyInput input;
  std::deque<json::Value> pods;
  std::array<std::vector<End>, 2> ends;  // IPv4, IPv6
};

/// The parameter: on the kernel's own filter.
struct RandomRules : testing::TestWithParam<bool> {
  void SetUp() override {
    if (GetParam()) {
      auto opened = test::RealKernel::open();
      if (!opened) GTEST_SKIP() << opened.error().message;
      real = std::move(*opened);
    }
    tables.emplace(real ? static_cast<os::PacketFilter&>(real->filter) : twin);
    apply({.families = {filter::Family::ipv4, filter::Family::ipv6}, .node = NodeRulesInput()});
  }
  void apply(const Tables::Update& update) {
    const Result<> applied = tables->apply(update);
    ASSERT_TRUE(applied) << applied.error().message;
  }
  sim::Fate send(const sim::Packet& packet) {
    twin.flows.clear();
    return real ? real->send(packet) : twin.send(packet);
  }

  test::VirtualLoop loop;
  sim::SimPacketFilter twin{loop};
  std::unique_ptr<test::RealKernel> real;
  std::optional<Tables> tables;
};

TEST_P(RandomRules, policies_allow_what_the_model_allows) {
  int allowed = 0, denied = 0;
  for (int seed = 1; seed <= set_count(); ++seed) {
    Dice dice(seed);
    const Cluster cluster(dice);
    ASSERT_NO_FATAL_FAILURE(apply({.policies = cluster.input})) << "seed " << seed;
    for (int i = 0; i < packets_per_set; ++i) {
      const std::vector<End>& ends = dice.one_of(cluster.ends);
      const End& from = dice.one_of(ends);
      const End& to = dice.one_of(ends);
      const char* protocol = dice.one_of(protocol_names);
      const std::uint16_t port = dice.port();
      const bool expected =
          &from == &to || (cluster.model.allows(false, from, to, protocol, port) &&
                           cluster.model.allows(true, from, to, protocol, port));
      const sim::Fate fate =
          send({bytes_of(from.ip), bytes_of(to.ip),
                protocol_of(json::Object{{"protocol", protocol}}), port, "eth0"});
      ASSERT_EQ(fate.end == sim::Fate::End::delivered, expected)
          << std::format("seed {}: {} to {} {} {}", seed, kube::address_text(from.ip),
                         kube::address_text(to.ip), protocol, port)
          << "\n"
          << cluster.text();
      ++(expected ? allowed : denied);
    }
  }
  std::cout << std::format("{} sets: {} packets allowed, {} denied\n", set_count(), allowed,
                           denied);
  EXPECT_GT(denied, allowed / 20) << "the questions are too easy";
}

/// One of a few, so that owners meet.
Frontend random_frontend(Dice& dice) {
  const bool v4 = dice.random.chance(0.5);
  const auto address = [&](std::string_view start) {
    return bytes_of(*kube::parse_ip(std::format("{}{}", start, dice.random.between(1, 4))));
  };
  Frontend one{
      .key = {v4 ? filter::Family::ipv4 : filter::Family::ipv6, Clients::outside,
              address(v4 ? "10.96.0." : "fd96::"), dice.random.chance(0.5) ? tcp : udp, 80},
      .origin = static_cast<Origin>(dice.random.below(3))};
  std::set<Endpoint> endpoints;
  for (std::uint64_t left = dice.random.below(4); left > 0; --left)
    endpoints.insert({address(v4 ? "10.244.1." : "fd00:1::"), dice.port()});
  one.backends.endpoints.assign(endpoints.begin(), endpoints.end());
  one.backends.elsewhere = endpoints.empty() && dice.random.chance(0.5);
  if (dice.random.chance(0.3))
    one.backends.affinity = std::chrono::seconds(dice.random.between(100, 101));
  return one;
}

/// Of all that want the key: the first by its origin, and then by name.
const Frontend* first_for(const FrontendKey& key,
                          const std::map<std::string, std::vector<Frontend>>& owners) {
  for (const Origin origin : {Origin::api_server, Origin::load_balancer, Origin::user}) {
    for (const auto& [owner, frontends] : owners) {
      for (const Frontend& one : frontends)
        if (one.key == key && one.origin == origin) return &one;
    }
  }
  return nullptr;
}

TEST_P(RandomRules, frontends_lead_to_their_endpoints_after_any_changes) {
  std::map<std::string, std::vector<Frontend>> owners;
  for (int seed = 1; seed <= set_count(); ++seed) {
    Dice dice(seed);
    Tables::Update update;
    for (std::uint64_t changes = dice.random.between(1, 3); changes > 0; --changes) {
      const std::string owner = std::format("s{}", dice.random.below(8));
      owners[owner].clear();
      for (std::uint64_t left = dice.random.below(4); left > 0; --left)
        owners[owner].push_back(random_frontend(dice));
      std::vector<Frontend>& both = update.frontends[owner] = owners[owner];
      for (Frontend one : owners[owner]) {
        one.key.clients = Clients::all;
        both.push_back(std::move(one));
      }
    }
    ASSERT_NO_FATAL_FAILURE(apply(update)) << "seed " << seed;
    for (int i = 0; i < packets_per_set; ++i) {
      const FrontendKey key = random_frontend(dice).key;
      const Bytes client = bytes_of(
          *kube::parse_ip(key.address.size() == 4 ? strangers[0].first : strangers[0].second));
      const sim::Fate fate = send({client, key.address, key.protocol, key.port, "eth0"});
      const Frontend* first = first_for(key, owners);
      const std::vector<Endpoint> expected = first != nullptr
                                                 ? first->backends.endpoints
                                                 : std::vector<Endpoint>{{key.address, key.port}};
      ASSERT_EQ(fate.end == sim::Fate::End::delivered, !expected.empty())
          << "seed " << seed << ", packet " << i;
      ASSERT_TRUE(expected.empty() ||
                  std::ranges::contains(expected, Endpoint{fate.destination, fate.port}))
          << "seed " << seed;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(On, RandomRules, testing::Bool(),
                         [](const auto& one) { return one.param ? "the_kernel" : "the_twin"; });

std::pair<std::string, std::vector<Frontend>> service(std::uint16_t port, std::size_t endpoints) {
  Frontend one{.key = {.address = Bytes(4, '\x0a'), .port = port}};
  while (one.backends.endpoints.size() < endpoints)
    one.backends.endpoints.push_back(
        {Bytes(4, static_cast<char>(one.backends.endpoints.size())), 80});
  return {std::to_string(port), {one}};
}

TEST(ServiceRules, a_change_writes_the_same_beside_few_and_many_services) {
  const auto written = [](std::uint16_t services) {
    const test::VirtualLoop loop;
    sim::SimPacketFilter kernel(loop);
    Tables tables(kernel);
    Tables::Update all{.families = {filter::Family::ipv4}};
    for (std::uint16_t port = 1; port <= services; ++port)
      all.frontends.insert(service(port, 2U + port % 2U));
    EXPECT_TRUE(tables.apply(all));
    kernel.written = 0;
    EXPECT_TRUE(tables.apply({.frontends = {service(2, 3)}}));
    return kernel.written;
  };
  EXPECT_EQ(written(10), 7U) << "the key and two endpoints go, the key and three come";
  EXPECT_EQ(written(2000), 7U);
}

// The kernel reads all elements of a map for each rule that names it.
TEST(ServiceRules, a_new_number_of_endpoints_names_no_map_of_other_services) {
  ServiceRules rules(filter::Family::ipv4);
  const auto set = [&rules](const auto& one) { rules.set(one.first, one.second); };
  set(service(1, 2));
  set(service(2, 2));
  std::ignore = rules.take(true);
  set(service(2, 3));
  const filter::Change change = rules.take(false).change;
  std::vector<std::string> named;
  for (const filter::Chains* chains : {&change.new_chains, &change.rewritten_chains}) {
    for (const auto& [name, chain] : *chains) {
      for (const filter::Statement& statement : chain.rules | std::views::join)
        if (const auto* to = std::get_if<filter::TranslateByMap>(&statement))
          named.push_back(to->map);
    }
  }
  ASSERT_EQ(named.size(), 1U);
  EXPECT_TRUE(change.new_sets.contains(named.front()));
}

TEST(Frontends, of_an_sctp_port_lead_to_sctp_endpoints) {
  const json::Value service = *json::parse(R"({"metadata":{"name":"web","namespace":"default"},
    "spec":{"clusterIPs":["10.96.0.5"],"ports":[{"port":80,"protocol":"SCTP"}]}})");
  const std::vector<kube::ObjectPtr> slices{std::make_shared<const json::Value>(*json::parse(
      R"({"ports":[{"port":1,"protocol":"TCP"},{"port":2,"protocol":"SCTP"}],
          "endpoints":[{"addresses":["10.244.2.5"]}]})"))};
  const ServiceFrontends made = frontends_of(service, slices, {.name = "a"});
  ASSERT_EQ(made.frontends.size(), 1U);
  EXPECT_EQ(made.frontends[0].key.protocol, sctp);
  ASSERT_EQ(made.frontends[0].backends.endpoints.size(), 1U);
  EXPECT_EQ(made.frontends[0].backends.endpoints[0].port, 2);
}

}  // namespace
}  // namespace tripod::network
