#include "platform/snappy/snappy.h"

#include <gtest/gtest.h>

namespace tripod {
namespace {

TEST(Snappy, unpacks_what_it_packed_however_well) {
  for (const Bytes& text : {Bytes(), Bytes("short"), Bytes(3'000'000, 'x')})
    EXPECT_EQ(snappy_unpack(snappy_pack(text)).value_or("refused"), text);
}

TEST(Snappy, refuses_what_is_cut_off_or_claims_gigabytes) {
  const Bytes packed = snappy_pack(Bytes(100, 'x') + "some more" + Bytes(100, 'y'));
  for (std::size_t size = 0; size < packed.size(); ++size)
    EXPECT_FALSE(snappy_unpack(BytesView(packed).substr(0, size))) << size;
  EXPECT_FALSE(snappy_unpack("\xff\xff\xff\xff\x0f"));
}

}  // namespace
}  // namespace tripod
