#include "platform/snappy/snappy.h"

#include <gtest/gtest.h>

#include "tests/unit/platform/support/noise.h"

namespace tripod {
namespace {

TEST(Snappy, unpacks_what_it_packed_up_to_a_size) {
  for (const Bytes& text : {noise(600) + noise(600), Bytes(3'000'000, 'x')}) {
    const auto packed = snappy_pack(text);
    ASSERT_TRUE(packed);
    EXPECT_EQ(snappy_unpack(*packed, text.size()).value_or("refused"), text);
    EXPECT_FALSE(snappy_unpack(*packed, text.size() - 1));
  }
}

TEST(Snappy, leaves_alone_what_is_short_or_would_not_shrink) {
  EXPECT_FALSE(snappy_pack(Bytes(500, 'x')));
  EXPECT_FALSE(snappy_pack(noise(5000)));
}

TEST(Snappy, refuses_what_is_cut_off) {
  const Bytes packed = *snappy_pack(Bytes(500, 'x') + "some more" + Bytes(500, 'y'));
  for (std::size_t size = 0; size < packed.size(); ++size)
    EXPECT_FALSE(snappy_unpack(BytesView(packed).substr(0, size), 2000)) << size;
}

}  // namespace
}  // namespace tripod
