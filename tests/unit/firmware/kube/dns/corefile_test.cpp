#include "firmware/kube/dns/corefile.h"

#include <gtest/gtest.h>

#include <array>
#include <format>

#include "platform/base/text.h"

namespace tripod::kube {
namespace {

CorednsTranslation translate(std::string_view key, std::string_view text) {
  json::Value config_map = json::Object();
  json::set(config_map, {"data", key}, json::Value(text));
  json::set(config_map, {"data", "extra.hosts"}, json::Value("10.0.0.9 printer\r\n"));
  return translate_coredns(std::array<const json::Value*, 1>{&config_map});
}

TEST(Corefile, what_a_distribution_ships_needs_no_settings) {
  const CorednsTranslation found = translate("Corefile", R"(.:53 {
    errors
    kubernetes cluster.local in-addr.arpa ip6.arpa { pods insecure }
    hosts /etc/coredns/NodeHosts {
      ttl 60
      fallthrough
    }
    import /etc/coredns/custom/*.override
    forward . /etc/resolv.conf { max_concurrent 1000 }
  }
  import /etc/coredns/custom/*.server)");
  EXPECT_EQ(found.command() + join(found.untranslated, "\n"), "");
}

TEST(Corefile, server_blocks_become_zones_and_hosts) {
  const CorednsTranslation found = translate("a.server", R"(
lan:53, 192.168.1.0/24 {  # the router
  cache 30
  forward . 192.168.1.1 dns://192.168.1.2:5353 { policy sequential }
}
example.com {
  hosts {
    10.0.0.5 NAS.example.com
    fallthrough
  }
  rewrite stop {
    name regex (.*)\.in\.example\.com\.$ web.shop.svc.cluster.local. answer auto
  }
  template IN A apps.example.com {
    answer "{{ .Name }} 60 IN A 10.0.0.6"
  }
  forward . /etc/resolv.conf
}
)");
  EXPECT_EQ(join(found.forward_zones, " "),
            "lan=192.168.1.1 lan=192.168.1.2:5353 1.168.192.in-addr.arpa=192.168.1.1 "
            "1.168.192.in-addr.arpa=192.168.1.2:5353");
  EXPECT_EQ(join(found.hosts, " "),
            "nas.example.com=10.0.0.5 *.in.example.com=web.shop.svc.cluster.local "
            "apps.example.com=10.0.0.6 *.apps.example.com=10.0.0.6");
  EXPECT_EQ(join(found.untranslated, "\n"), "");
}

TEST(Corefile, an_override_is_part_of_the_root_zone) {
  EXPECT_EQ(translate("a.override", "forward . 10.0.0.1\r\nhosts /etc/coredns/custom/extra.hosts")
                .command(),
            "tripod config set 'network.dns-forward-zones=.=10.0.0.1' "
            "'network.dns-hosts=printer=10.0.0.9'");
}

TEST(Corefile, everything_else_is_reported) {
  for (const auto& [text, report] :
       {std::pair{"lan {\n file db.lan\n}", "a.server:2: the plugin file has no equivalent"},
        {"lan { forward . tls://10.0.0.1 }", "only plain DNS"},
        {"lan { forward . 10.0.0.1 { except a.lan } }", "the option except"},
        {"lan:1053 { forward . 10.0.0.1 }", "not a zone on port 53"},
        {"lan { forward . 10.0.0.1 }\na.lan { forward . /etc/resolv.conf }",
         "inside a forwarded zone"},
        {"lan { hosts { 10.0.0.1 nas.lan } }", "no fallthrough"},
        {"lan { hosts { 10.0.0.1 nas.org } }", "outside the zones"},
        {"lan { rewrite name suffix .lan .org }", "only a rewrite"},
        {"lan { rewrite name a.lan a.lan }", "loop"},
        {"lan { template ANY AAAA { rcode NOERROR } }", "only a template"},
        {"lan { log", "unexpected end"},
        {"\"lan", "unexpected quote"}})
    EXPECT_TRUE(join(translate("a.server", text).untranslated, "\n").contains(report)) << text;
}

TEST(Corefile, the_items_fit_into_a_line_of_the_settings) {
  std::string text = "hosts { fallthrough\n 10.0.0.1";
  for (int i = 0; i < 1000; ++i) text += std::format(" host-{}", i);
  const CorednsTranslation found = translate("a.override", text + " }");
  EXPECT_LT(join(found.hosts, ", ").size(), 4050U);
  EXPECT_EQ(join(found.untranslated, "\n"),
            "a.override:2: there are more entries than a setting holds");
}

}  // namespace
}  // namespace tripod::kube
