#include "firmware/etcd/raft/packing.h"

#include <gtest/gtest.h>

#include "firmware/etcd/raft/codec.h"
#include "tests/unit/platform/support/noise.h"

namespace tripod::etcd::raft {
namespace {

const Bytes text = noise(500) + noise(500) + noise(500);

Entry packed_entry() {
  const Propose proposal = pack(1, text, 3);
  return {{1}, {1}, proposal.type, proposal.data};
}

Message sent(MessageBody body) {
  return {{1}, {2}, {1}, std::move(body)};
}

TEST(Packing, commands_are_packed_where_that_helps) {
  const Entry entry = packed_entry();
  EXPECT_LT(entry.view().size(), 750U);
  EXPECT_EQ(unpacked(entry).view(), text);
  EXPECT_EQ(unpacked(entry).type, EntryType::normal);
  for (const Bytes& other : {noise(1500), Bytes(100, 'x')}) {
    const Propose proposal = pack(1, other, 3);
    EXPECT_EQ(proposal.type, EntryType::normal);
    EXPECT_EQ(*proposal.data, other);
  }
}

TEST(Packing, limits_count_what_is_unpacked) {
  EXPECT_EQ(packed_entry().size_bytes(), unpacked(packed_entry()).size_bytes());
  const Bytes bytes = encode(sent(Append{{}, {}, {packed_entry()}}));
  EXPECT_TRUE(decode(bytes, {.entry_bytes_max = text.size()}));
  const auto refused = decode(bytes, {.entry_bytes_max = text.size() - 1});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::too_large);
}

TEST(Packing, the_leader_learns_how_many_commands_are_forwarded) {
  const auto message =
      decode(encode(sent(Forward{7, EntryType::packed, packed_entry().data, 3})), {});
  ASSERT_TRUE(message);
  EXPECT_EQ(std::get<Forward>(message->body).type, EntryType::packed);
  EXPECT_EQ(std::get<Forward>(message->body).commands, 3U);
}

TEST(Packing, an_earlier_release_gets_the_messages_that_it_knows) {
  const Entry small{{2}, {1}, EntryType::normal, share("x")};
  const Entry plain{{1}, {1}, EntryType::normal, share(text)};
  const std::pair<Message, Message> cases[] = {
      {sent(Append{{}, {}, {small, packed_entry()}}), sent(Append{{}, {}, {small, plain}})},
      {sent(Forward{7, EntryType::packed, packed_entry().data, 3}),
       sent(Forward{7, EntryType::normal, plain.data})}};
  for (const auto& [packed, known] : cases) {
    EXPECT_EQ(packed_bytes(packed), packed_entry().view().size());
    EXPECT_EQ(packed_bytes(known), 0U);
    EXPECT_EQ(encode(unpacked(packed)), encode(known));
  }
}

}  // namespace
}  // namespace tripod::etcd::raft
