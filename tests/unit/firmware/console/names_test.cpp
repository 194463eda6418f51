// How a browser reaches the console: the name, its address, and the certificate for it.

#include <gtest/gtest.h>

#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/console/access/client_hello.h"
#include "firmware/management/console/local_name.h"
#include "firmware/management/console/shared_facts.h"
#include "platform/linux/machine.h"

namespace tripod::console {
namespace {

Bytes with_length(const Bytes& data) {
  return Bytes{static_cast<char>(data.size() >> 8U), static_cast<char>(data.size())} + data;
}

TEST(ClientHello, has_its_name_once_the_record_is_whole) {
  const Bytes padding = Bytes{0, 21} + with_length(Bytes(1500, '\0'));
  const Bytes name = Bytes{0, 0} + with_length(with_length('\0' + with_length("tripod.local")));
  const Bytes body =
      Bytes(2 + 32 + 1, '\0') + with_length("\x13\x01") + Bytes{1, 0} + with_length(padding + name);
  const Bytes message = Bytes{1, 0} + with_length(body);
  const Bytes record = "\x16\x03\x01" + with_length(message);
  EXPECT_EQ(parse_client_hello(record)->server_name, "tripod.local");
  for (std::size_t size = 0; size < record.size(); ++size)
    EXPECT_FALSE(parse_client_hello(record.substr(0, size)));
  for (std::size_t size = 0; size < message.size(); ++size)
    EXPECT_EQ(
        parse_client_hello("\x16\x03\x01" + with_length(message.substr(0, size)))->server_name, "");
  EXPECT_FALSE(parse_client_hello("GET / HTTP/1.1")->is_tls);
}

TEST(LocalName, prefers_the_configured_address_and_then_the_network_of_the_gateway) {
  const std::vector<boards::OwnAddress> own = {
      {*boards::parse_prefix("127.0.0.1/8"), {.loopback = true}},
      {*boards::parse_prefix("172.17.0.1/16"), {}},
      {*boards::parse_prefix("10.0.0.11/24"), {}},
      {*boards::parse_prefix("10.0.0.10/24"), {}}};
  const auto chosen = [&](const std::vector<std::string>& preferred) {
    return management::choose_own_address(own, preferred, "10.0.0.1")->address.ip.to_string();
  };
  EXPECT_EQ(chosen({"10.0.0.10", "10.0.0.11"}), "10.0.0.10");
  EXPECT_EQ(chosen({"192.168.1.11"}), "10.0.0.11");
  EXPECT_FALSE(management::choose_own_address(std::span(own).first(1), {}, ""));
}

TEST(SharedFacts, keep_the_highest_name_the_current_kit_and_the_latest_sessions) {
  management::SharedFacts facts;
  facts.merge({.name_number = 2, .kit_id = "old", .is_kit_saved = true}, "new");
  EXPECT_EQ(facts.saved_kit_id, "");
  facts.merge({.kit_id = "new", .is_kit_saved = true}, "new");
  for (int second = 199; second >= 100; --second)
    facts.merge({.kit_id = "new", .ended_sessions = {std::to_string(second)}}, "new");
  EXPECT_EQ(facts.name_number, 2);
  EXPECT_EQ(facts.saved_kit_id, "new");
  EXPECT_EQ(facts.ended_sessions.size(), management::shared_sessions_max);
  EXPECT_EQ(facts.ended_sessions.back(), "199");
}

TEST(ConsoleCertificate, is_due_only_when_a_new_one_would_be_better) {
  using std::chrono::days;
  linux_os::KernelEntropy entropy;
  const WallTime start(days(20'000));
  const auto authority = *pki::Authority::create("one", days(1000), start, entropy);
  const auto is_due = [&](int issued_day, int day, const std::string& name = "tripod.local") {
    const auto pair = authority.issue({.common_name = "console",
                                       .names = {"tripod.local"},
                                       .server = true,
                                       .lifetime = days(800)},
                                      start + days(issued_day), entropy);
    return operations::is_console_certificate_due(
        pair->certificate_pem, authority.pair().certificate_pem, {name}, start + days(day));
  };
  EXPECT_FALSE(is_due(0, 709));
  EXPECT_TRUE(is_due(0, 711));
  EXPECT_TRUE(is_due(0, 1, "lab.home.arpa"));
  EXPECT_TRUE(is_due(500, 1));
  EXPECT_FALSE(is_due(500, 990));  // it ends with its CA
}

}  // namespace
}  // namespace tripod::console
