#include "firmware/network/policies/api_access.h"

#include <gtest/gtest.h>

#include <format>

#include "platform/base/text.h"

namespace tripod::network {
namespace {

std::string servers_opened(std::string_view port, std::string_view peer = "") {
  const auto ip = [](std::string_view text) { return *kube::parse_ip(text); };
  const ApiAddresses api{.servers = {ip("192.168.1.11"), ip("192.168.1.12"), ip("fd00::11")},
                         .server_port = 6444,
                         .cluster_ips = {ip("10.96.0.1")},
                         .virtual_ips = {ip("192.168.1.10"), ip("fd00::10")}};
  const json::Value rule = *json::parse(std::format(R"({{"ports":[{}],"to":[{}]}})", port, peer));
  std::vector<std::string> texts;
  for (const kube::Cidr& server : api_servers_opened_by(rule, api))
    texts.push_back(kube::address_text(server));
  return join(texts, " ");
}

TEST(ApiAccess, needs_tcp_443_or_6443) {
  for (const char* port : {R"({"port":443})", R"({"port":6443})", R"({"port":6000,"endPort":6443})",
                           R"({"protocol":"TCP"})", ""})
    EXPECT_EQ(servers_opened(port), "192.168.1.11 192.168.1.12 fd00::11") << port;
  for (const char* port : {R"({"port":80})", R"({"port":443,"protocol":"UDP"})",
                           R"({"port":444,"endPort":6442})", R"({"port":"https"})"})
    EXPECT_EQ(servers_opened(port), "") << port;
  EXPECT_EQ(servers_opened("", R"({"namespaceSelector":{}})"), "");
}

TEST(ApiAccess, a_block_needs_an_address_of_the_api) {
  const auto opened = [](int port, std::string_view cidr, std::string_view except = "") {
    return servers_opened(
        std::format(R"({{"port":{}}})", port),
        std::format(R"({{"ipBlock":{{"cidr":"{}","except":[{}]}}}})", cidr, except));
  };
  const std::string both = "192.168.1.11 192.168.1.12";
  for (const int port : {443, 6443}) {
    for (const char* cidr : {"0.0.0.0/0", "10.96.0.0/16", "192.168.1.10/32"})
      EXPECT_EQ(opened(port, cidr), both) << cidr;
    EXPECT_EQ(opened(port, "fd00::10/128"), "fd00::11");
    EXPECT_EQ(opened(port, "0.0.0.0/0", R"("192.168.1.10/32")"), "");
    EXPECT_EQ(opened(port, "0.0.0.0/0", R"("10.96.0.1/32")"), "");
    EXPECT_EQ(opened(port, "192.168.1.50/32"), "");
    EXPECT_EQ(opened(port, "0.0.0.0/0", R"("192.168.0.0/16")"), "");
    EXPECT_EQ(opened(port, "0.0.0.0/0", R"("192.168.1.11/32")"), "192.168.1.12");
  }
  EXPECT_EQ(opened(6443, "192.168.1.11/32"), both);
  EXPECT_EQ(opened(443, "192.168.1.11/32"), "");
  EXPECT_EQ(opened(6443, "0.0.0.0/0", R"("10.0.0.0/8")"), both);
  EXPECT_EQ(opened(6443, "::/0"), "fd00::11");
  EXPECT_EQ(opened(6443, "192.168.1.0/24"), both);
  EXPECT_EQ(opened(443, "192.168.1.0/24"), "");
  EXPECT_EQ(opened(443, "0.0.0.0/0", R"("10.0.0.0/8")"), "");
}

}  // namespace
}  // namespace tripod::network
