#include "platform/zlib/compressible_text.h"

#include <gtest/gtest.h>

#include <random>

namespace tripod {
namespace {

TEST(CompressibleText, reads_the_same_after_each_compression) {
  const Bytes original(1'000'000, 'x');
  CompressibleText text(original);
  for (int i = 0; i < 2; ++i) {
    text.compress();
    EXPECT_EQ(text.if_plain(), nullptr);
    EXPECT_EQ(text.size(), original.size());
    EXPECT_TRUE(*text.read() == original);
  }
}

TEST(CompressibleText, what_would_not_shrink_is_read_without_a_copy) {
  std::mt19937 random(1);
  Bytes noise(10'000, 0);
  for (char& each : noise) each = static_cast<char>(random());
  for (const Bytes& original : {Bytes(), Bytes("short"), noise}) {
    CompressibleText text(original);
    text.compress();
    ASSERT_NE(text.if_plain(), nullptr);
    EXPECT_EQ(*text.if_plain(), original);
    EXPECT_EQ(text.size(), original.size());
    EXPECT_EQ((*text.read()).data(), text.if_plain()->data());
  }
}

}  // namespace
}  // namespace tripod
