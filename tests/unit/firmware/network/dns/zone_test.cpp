#include <gtest/gtest.h>

#include "tests/unit/firmware/network/dns/stores.h"

namespace tripod::network {
namespace {

using enum dns::Type;

struct ZoneTest : testing::Test, DnsStores {
  ZoneTest() {
    put(namespaces, R"("name":"shop")");
    service("web", R"("clusterIPs":["10.96.0.5","fd00:96::5"],"ports":[
      {"name":"http","protocol":"TCP","port":80},{"name":"quic","protocol":"UDP","port":443}])");
    slice("web-1", "web", false, R"("endpoints":[{"addresses":["10.244.0.7"]}])");
    service("plain", R"("clusterIPs":["10.96.0.6"],"ports":[{"protocol":"TCP","port":81}])");
    service("db", R"("clusterIPs":["None"],"ports":[{"name":"sql","protocol":"TCP","port":1}])");
    const std::string ports = R"("ports":[{"name":"sql","protocol":"TCP","port":5432}],)";
    slice("db-1", "db", true, ports + R"("endpoints":[
      {"addresses":["10.244.0.2"],"hostname":"db-0","conditions":{"ready":true}},
      {"addresses":["10.244.0.3"],"hostname":"db-1","conditions":{"ready":false}},
      {"addresses":["10.244.0.4"]}])");
    // As one that mirrors Endpoints: it does not say that its Service is headless.
    slice("db-2", "db", false, ports + R"("endpoints":[{"addresses":["10.244.0.4"]}])");
    slice("db-3", "db", true,
          ports + R"("endpoints":[{"addresses":["fd00::2"],"hostname":"db-0"}])");
    service("peers", R"("clusterIPs":["None"])");
    slice("peers-1", "peers", true, R"("endpoints":[{"addresses":["10.244.0.9"],"hostname":"a"}])");
    service("empty", R"("clusterIPs":["None"])");
    external("away", "example.org.");
    external("alias", "web.shop.svc.cluster.local");
    external("lost", "gone.shop.svc.cluster.local");
    external("circle", "circle.shop.svc.cluster.local");
    external("number", "192.0.2.1");
    external("odd", std::string(64, 'a') + ".org");
  }

  /// "~" stands for ".shop.svc.cluster.local".
  std::string ask(std::string name, dns::Type type) {
    const std::string suffix = ".shop.svc.cluster.local";
    if (name.ends_with('~')) name.replace(name.size() - 1, 1, suffix);
    const auto answer = zone.answer({name, type});
    if (!answer) return "forwarded";
    if (answer->rcode == dns::Rcode::server_failure) return "SERVFAIL";
    std::string text = text_of(answer->answers);
    for (std::size_t at; (at = text.find(suffix)) != text.npos;)
      text.replace(at, suffix.size(), "~");
    if (!answer->answers.empty()) {
      EXPECT_EQ(lower(answer->answers[0].name), lower(name));
    }
    if (!answer->continues_at.empty()) text += " -> " + answer->continues_at;
    const bool is_missing = answer->rcode == dns::Rcode::name_error;
    if (answer->authorities.empty()) return is_missing ? "NXDOMAIN without SOA" : text;
    EXPECT_EQ(dns::negative_ttl_s(answer->authorities[0]), ClusterZone::ttl_s);
    return text + (text.empty() ? "" : " ") + (is_missing ? "NXDOMAIN" : "NODATA");
  }

  ClusterZone zone{"Cluster.local", services, slices, namespaces};
};

struct Row {
  const char* name;
  dns::Type type;
  const char* answer;
};

constexpr Row rows[] = {
    // The specification, 2.2: the version.
    {"dns-version.cluster.local", txt, "1.1.0"},
    {"dns-version.cluster.local", a, "NODATA"},
    // 2.3: Services with a cluster IP.
    {"web~", a, "10.96.0.5"},
    {"web~", aaaa, "fd00:96::5"},
    {"web~", any, "10.96.0.5 | fd00:96::5"},
    {"WEB.Shop.SVC.cluster.LOCAL", a, "10.96.0.5"},
    {"plain~", aaaa, "NODATA"},
    {"gone~", a, "NXDOMAIN"},
    {"_http._tcp.web~", srv, "80 web~"},
    {"_quic._udp.web~", srv, "443 web~"},
    {"_http._udp.web~", srv, "NXDOMAIN"},
    {"_http._tcp.web~", a, "NODATA"},
    {"_tcp.web~", srv, "NODATA"},
    {"_x._http._tcp.web~", srv, "NXDOMAIN"},
    {"_._tcp.plain~", srv, "NXDOMAIN"},
    {"5.0.96.10.in-addr.arpa", ptr, "web~"},
    {"5.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.6.9.0.0.0.0.D.F.ip6.arpa", ptr, "web~"},
    // 2.4: headless Services.
    {"db~", a, "10.244.0.2 | 10.244.0.4"},
    {"db~", aaaa, "fd00::2"},
    {"db-0.db~", a, "10.244.0.2"},
    {"db-1.db~", a, "NXDOMAIN"},
    {"10-244-0-4.db~", a, "10.244.0.4"},
    {"10-244-0-4.db~", aaaa, "NODATA"},
    {"x.db-0.db~", a, "NXDOMAIN"},
    {"empty~", a, "NXDOMAIN"},
    {"_sql._tcp.db~", srv, "5432 10-244-0-4.db~ | 5432 db-0.db~"},
    {"2.0.244.10.in-addr.arpa", ptr, "db-0.db~"},
    {"4.0.244.10.in-addr.arpa", ptr, "10-244-0-4.db~"},
    {"3.0.244.10.in-addr.arpa", ptr, "forwarded"},
    {"7.0.244.10.in-addr.arpa", ptr, "forwarded"},
    // 2.5: ExternalName.
    {"away~", a, "example.org -> example.org"},
    {"away~", cname, "example.org"},
    {"x.away~", a, "NXDOMAIN"},
    {"alias~", a, "10.96.0.5 | web~"},
    {"lost~", a, "gone~ NXDOMAIN"},
    {"circle~", a, "SERVFAIL"},
    {"odd~", a, "SERVFAIL"},
    // As CoreDNS.
    {"number~", a, "192.0.2.1"},
    {"web~", srv, "443 web~ | 80 web~"},
    {"peers~", srv, "0 a.peers~"},
    {"10-244-0-7.web~", a, "10.244.0.7"},
    {"10-244-3-1.shop.pod.cluster.local", a, "10.244.3.1"},
    {"fd00--7.shop.pod.cluster.local", aaaa, "fd00::7"},
    {"10-244-3-1.other.pod.cluster.local", a, "NXDOMAIN"},
    {"10-244-3.shop.pod.cluster.local", a, "NXDOMAIN"},
    // Names that only have others below them, and the edge of the zone.
    {"shop.svc.cluster.local", a, "NODATA"},
    {"other.svc.cluster.local", a, "NXDOMAIN"},
    {"svc.cluster.local", a, "NODATA"},
    {"cluster.local", soa, "ns.dns.cluster.local"},
    {"example.org.cluster.local", a, "NXDOMAIN"},
    {"mycluster.local", a, "forwarded"},
    {"my\\.cluster.local", a, "forwarded"},
    {"", ns, "forwarded"},
};

TEST_F(ZoneTest, answers_as_the_specification_says) {
  for (const Row& row : rows) EXPECT_EQ(ask(row.name, row.type), row.answer) << row.name;
}

TEST_F(ZoneTest, targets_of_srv_records_come_with_their_addresses) {
  EXPECT_EQ(text_of(zone.answer({"_sql._tcp.db.shop.svc.cluster.local", srv})->additionals),
            "10.244.0.2 | 10.244.0.4 | fd00::2");
}

TEST_F(ZoneTest, follows_the_stores) {
  slices.remove("shop/db-1");
  services.remove("shop/web");
  EXPECT_EQ(ask("db~", a), "10.244.0.4");
  EXPECT_EQ(ask("2.0.244.10.in-addr.arpa", ptr), "forwarded");
  EXPECT_EQ(ask("4.0.244.10.in-addr.arpa", ptr), "10-244-0-4.db~");
  EXPECT_EQ(ask("5.0.96.10.in-addr.arpa", ptr), "forwarded");
}

TEST_F(ZoneTest, ports_times_endpoints_that_repeat_one_name_are_bounded_and_charged) {
  std::string ports, endpoints;
  for (int i = 1; i <= 200; ++i) {
    const char* comma = i == 1 ? "" : ",";
    ports += std::format(R"({}{{"name":"p{}","protocol":"TCP","port":{}}})", comma, i, i);
    endpoints += std::format(R"({}{{"addresses":["10.244.9.{}"],"hostname":"same"}})", comma, i);
  }
  slice("empty-1", "empty", true,
        std::format(R"("ports":[{}],"endpoints":[{}])", ports, endpoints));
  const auto answer = zone.answer({"empty.shop.svc.cluster.local", srv});
  EXPECT_EQ(answer->answers.size(), 200U);
  EXPECT_GT(answer->endpoints, 16'000U);
  EXPECT_LT(answer->endpoints, 20'000U) << "of 40,000 pairs";
}

}  // namespace
}  // namespace tripod::network
