#include "firmware/balancer/address/record.h"

#include <gtest/gtest.h>

namespace tripod::balancer {
namespace {

TEST(AddressRecord, is_read_as_it_was_written) {
  const Candidate one{.board = "board-1", .server = "192.168.1.11:6444", .tenure = 0x5f3a90c2};
  const Candidate two{.board = "board-2", .server = "[fd00::2]:6444", .tenure = 7};
  const Record records[] = {{},
                            {.holder = one},
                            {.holder = one, .leaving = true, .claimant = two},
                            {.holder = two, .claimant = one, .preferred = true}};
  for (const Record& record : records) EXPECT_EQ(to_record(to_text(record)), record);
  EXPECT_EQ(to_text({.holder = one, .leaving = true}),
            "holder board-1 192.168.1.11:6444 5f3a90c2\nleaving\n");
}

TEST(AddressRecord, that_cannot_be_read_does_not_say_that_the_address_is_free) {
  for (const char* text : {"x", "holder board-1", "holder board-1 192.168.1.11:6444 zz",
                           "owner board-1 192.168.1.11:6444 1"}) {
    const Record record = to_record(text);
    EXPECT_FALSE(record.holder.nobody()) << text;
    EXPECT_EQ(to_record(to_text(record)), record) << text;
  }
  EXPECT_TRUE(to_record("").holder.nobody());
}

TEST(Record, extension_fits_the_four_words_that_older_releases_read) {
  const Record record{.holder = {"board-1", "10.0.0.1:6444", 0xabc},
                      .extension = std::chrono::seconds(5)};
  EXPECT_EQ(to_text(record), "holder board-1 10.0.0.1:6444 8500000000000abc\n");
  EXPECT_EQ(to_record(to_text(record)), record);
  const Record older = to_record("holder board-1 10.0.0.1:6444 7fffffffffffffff\n");
  EXPECT_EQ(older.extension, std::chrono::seconds(0));
  EXPECT_EQ(older.holder.tenure, 0x7fffffffffffffffU);
}

}  // namespace
}  // namespace tripod::balancer
