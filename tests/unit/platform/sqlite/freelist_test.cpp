#include "platform/sqlite/freelist.h"

#include <gtest/gtest.h>

namespace tripod::sqlite {
namespace {

TEST(Freelist, refuses_cycles_duplicates_and_numbers_out_of_range) {
  const auto read = [](char next, char count, char leaf) {
    std::vector<Bytes> pages(3, Bytes(512, '\0'));
    pages[0][31] = 3;  // pages
    pages[0][35] = 2;  // the first trunk
    pages[1][3] = next;
    pages[1][7] = count;
    pages[1][11] = leaf;
    return read_free_pages(
        [&](std::uint32_t page) { return page <= 3 ? pages[page - 1] : Bytes(); });
  };
  const auto good = read(0, 1, 3).value();
  ASSERT_EQ(good.size(), 2U);
  EXPECT_EQ(std::pair(good[0].number, good[0].used_bytes), std::pair(2U, 12U));
  EXPECT_EQ(std::pair(good[1].number, good[1].used_bytes), std::pair(3U, 0U));
  EXPECT_FALSE(read(0, 1, 2));
  EXPECT_FALSE(read(2, 1, 3));
  EXPECT_FALSE(read(4, 1, 3));
  EXPECT_FALSE(read(0, 127, 3));
  EXPECT_FALSE(read(0, 1, 1));
  EXPECT_FALSE(read(0, 1, 4));
}

}  // namespace
}  // namespace tripod::sqlite
