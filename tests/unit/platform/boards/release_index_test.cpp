#include "platform/boards/update/release_index.h"

#include <gtest/gtest.h>

#include <format>

#include "platform/base/hash/sha256.h"

namespace tripod::boards {
namespace {

std::string index_lines() {
  return std::format(
      "tripod-release 1\nsequence 7\nexpires 1000\nversion 0.4.1\nbuild 500\nimage pi-4 9 {}\n",
      std::string(64, 'a'));
}

/// A digest stands for the signature.
std::string with_signature(const std::string& lines) {
  return std::format("{}signature {}\n", lines, to_base64(sha256(lines)));
}

Result<ReleaseIndex> read_index(BytesView text) {
  return read_release_index(
      text, [](BytesView message, BytesView signature) { return sha256(message) == signature; });
}

TEST(ReleaseIndex, is_read_with_later_lines_and_other_signatures) {
  const auto index = read_index(with_signature(index_lines() + "notes a b\n") + "signature AAAA\n");
  ASSERT_TRUE(index);
  EXPECT_EQ(std::tie(index->sequence, index->version, index->build), std::tuple(7, "0.4.1", 500));
  EXPECT_EQ(index->images.at("pi-4").bytes, 9U);
}

TEST(ReleaseIndex, is_refused_with_any_altered_byte_or_added_line) {
  const std::string text = with_signature(index_lines());
  for (std::size_t at = 0; at < index_lines().size(); ++at) {
    std::string altered = text;
    altered[at] ^= 1;
    EXPECT_FALSE(read_index(altered)) << altered;
  }
  EXPECT_FALSE(read_index(index_lines()));
  EXPECT_FALSE(read_index(text + "expires 2000\n"));
}

TEST(ReleaseIndex, is_refused_with_a_wrong_field_though_it_is_signed) {
  const std::pair<std::string_view, std::string_view> changes[] = {
      {"release 1", "release 2"}, {"sequence 7\n", ""}, {"build 500", "build 1\nbuild 2"},
      {"1000", "99999999999"},    {"0.4.1", "../1"},    {"pi-4", "../pi"},
      {" 9 ", " 99999999999 "},   {"aaaa", ""}};
  for (const auto& [from, to] : changes) {
    std::string lines = index_lines();
    EXPECT_FALSE(read_index(with_signature(lines.replace(lines.find(from), from.size(), to))))
        << lines;
  }
}

TEST(ReleaseIndex, is_current_until_it_expires_or_a_later_one_was_seen) {
  const ReleaseIndex index = read_index(with_signature(index_lines())).value();
  const WallTime before(std::chrono::seconds(999));
  EXPECT_TRUE(check_index_is_current(index, 7, before));
  EXPECT_FALSE(check_index_is_current(index, 8, before));
  EXPECT_FALSE(check_index_is_current(index, 7, before + std::chrono::seconds(1)));
}

std::string earlier_lines() {
  return std::format("earlier 0.3.2 400 https://example.org/0.3\nearlier-image 0.3.2 pi-4 8 {}\n",
                     std::string(64, 'b'));
}

TEST(ReleaseIndex, keeps_the_images_of_an_earlier_release_apart) {
  const ReleaseIndex index = read_index(with_signature(index_lines() + earlier_lines())).value();
  ASSERT_EQ(index.earlier.size(), 1U);
  const IndexedRelease& earlier = index.earlier.front();
  EXPECT_EQ(std::tie(earlier.version, earlier.build, earlier.url),
            std::tuple("0.3.2", 400, "https://example.org/0.3"));
  EXPECT_EQ(earlier.images.at("pi-4").sha256, std::string(64, 'b'));
  EXPECT_EQ(index.images.at("pi-4").sha256, std::string(64, 'a'));
}

TEST(ReleaseIndex, is_refused_with_a_wrong_earlier_release) {
  const std::pair<std::string_view, std::string_view> changes[] = {
      {"earlier 0.3.2", "earlier 0.3"}, {" 400", ""},     {"400", "-1"}, {"https:", "file:"},
      {"image 0.3.2", "image 0.3.1"},   {"pi-4", "../4"}, {"bbbb", ""}};
  for (const auto& [from, to] : changes) {
    std::string lines = earlier_lines();
    lines.replace(lines.find(from), from.size(), to);
    EXPECT_FALSE(read_index(with_signature(index_lines() + lines))) << lines;
  }
  EXPECT_FALSE(read_index(with_signature(index_lines() + earlier_lines() + earlier_lines())));
}

TEST(ReleaseIndex, requires_the_next_minor_version_only_before_a_later_one) {
  EXPECT_EQ(required_minor_version("0.9.3", "0.12.0"), "0.10");
  EXPECT_EQ(required_minor_version("0.5.0", "0.7.1"), "0.6");
  for (const std::string_view offered : {"0.6.9", "0.5.1", "0.3.0", ""})
    EXPECT_EQ(required_minor_version("0.5.0", offered), "") << offered;
}

TEST(ReleaseIndex, orders_by_version_before_build) {
  EXPECT_TRUE(std::is_gt(compare_releases("0.10.0", 1, "0.9.9", 2)));
  EXPECT_TRUE(std::is_gt(compare_releases("0.4.1", 1, "0.4.0", 2)));
  EXPECT_TRUE(std::is_gt(compare_releases("0.4.0", 3, "0.4.0", 2)));
  EXPECT_TRUE(std::is_eq(compare_releases("0.4.0", 3, "0.4.0", 0)));
  EXPECT_TRUE(std::is_lt(compare_releases("", 0, "0.4.0", 0)));
}

}  // namespace
}  // namespace tripod::boards
