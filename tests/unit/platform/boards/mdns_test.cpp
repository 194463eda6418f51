#include <gtest/gtest.h>

#include "platform/boards/net/mdns/mdns_answers.h"
#include "platform/boards/net/mdns/mdns_probe.h"

namespace tripod::boards {
namespace {

/// A query for the addresses of board-1.local, and of the same name by a pointer.
Bytes query() {
  Bytes out("\x12\x34\0\0\0\x02\0\0\0\0\0\0", 12);
  out += std::string(
      "\x07"
      "Board-1\x05"
      "local\0\0\x01\x80\x01",
      19);
  out += std::string("\xc0\x0c\0\x1c\0\x01", 6);
  return out;
}

TEST(Mdns, reads_questions_in_any_case_and_by_pointer) {
  auto read = decode_mdns(query());
  ASSERT_TRUE(read);
  EXPECT_FALSE(read->response);
  EXPECT_EQ(read->id, 0x1234);
  ASSERT_EQ(read->questions.size(), 2U);
  EXPECT_EQ(read->questions[0].name, "board-1.local");
  EXPECT_EQ(read->questions[0].type, DnsType::a);
  EXPECT_EQ(read->questions[1].name, "board-1.local");
  EXPECT_EQ(read->questions[1].type, DnsType::aaaa);
}

TEST(Mdns, reads_its_own_answers) {
  const std::vector<Ip> addresses = {*parse_ip("192.168.1.11"), *parse_ip("fd00::11")};
  auto read = decode_mdns(encode_mdns(
      {.name = "board-1.local", .addresses = addresses, .legacy_id = {}, .legacy_type = {}}));
  ASSERT_TRUE(read);
  EXPECT_TRUE(read->response);
  ASSERT_EQ(read->records.size(), 2U);
  EXPECT_EQ(read->records[0].name, "board-1.local");
  EXPECT_EQ(read->records[0].ip, addresses[0]);
  EXPECT_EQ(read->records[1].ip, addresses[1]);
  EXPECT_TRUE(read->questions.empty());
}

TEST(Mdns, denies_a_missing_family) {
  MdnsAnswer answer{
      .name = "b.local", .addresses = {*parse_ip("10.0.0.1")}, .denies_other_types = true};
  const auto nsec = [&] { return dns::decode(encode_mdns(answer))->additionals.at(0).data; };
  EXPECT_EQ(nsec(), dns::name_data("b.local") + Bytes("\0\1\x40", 3));
  answer.legacy_id = 7;
  answer.legacy_type = DnsType::aaaa;
  EXPECT_TRUE(dns::decode(encode_mdns(answer))->answers.empty());
  answer.addresses.push_back(*parse_ip("fd00::1"));
  EXPECT_EQ(nsec(), dns::name_data("b.local") + Bytes("\0\4\x40\0\0\x08", 6));
}

TEST(Mdns, a_fresh_known_answer_is_not_repeated) {
  MdnsAnswers answers("b.local");
  answers.set_addresses({*parse_ip("1.2.3.4")});
  for (const std::uint32_t ttl_s : {60U, 59U}) {
    const Bytes asked =
        dns::encode({.questions = {{"b.local"}},
                     .answers = {{.name = "b.local", .ttl_s = ttl_s, .data = "\1\2\3\4"}}});
    EXPECT_EQ(answers.answer(*decode_mdns(asked), false, {}).has_value(), ttl_s < 60);
  }
}

TEST(Mdns, a_goodbye_claims_nothing_and_flushes_nothing) {
  const Bytes goodbye = encode_mdns_goodbye("b.local", {*parse_ip("10.0.0.1")});
  EXPECT_EQ(dns::decode(goodbye)->answers.at(0).klass, dns::class_internet);
  EXPECT_TRUE(decode_mdns(goodbye)->records.empty());
}

TEST(Mdns, a_plain_resolver_gets_its_question_back) {
  Bytes answer = encode_mdns({.name = "b.local",
                              .addresses = {*parse_ip("10.0.0.1")},
                              .legacy_id = 0x77,
                              .legacy_type = DnsType::a});
  auto read = decode_mdns(answer);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->id, 0x77);
  ASSERT_EQ(read->questions.size(), 1U);
  EXPECT_EQ(read->questions[0].name, "b.local");
  EXPECT_EQ(answer.substr(answer.size() - 12, 2), std::string("\0\x01", 2))
      << "no cache is told to forget";
}

TEST(Mdns, refuses_what_is_malformed) {
  for (std::size_t size = 0; size < query().size(); ++size)
    EXPECT_FALSE(decode_mdns(query().substr(0, size))) << size;
  Bytes loop("\0\0\0\0\0\x01\0\0\0\0\0\0\xc0\x0c\0\x01\0\x01", 18);  // a name that points to itself
  EXPECT_FALSE(decode_mdns(loop));
  Bytes many = query();
  many[4] = '\x7f';
  EXPECT_FALSE(decode_mdns(many));
}

struct Asked : testing::Test {
  Asked() { answers.set_addresses({*parse_ip("192.168.1.11")}); }
  /// The same question a hundred times, as one packet may hold it.
  MdnsMessage question(std::string name) const {
    MdnsMessage message;
    message.questions.assign(100, {.name = std::move(name), .type = DnsType::a});
    return message;
  }
  MdnsAnswers answers{"board-1.local"};
  MonotonicTime now{std::chrono::hours(1)};
};

TEST_F(Asked, everybody_is_told_once_a_second_however_many_ask) {
  int told = 0;
  for (int i = 0; i < 1000; ++i, now += std::chrono::milliseconds(10)) {
    const auto answer = answers.answer(question("board-1.local"), false, now);
    told += answer && answer->to_everyone;
  }
  EXPECT_EQ(told, 10);
  EXPECT_FALSE(answers.answer(question("board-2.local"), false, now + MdnsAnswers::pause));
}

TEST(Mdns, a_wish_for_unicast_is_granted_while_the_caches_are_fresh) {
  MdnsAnswers answers("board-1.local");
  answers.set_addresses({*parse_ip("10.0.0.1")});
  const auto goes_to_everyone = [&](int seconds) {
    const MonotonicTime now{std::chrono::seconds(seconds)};
    return answers.answer(*decode_mdns(query()), false, now).value().to_everyone;
  };
  EXPECT_TRUE(goes_to_everyone(100));
  EXPECT_FALSE(goes_to_everyone(100));
  EXPECT_FALSE(goes_to_everyone(129));
  EXPECT_TRUE(goes_to_everyone(130));
}

TEST_F(Asked, a_plain_resolver_gets_one_answer_to_one_packet) {
  ASSERT_TRUE(answers.announcement(now));
  const auto answer = answers.answer(question("board-1.local"), true, now);
  ASSERT_TRUE(answer);
  EXPECT_FALSE(answer->to_everyone);
  EXPECT_EQ(decode_mdns(answer->message)->questions.size(), 1U);
}

TEST_F(Asked, another_address_under_the_name_is_a_conflict) {
  MdnsMessage message;
  for (const char* ip : {"192.168.1.11", "192.168.1.99"})
    message.records.push_back({.name = "board-1.local", .ip = *parse_ip(ip)});
  EXPECT_EQ(answers.conflicts(message), std::vector<Ip>{*parse_ip("192.168.1.99")});
}

TEST_F(Asked, a_probe_is_answered_within_its_three_tries) {
  const std::vector<Ip> other{*parse_ip("192.168.1.99")};
  const auto probe = decode_mdns(encode_mdns_probe("board-1.local", other));
  EXPECT_EQ(answers.conflicts(*probe), other);
  ASSERT_TRUE(answers.announcement(now));
  EXPECT_TRUE(answers.answer(*probe, false, now + std::chrono::milliseconds(250)));
}

TEST(MdnsProbe, owns_a_name_after_three_probes_and_yields_it_in_a_conflict) {
  MdnsProbe probe;
  probe.restart({});
  std::string steps;
  while (const auto wake = probe.wake()) {
    steps += std::format("{} {}, ",
                         probe.on_time(*wake) == MdnsProbe::Step::probe ? "probe" : "announce",
                         wake->time_since_epoch() / std::chrono::milliseconds(1));
  }
  EXPECT_EQ(steps, "probe 0, probe 250, probe 500, announce 750, announce 1750, ");
  EXPECT_TRUE(probe.owns_name());
  const MonotonicTime later(std::chrono::hours(1));
  probe.on_conflict(later);
  EXPECT_FALSE(probe.owns_name());
  EXPECT_EQ(probe.on_time(later), MdnsProbe::Step::probe);
  probe.on_conflict(later);
  EXPECT_EQ(probe.wake(), later + std::chrono::minutes(1));
}

TEST(MdnsOwner, travels_in_probes_and_answers) {
  const MdnsOwner owner{3, {"a1", "b2"}};
  const std::vector<Ip> own{*parse_ip("192.168.1.10")};
  for (const Bytes& packet :
       {encode_mdns_probe("tripod.local", own, owner),
        encode_mdns({.name = "tripod.local", .addresses = own, .owner = owner})})
    EXPECT_EQ(decode_mdns(packet)->owners.at("tripod.local"), owner);
}

void run_probes(MdnsProbe& probe) {
  while (const auto wake = probe.wake()) probe.on_time(*wake);
}

TEST(MdnsProbe, priority_zero_yields_to_any_group) {
  const MdnsOwner blank{0, {"blank"}};
  const MdnsOwner member{1, {"a1"}};
  MdnsProbe spare;
  spare.restart({});
  run_probes(spare);
  MdnsProbe cluster;
  cluster.on_time({});
  spare.on_other_probe({}, {}, {}, MdnsRival::of(blank, member));
  EXPECT_EQ(spare.holder(), MdnsHolder::stranger);
  EXPECT_FALSE(spare.owns_name());
  cluster.on_conflict({}, MdnsRival::of(member, blank));
  EXPECT_EQ(cluster.wake(), MonotonicTime(std::chrono::milliseconds(250)));
}

TEST(MdnsProbe, a_higher_priority_counts_only_among_peers) {
  const MdnsOwner own{1, {"a1", "b2"}};
  MdnsProbe probe;
  probe.restart({});
  run_probes(probe);
  probe.on_other_probe({}, {}, {}, MdnsRival::of(own, {3, {"c3"}}));
  EXPECT_TRUE(probe.owns_name());
  probe.on_other_probe({}, {}, {}, MdnsRival::of(own, {3, {"c3", "b2"}}));
  EXPECT_EQ(probe.holder(), MdnsHolder::peer);
}

TEST(MdnsProbe, a_peer_takes_over_when_a_query_stays_unanswered) {
  MdnsProbe probe;
  probe.on_time({});
  probe.on_conflict({}, {.is_peer = true});
  probe.on_query({});
  probe.on_conflict({}, {.is_peer = true});
  EXPECT_EQ(probe.wake(), MonotonicTime(std::chrono::seconds(30)));
  probe.on_query({});
  EXPECT_EQ(probe.wake(), MonotonicTime(std::chrono::milliseconds(1500)));
  run_probes(probe);
  EXPECT_EQ(probe.holder(), MdnsHolder::self);
}

TEST(MdnsProbe, of_two_that_probe_at_once_the_lower_address_waits) {
  const std::vector<Ip> low{*parse_ip("169.254.99.200")};
  const std::vector<Ip> high{*parse_ip("169.254.200.50")};
  MdnsProbe probe;
  probe.on_time({});
  probe.on_other_probe(high, low, {});
  EXPECT_EQ(probe.wake(), MonotonicTime(std::chrono::milliseconds(250)));
  probe.on_other_probe(low, high, {});
  EXPECT_EQ(probe.wake(), MonotonicTime(std::chrono::seconds(1)));
}

}  // namespace
}  // namespace tripod::boards
