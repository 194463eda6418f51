#include "firmware/network/dns/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "platform/dns/framed_stream.h"
#include "platform/sim/board.h"
#include "platform/sim/datagrams.h"
#include "tests/unit/firmware/network/dns/stores.h"

namespace tripod::network {
namespace {

using namespace std::chrono_literals;
using dns::Message;
using dns::Rcode;

constexpr const char* gateway = "10.244.0.1";
constexpr const char* pod = "10.244.0.2";
constexpr const char* router = "192.168.1.1";
constexpr const char* web = "web.shop.svc.cluster.local";

Message query_for(std::string name, std::uint16_t id = 7) {
  Message query;
  query.id = id;
  query.recursion_desired = true;
  query.questions = {{.name = std::move(name)}};
  return query;
}

Message answer_to(Message query, unsigned addresses = 1) {
  query.response = true;
  for (unsigned i = 1; i <= addresses; ++i) {
    query.answers.push_back(
        {.name = query.questions[0].name, .ttl_s = 60, .data = "\1\2\3" + Bytes(1, char(i))});
  }
  return query;
}

/// A node, and a router that is its name server.
struct DnsServerTest : testing::Test, DnsStores {
  DnsServerTest() {
    server.set_clients({*kube::parse_cidr("10.244.0.0/24"), *kube::parse_ip("172.16.0.1")});
    service("web", R"("clusterIPs":["10.96.0.5"])");
    external("away", "example.org");
    name_servers("nameserver 192.168.1.1\n");
    upstream = *datagrams.listen({router, 53}, [this](const os::Address& from, BytesView bytes) {
      asked.push_back(*dns::decode(bytes));
      ports.insert(from.port);
      for (const Message& each : respond(asked.back())) upstream->send(from, dns::encode(each));
    });
    server.listen_at({gateway});
    scope.spawn(server.run());
  }
  ~DnsServerTest() override {
    scope.cancel();
    simulation.run_for(1s);
  }

  void name_servers(std::string_view text) {
    CHECK(node.world().storage.make_directories("/etc", 0755).has_value());
    CHECK(node.world().storage.replace_file("/etc/resolv.conf", text, 0644).has_value());
  }
  /// The answers that come within 5 s.
  std::vector<Message> send(const std::vector<Bytes>& queries, const std::string& client = pod) {
    std::vector<Message> answers;
    const auto socket = *datagrams.listen({client, 0}, [&](const os::Address&, BytesView bytes) {
      answers.push_back(*dns::decode(bytes));
    });
    for (const Bytes& query : queries) socket->send({gateway, port}, query);
    simulation.run_until([&] { return answers.size() == queries.size(); }, 5s);
    return answers;
  }
  Message ask(const Message& query) {
    const std::vector<Message> answers = send({dns::encode(query)});
    EXPECT_EQ(answers.size(), 1U);
    return answers.empty() ? Message() : answers[0];
  }
  std::string addresses(std::string name) { return text_of(ask(query_for(name)).answers); }

  /// Sends all queries at once, and reads answers until the connection ends.
  static Task<void> ask_by_tcp(os::Network* network, std::vector<Message> queries,
                               std::vector<Message>* answers) {
    auto stream = co_await async::connect(*network, {gateway, 53});
    dns::FramedStream framed(std::move(*stream));
    for (const Message& query : queries) framed.send(dns::encode(query));
    while (auto bytes = co_await framed.receive(dns::message_bytes_max)) {
      answers->push_back(*dns::decode(*bytes));
    }
  }
  static Task<void> answer_by_tcp(std::unique_ptr<os::Stream> stream) {
    dns::FramedStream framed(std::move(stream));
    while (auto bytes = co_await framed.receive(512)) {
      framed.send(dns::encode(answer_to(*dns::decode(*bytes), 100)));
    }
  }

  sim::Simulation simulation{1};
  sim::Links links{simulation};
  sim::SimFabric fabric{simulation, links};
  sim::DatagramFabric datagram_fabric{simulation, links};
  sim::SimBoard node{simulation, fabric, "node", gateway};
  sim::SimDatagrams datagrams{datagram_fabric, node.queue(), gateway};
  sim::SimHost pod_host{fabric, node.queue(), pod};
  sim::SimHost router_host{fabric, node.queue(), router};
  metrics::Registry metrics;
  bool synced = true;
  std::uint16_t port = 53;  // that send() asks
  kube::LocalHostTable local_hosts{
      .hosts = {{.host = "notes.home.arpa", .addresses = {"1.2.3.4"}}}};
  const std::vector<std::string> zones{"corp=192.168.1.9", "corp=192.168.1.1:5353",
                                       "self=10.244.0.1"};
  const std::vector<std::string> hosts{"nas.lan=10.0.0.5",
                                       "nas.lan=fd00::5",
                                       "*.lan=10.0.0.6",
                                       "out.lan=example.org",
                                       "shop.lan=web.shop.svc.cluster.local",
                                       "loop.lan=loop.shop.svc.cluster.local"};
  DnsServer server{{.queries_per_second = 1000,
                    .forward_zones = *kube::ForwardZones::parse(zones, "cluster.local"),
                    .hosts = *kube::FixedHosts::parse(hosts, "cluster.local"),
                    .lan_address = gateway},
                   {services, slices, namespaces, [this] { return synced; }},
                   node.world(),
                   datagrams,
                   metrics};
  std::function<std::vector<Message>(const Message&)> respond = [](const Message& query) {
    return std::vector{answer_to(query)};
  };
  std::vector<Message> asked;
  std::set<std::uint16_t> ports;
  std::unique_ptr<os::DatagramSocket> upstream;
  Scope scope{node.queue()};
};

TEST_F(DnsServerTest, a_device_answers_for_a_local_name_that_no_server_knows) {
  sim::SimHost group_host{fabric, node.queue(), "224.0.0.251"};
  std::unique_ptr<os::DatagramSocket> device;
  device = *datagrams.listen({"224.0.0.251", 5353}, [&](const os::Address& from, BytesView bytes) {
    const Message query = *dns::decode(bytes);
    Message answer = answer_to(query);
    answer.answers[0].klass |= 0x8000U;
    answer.answers[0].data = "\4\4\4\4";
    if (query.questions[0].type == dns::Type::a && query.questions[0].name != "absent.local")
      device->send(from, dns::encode(answer));
  });
  EXPECT_THAT(addresses("known.local"), testing::HasSubstr("1.2.3.1"));
  respond = [](Message query) {
    query.response = true;
    query.rcode = Rcode::name_error;
    return std::vector{query};
  };
  Message query = query_for("Lamp.local");
  const Message found = ask(query);
  EXPECT_THAT(text_of(found.answers), testing::HasSubstr("4.4.4.4"));
  EXPECT_EQ(found.answers.at(0).klass, dns::class_internet);
  query.questions[0].type = dns::Type::aaaa;
  EXPECT_EQ(ask(query).rcode, Rcode::no_error);
  for (const char* name : {"absent.local", "a.lamp.local", "lamp.example"})
    EXPECT_EQ(ask(query_for(name)).rcode, Rcode::name_error) << name;
  respond = [](const Message&) { return std::vector<Message>(); };
  EXPECT_THAT(addresses("plug.local"), testing::HasSubstr("4.4.4.4"));
}

TEST_F(DnsServerTest, names_of_the_cluster_never_leave_it) {
  const Message answer = ask(query_for("WEB.shop.svc.cluster.local"));
  EXPECT_TRUE(answer.authoritative && answer.recursion_available && answer.id == 7);
  EXPECT_EQ(answer.answers.at(0).name, "WEB.shop.svc.cluster.local");
  EXPECT_EQ(ask(query_for("x.cluster.local")).rcode, Rcode::name_error);
  synced = false;
  EXPECT_EQ(ask(query_for("x.cluster.local")).rcode, Rcode::server_failure);
  EXPECT_TRUE(asked.empty());
  EXPECT_EQ(addresses("example.org"), "1.2.3.1");
}

TEST_F(DnsServerTest, odd_queries_are_told_so) {
  const auto rcode = [&](const std::function<void(Message&)>& change) {
    Message query = query_for(web);
    change(query);
    return ask(query).rcode;
  };
  EXPECT_EQ(rcode([](Message& m) { m.opcode = 5; }), Rcode::not_implemented);
  EXPECT_EQ(rcode([](Message& m) { m.questions.clear(); }), Rcode::format_error);
  EXPECT_EQ(rcode([](Message& m) { m.edns.emplace().version = 1; }), Rcode::bad_version);
  EXPECT_EQ(rcode([](Message& m) { m.questions[0].type = dns::Type::axfr; }), Rcode::refused);
  EXPECT_EQ(send({dns::encode(query_for(web)).substr(0, 20)}).at(0).rcode, Rcode::format_error);
  EXPECT_TRUE(send({"short", dns::encode(answer_to(query_for(web)))}).empty());
}

TEST_F(DnsServerTest, only_this_node_and_its_pods_are_answered) {
  const std::vector query{dns::encode(query_for("example.org"))};
  EXPECT_EQ(send(query, "172.16.0.1").size(), 1U);
  EXPECT_EQ(send(query, "172.16.0.2").size(), 0U);
  EXPECT_EQ(send(query, "192.168.1.50").size(), 0U);
  std::vector<Message> answers;
  scope.spawn(ask_by_tcp(&router_host, {query_for(web)}, &answers));
  simulation.run_for(1s);
  EXPECT_TRUE(answers.empty());
}

TEST_F(DnsServerTest, pods_get_local_hosts_and_the_router_s_other_names) {
  server.set_local_hosts(local_hosts);
  external("alias", "notes.home.arpa");
  EXPECT_EQ(addresses("notes.home.arpa"), "1.2.3.4");
  EXPECT_EQ(ask(query_for("alias.shop.svc.cluster.local")).answers.at(1).data, "\1\2\3\4");
  EXPECT_TRUE(asked.empty());
  EXPECT_EQ(addresses("printer.home.arpa"), "1.2.3.1");
}

TEST_F(DnsServerTest, the_lan_gets_no_recursion_and_has_its_own_limits) {
  port = 10053;
  server.set_local_hosts(local_hosts);
  server.listen_for_lan({gateway}, port);
  simulation.run_for(1s);
  const Bytes query = dns::encode(query_for("notes.home.arpa"));
  const Message answer = send({query}, router).at(0);
  EXPECT_TRUE(answer.authoritative && !answer.recursion_available);
  EXPECT_EQ(text_of(answer.answers), "1.2.3.4");
  EXPECT_EQ(ask(query_for("printer.home.arpa")).rcode, Rcode::name_error);
  for (const char* name : {web, "example.org"})
    EXPECT_EQ(ask(query_for(name)).rcode, Rcode::refused);
  EXPECT_TRUE(asked.empty());
  EXPECT_LT(send(std::vector(900, query), router).size(), 600U);
}

TEST_F(DnsServerTest, answers_are_cached_for_as_long_as_they_say) {
  EXPECT_EQ(addresses("example.org"), "1.2.3.1");
  simulation.run_for(20s);
  EXPECT_EQ(ask(query_for("EXAMPLE.org")).answers.at(0).ttl_s, 39U);
  EXPECT_EQ(addresses("away.shop.svc.cluster.local"), "1.2.3.1 | example.org");
  EXPECT_EQ(asked.size(), 1U);
  simulation.run_for(40s);
  EXPECT_EQ(addresses("example.org"), "1.2.3.1");
  ASSERT_EQ(asked.size(), 2U);
  EXPECT_NE(asked[0].id, asked[1].id);
  EXPECT_EQ(ports.size(), 2U);
}

TEST_F(DnsServerTest, missing_names_are_cached_only_with_an_soa) {
  respond = [](const Message& query) {
    Message answer = answer_to(query, 0);
    answer.rcode = Rcode::name_error;
    if (query.questions[0].name == "a.org") {
      answer.authorities = {{"org", dns::Type::soa, 1, 900, dns::soa_data("a", "b", 1, 10)}};
    }
    return std::vector{answer};
  };
  for (const char* name : {"a.org", "a.org", "b.org", "b.org"}) {
    EXPECT_EQ(ask(query_for(name)).rcode, Rcode::name_error);
  }
  EXPECT_EQ(asked.size(), 3U);
  simulation.run_for(10s);
  ask(query_for("a.org"));
  EXPECT_EQ(asked.size(), 4U);
}

TEST_F(DnsServerTest, forged_answers_are_passed_over) {
  links.set_quality({.delay_min = 1ms, .delay_max = 1ms});
  respond = [](const Message& query) {
    return std::vector{answer_to(query_for("example.org", query.id ^ 1U), 2),
                       answer_to(query_for("other.org", query.id), 3), answer_to(query)};
  };
  EXPECT_EQ(addresses("example.org"), "1.2.3.1");
}

TEST_F(DnsServerTest, a_silent_server_is_passed_over_and_this_one_is_never_asked) {
  links.cut(gateway, "192.168.1.2");
  name_servers("nameserver 10.244.0.1\nnameserver 192.168.1.2\nnameserver 192.168.1.1\n");
  const MonotonicTime began = simulation.now();
  EXPECT_EQ(addresses("a.org"), "1.2.3.1");
  EXPECT_EQ(addresses("b.org"), "1.2.3.1");
  EXPECT_LT(simulation.now() - began, 2 * Forwarder::attempt_timeout);
  links.cut(gateway, router);
  EXPECT_EQ(ask(query_for("c.org")).rcode, Rcode::server_failure);
}

TEST_F(DnsServerTest, a_server_without_edns_is_asked_without) {
  for (const Rcode refusal : {Rcode::format_error, Rcode::not_implemented}) {
    respond = [refusal](const Message& query) {
      Message answer = answer_to(query, query.edns ? 0 : 1);
      if (query.edns) answer.rcode = refusal;
      return std::vector{answer};
    };
    Message with_edns = query_for(std::format("{}.org", std::to_underlying(refusal)));
    with_edns.edns.emplace();
    EXPECT_EQ(text_of(ask(with_edns).answers), "1.2.3.1");
  }
}

TEST_F(DnsServerTest, a_server_that_drops_edns_serves_all_but_validating_clients) {
  respond = [](const Message& query) {
    return std::vector(query.edns ? 0U : 1U, answer_to(query));
  };
  EXPECT_EQ(addresses("a.org"), "1.2.3.1");
  EXPECT_EQ(asked.size(), 1U);
  Message query = query_for("b.org");
  query.edns.emplace();
  EXPECT_EQ(text_of(ask(query).answers), "1.2.3.1");
  query.edns->dnssec_ok = true;
  EXPECT_EQ(ask(query).rcode, Rcode::server_failure);
}

TEST_F(DnsServerTest, a_late_answer_counts_whatever_the_other_servers_do) {
  upstream.reset();
  std::vector<std::unique_ptr<os::Operation>> timers;
  upstream = *datagrams.listen({router, 53}, [&](const os::Address& from, BytesView bytes) {
    const Bytes answer = dns::encode(answer_to(*dns::decode(bytes)));
    os::Clock& clock = node.world().clock;
    timers.push_back(
        clock.call_at(clock.now() + 4s, [this, from, answer] { upstream->send(from, answer); }));
  });
  EXPECT_EQ(addresses("a.org"), "1.2.3.1");
  links.cut(gateway, "192.168.1.3");
  name_servers("nameserver 192.168.1.1\nnameserver 192.168.1.2\nnameserver 192.168.1.3\n");
  simulation.run_for(10s);
  EXPECT_EQ(addresses("b.org"), "1.2.3.1");
}

TEST_F(DnsServerTest, a_server_without_tcp_is_asked_with_edns_for_a_long_answer) {
  respond = [](const Message& query) {
    return std::vector{*dns::decode(dns::encode(answer_to(query, 50), query.edns ? 1232 : 512))};
  };
  const Message answer = ask(query_for("example.org"));
  EXPECT_TRUE(answer.truncated);
  EXPECT_EQ(answer.answers.size(), 30U);
}

TEST_F(DnsServerTest, long_answers_go_by_tcp) {
  respond = [](const Message& query) {
    return std::vector{*dns::decode(dns::encode(answer_to(query, 100), 512))};
  };
  const auto listener = *router_host.listen({router, 53}, [&](std::unique_ptr<os::Stream> stream) {
    scope.spawn(answer_by_tcp(std::move(stream)));
  });
  Message query = query_for("example.org");
  EXPECT_TRUE(ask(query).truncated);
  EXPECT_EQ(ask(query).answers.size(), 30U);
  query.edns = dns::Edns{.udp_bytes = 4096};
  EXPECT_EQ(ask(query).answers.size(), 74U);
  std::vector<Message> answers;
  scope.spawn(ask_by_tcp(&pod_host, {query, query_for(web)}, &answers));
  simulation.run_for(15s);
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers[0].answers.size(), 100U);
  EXPECT_EQ(text_of(answers[1].answers), "10.96.0.5");
  EXPECT_EQ(scope.running(), 1U) << "the idle connection was closed";
}

TEST_F(DnsServerTest, a_client_has_so_many_connections_and_questions_under_way) {
  std::vector<Message> answers;
  for (int i = 0; i < 20; ++i) scope.spawn(ask_by_tcp(&pod_host, {query_for(web)}, &answers));
  simulation.run_for(15s);
  EXPECT_EQ(answers.size(), 16U);
  respond = [](const Message&) { return std::vector<Message>(); };
  EXPECT_EQ(send(std::vector(10, dns::encode(query_for("same.org")))).size(), 10U);
  EXPECT_EQ(std::exchange(asked, {}).size(), Forwarder::attempts_max);
  std::vector<Bytes> queries;
  for (int i = 0; i < 100; ++i) queries.push_back(dns::encode(query_for(std::format("{}.org", i))));
  EXPECT_EQ(send(queries).size(), 100U);
  EXPECT_EQ(asked.size(), 64 * Forwarder::attempts_max);
}

TEST_F(DnsServerTest, a_flood_is_dropped) {
  EXPECT_NEAR(double(send(std::vector(3000, dns::encode(query_for(web)))).size()), 1000, 10);
  EXPECT_TRUE(metrics.expose().contains(R"(tripod_dns_dropped_total{reason="limit"} 19)"));
}

TEST(QueryLimits, a_quiet_client_is_answered_beside_many_that_flood) {
  QueryLimits limits(1000);
  MonotonicTime now(1h);
  int flood = 0;
  for (int ms = 0; ms < 10'000; ++ms, now += 1ms) {
    for (int i = 0; i < 20; ++i) flood += limits.admit(std::to_string(i), now);
    if (ms % 25 == 0) {
      ASSERT_TRUE(limits.admit("quiet", now)) << ms;
    }
  }
  EXPECT_NEAR(flood, 11 * (2000 + 20 * 50), 200);
}

TEST(AnswerCache, keeps_what_was_asked_for_last) {
  AnswerCache cache;
  const MonotonicTime now(1h);
  for (int i = 0; i < 5000; ++i) {
    cache.put(std::to_string(i), answer_to(query_for("example.org")), now);
    ASSERT_TRUE(cache.get("0", now));
  }
  EXPECT_LE(cache.bytes(), AnswerCache::bytes_max);
  EXPECT_FALSE(cache.get("1", now));
  EXPECT_TRUE(cache.get("4999", now));
}

TEST_F(DnsServerTest, a_forwarded_zone_goes_only_to_its_own_servers) {
  for (const char* name : {"a.corp", "a.self"})
    EXPECT_EQ(ask(query_for(name)).rcode, Rcode::server_failure);
  std::unique_ptr<os::DatagramSocket> second;
  second = *datagrams.listen({router, 5353}, [&](const os::Address& from, BytesView bytes) {
    second->send(from, dns::encode(answer_to(*dns::decode(bytes), 2)));
  });
  EXPECT_EQ(addresses("a.CORP"), "1.2.3.1 | 1.2.3.2");
  EXPECT_TRUE(asked.empty());
  EXPECT_EQ(addresses("acorp"), "1.2.3.1");
}

TEST_F(DnsServerTest, fixed_hosts_have_addresses_pointers_and_aliases) {
  const auto records = [&](std::string name, dns::Type type) {
    Message query = query_for(std::move(name));
    query.questions[0].type = type;
    return text_of(ask(query).answers);
  };
  external("nas", "nas.lan");
  external("loop", "loop.lan");
  EXPECT_EQ(addresses("NAS.lan"), "10.0.0.5");
  EXPECT_EQ(records("nas.lan", dns::Type::aaaa), "fd00::5");
  EXPECT_EQ(records("5.0.0.10.in-addr.arpa", dns::Type::ptr), "nas.lan");
  EXPECT_EQ(addresses("a.b.lan"), "10.0.0.6");
  EXPECT_EQ(records("a.b.lan", dns::Type::aaaa), "");
  EXPECT_EQ(addresses("shop.lan"), "10.96.0.5 | web.shop.svc.cluster.local");
  EXPECT_EQ(addresses("nas.shop.svc.cluster.local"), "10.0.0.5 | nas.lan");
  EXPECT_EQ(ask(query_for("loop.lan")).rcode, Rcode::server_failure);
  EXPECT_TRUE(asked.empty());
  EXPECT_EQ(addresses("out.lan"), "1.2.3.1 | example.org");
  EXPECT_EQ(addresses("lan"), "1.2.3.1");
  records("_acme-challenge.lan", dns::Type::txt);
  EXPECT_EQ(asked.back().questions[0].type, dns::Type::txt);
}

}  // namespace
}  // namespace tripod::network
