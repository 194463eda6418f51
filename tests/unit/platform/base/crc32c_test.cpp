#include "platform/base/hash/crc32c.h"

#include <gtest/gtest.h>

namespace tripod {
namespace {

std::uint32_t sum_of(BytesView bytes) {
  Crc32c sum;
  sum.add(bytes);
  return sum.value();
}

TEST(Crc32c, gives_the_sums_of_the_standard) {
  // RFC 3720, appendix B.4, and the check value that catalogues of such sums name.
  EXPECT_EQ(sum_of("123456789"), 0xE3069283U);
  EXPECT_EQ(sum_of(Bytes(32, '\0')), 0x8A9136AAU);
  EXPECT_EQ(sum_of(Bytes(32, '\xFF')), 0x62A8AB43U);
  EXPECT_EQ(sum_of(""), 0U);
}

TEST(Crc32c, does_not_depend_on_how_the_bytes_come) {
  const Bytes text = "The quick brown fox jumps over the lazy dog.";
  for (std::size_t cut = 0; cut <= text.size(); ++cut) {
    Crc32c first;
    first.add(BytesView(text).substr(0, cut));
    Crc32c second(first.value());
    second.add(BytesView(text).substr(cut));
    EXPECT_EQ(second.value(), sum_of(text)) << cut;
  }
}

TEST(Crc32c, equals_the_bitwise_definition_at_every_length) {
  Bytes text;
  std::uint32_t state = 0xFFFFFFFFU;
  while (text.size() < 9000) {
    const auto byte = static_cast<std::uint8_t>((state >> 13U) + text.size());
    text.push_back(static_cast<char>(byte));
    state ^= byte;
    for (int bit = 0; bit < 8; ++bit) state = (state >> 1U) ^ ((state & 1U) * 0x82F63B78U);
    ASSERT_EQ(sum_of(text), ~state) << text.size();
    Crc32c unaligned(sum_of(text.substr(0, 1)));
    unaligned.add(BytesView(text).substr(1));
    ASSERT_EQ(unaligned.value(), ~state) << text.size();
  }
}

TEST(Crc32c, notices_every_flipped_bit) {
  const Bytes text(100, 'x');
  for (std::size_t bit = 0; bit < 8 * text.size(); ++bit) {
    Bytes flipped = text;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    ASSERT_NE(sum_of(flipped), sum_of(text)) << bit;
  }
}

}  // namespace
}  // namespace tripod
