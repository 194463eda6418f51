#include "platform/dns/message.h"

#include <gtest/gtest.h>

namespace tripod::dns {
namespace {

using namespace std::string_literals;

const Bytes question = "\3www\7Example\3org\0\0\1\0\1"s;

Bytes header(char answers, char additionals = 0) {
  return "\x12\x34\x81\x80\0\1\0"s + answers + "\0\0\0"s + additionals;
}

TEST(DnsMessage, names_in_records_lose_their_compression) {
  const Bytes alias = "\xc0\x0c\0\5\0\1\0\0\0\x3c\0\6\3web\xc0\x10"s;
  const Bytes opt = "\0\0\x29\x10\0\0\0\x80\0\0\0"s;
  const auto message = decode(header(1, 1) + question + alias + opt);
  ASSERT_TRUE(message);
  EXPECT_EQ(message->id, 0x1234);
  EXPECT_TRUE(message->response && message->recursion_desired && message->recursion_available);
  EXPECT_EQ(
      message->answers,
      (std::vector<Record>{{"www.Example.org", Type::cname, 1, 60, "\3web\7Example\3org\0"s}}));
  EXPECT_EQ(message->edns, (Edns{.udp_bytes = 4096, .version = 0, .dnssec_ok = true}));
  EXPECT_TRUE(message->additionals.empty());
}

TEST(DnsMessage, owners_are_written_as_pointers) {
  const Bytes bytes = header(1) + question + "\xc0\x0c\0\1\0\1\0\0\0\5\0\4\1\2\3\4"s;
  EXPECT_EQ(encode(*decode(bytes)), bytes);
}

TEST(DnsMessage, malformed_ones_are_refused) {
  const Bytes rest = "\0\1\0\1"s;
  const Bytes opt = "\0\0\x29\x10\0\0\0\0\0\0\0"s;
  Bytes too_long;
  for (int i = 0; i < 4; ++i) too_long += '\x3f' + Bytes(63, 'a');
  for (const Bytes& wrong : {
           header(0) + "\xc0\x0c"s + rest,                           // points to itself
           header(0) + "\xc0\xff"s + rest,                           // beyond the end
           header(0) + '\x40' + Bytes(64, 'a') + '\0' + rest,        // a label of 64
           header(0) + too_long + '\0' + rest,                       //
           header(1) + question,                                     // an answer is missing
           header(1) + question + "\0\0\5\0\1\0\0\0\5\0\1\3web\0"s,  // a name beyond its data
           header(0, 2) + question + opt + opt,
           header(1) + question + opt,
       }) {
    EXPECT_FALSE(decode(wrong)) << to_hex(wrong);
    EXPECT_TRUE(decode_header(wrong));
  }
}

TEST(DnsMessage, a_dot_in_a_label_separates_nothing) {
  const Bytes bytes = header(0) + "\4a.b\\\5local\0\0\1\0\1"s;
  const auto message = decode(bytes);
  ASSERT_TRUE(message);
  EXPECT_EQ(labels_of(message->questions[0].name).size(), 2U);
  EXPECT_EQ(encode(*message), bytes);
  for (const char* wrong : {".", "a.", ".a", "a..b", "a\\"}) EXPECT_FALSE(is_valid_name(wrong));
}

TEST(DnsMessage, only_missing_answers_make_it_truncated) {
  Message message;
  message.rcode = Rcode::bad_version;
  message.edns.emplace();
  message.additionals.assign(40, {.name = "web", .data = "1234"});
  EXPECT_FALSE(decode(encode(message, 512))->truncated);
  std::swap(message.answers, message.additionals);
  const auto cut = decode(encode(message, 512));
  EXPECT_TRUE(cut->truncated);
  EXPECT_EQ(cut->answers.size(), 30U);
  EXPECT_EQ(cut->rcode, Rcode::bad_version);
}

}  // namespace
}  // namespace tripod::dns
