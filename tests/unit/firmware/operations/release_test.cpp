#include "firmware/operations/updates/release.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <lzma.h>

#include <filesystem>

#include "platform/base/hash/sha256.h"
#include "platform/linux/machine.h"

namespace tripod::operations {
namespace {

using testing::HasSubstr;

constexpr std::size_t sector_bytes = 512;
/// The slot begins and ends in the middle of the pieces in which an image is unpacked.
constexpr std::uint32_t slot_first_sector = 2100;
constexpr std::uint32_t slot_sectors = 4200;

Bytes slot_of(std::string_view board) {
  Bytes slot;
  while (slot.size() < slot_sectors * sector_bytes)
    slot += std::format("{} {};", board, slot.size());
  return slot.substr(0, slot_sectors * sector_bytes);
}

Bytes card_of(std::string_view board) {
  Bytes card(slot_first_sector * sector_bytes, '\0');
  for (std::size_t i = 0; i < 4; ++i) {
    card[470 + i] = static_cast<char>(slot_first_sector >> (8 * i));
    card[474 + i] = static_cast<char>(slot_sectors >> (8 * i));
  }
  card.replace(510, 2, "\x55\xaa");
  return card + slot_of(board) + Bytes(3000, 'd');
}

Bytes packed(BytesView plain) {
  Bytes out(lzma_stream_buffer_bound(plain.size()), '\0');
  std::size_t size = 0;
  EXPECT_EQ(lzma_easy_buffer_encode(
                0, LZMA_CHECK_CRC64, nullptr, reinterpret_cast<const std::uint8_t*>(plain.data()),
                plain.size(), reinterpret_cast<std::uint8_t*>(out.data()), &size, out.size()),
            LZMA_OK);
  return out.substr(0, size);
}

class Release : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(folder_.data()), nullptr); }
  void TearDown() override {
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  os::Storage& storage() { return machine_->world().storage; }
  std::string path(std::string_view name) const { return std::format("{}/{}", folder_, name); }
  void write(const std::string& name, BytesView content) {
    EXPECT_TRUE(storage().replace_file(path(name), content, 0600));
    sums_ += std::format("{}  {}\n", to_hex(sha256(content)), name);
  }
  void add(const std::string& board, BytesView card, int build = 77) {
    write(std::format("tripod-1.2.3-{}.img.xz", board), packed(card));
    write(std::format("tripod-1.2.3-{}.manifest", board),
          std::format("# tripod image for {}; SOURCE_DATE_EPOCH={}\n# image sha256 {}\n", board,
                      build, to_hex(sha256(card))));
  }
  void add_sums() { write("SHA256SUMS", Bytes(sums_)); }

  /// Why the first image at that path cannot be used.
  std::string refusal(const std::string& at) {
    const auto images = find_release_images(storage(), at);
    if (!images) return images.error().message;
    const auto slot = read_boot_slot(storage(), images->front());
    return slot ? "" : slot.error().message;
  }

  const std::string image_ = "tripod-1.2.3-pi.img.xz";
  std::string folder_ = testing::TempDir() + "tripod-release-XXXXXX";
  std::string sums_;
  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
};

TEST_F(Release, a_folder_gives_each_kind_of_board_its_own_slot) {
  for (const std::string board : {"mini-pc", "raspberry-pi-4"}) add(board, card_of(board));
  add_sums();
  const auto images = find_release_images(storage(), folder_);
  ASSERT_TRUE(images) << images.error().message;
  std::set<std::string> boards;
  for (const ReleaseImage& image : *images) {
    boards.insert(image.manifest.board);
    EXPECT_EQ(image.manifest.version, "1.2.3");
    EXPECT_EQ(image.manifest.build, 77);
    EXPECT_TRUE(read_boot_slot(storage(), image).value_or("") == slot_of(image.manifest.board));
  }
  EXPECT_THAT(boards, testing::ElementsAre("mini-pc", "raspberry-pi-4"));
}

TEST_F(Release, one_image_needs_its_manifest_and_a_folder_its_checksums) {
  add("pi", card_of("pi"));
  EXPECT_EQ(refusal(path(image_)), "");
  EXPECT_THAT(refusal(folder_), HasSubstr("SHA256SUMS"));
  std::filesystem::remove(path("tripod-1.2.3-pi.manifest"));
  EXPECT_THAT(refusal(path(image_)), HasSubstr("beside the image"));
}

TEST_F(Release, a_download_that_is_not_whole_is_refused) {
  add("pi", card_of("pi"));
  const Bytes whole = packed(card_of("pi"));
  Bytes damaged = whole;
  damaged[whole.size() / 2] ^= 1;
  for (const auto& [content, reason] : std::initializer_list<std::pair<Bytes, const char*>>{
           {whole.substr(0, whole.size() - 1), "cut short"},
           {"", "cut short"},
           {damaged, "damaged"},
           {"<html>404 Not Found</html>", "no .xz file"},
           {packed(card_of("other")), "does not match its manifest"}}) {
    write(image_, content);
    EXPECT_THAT(refusal(path(image_)), HasSubstr(reason));
  }
}

TEST_F(Release, files_that_differ_from_the_checksums_are_refused) {
  add("pi", card_of("pi"));
  add_sums();
  write(image_, packed(card_of("other")));
  EXPECT_THAT(refusal(folder_), HasSubstr(".img.xz does not match SHA256SUMS"));
  add("pi", card_of("other"));
  EXPECT_THAT(refusal(path(image_)), HasSubstr(".manifest does not match SHA256SUMS"));
}

TEST_F(Release, images_of_two_releases_are_refused) {
  add("pi", card_of("pi"));
  add("pc", card_of("pc"), 78);
  add_sums();
  EXPECT_THAT(refusal(folder_), HasSubstr("several releases"));
}

TEST_F(Release, an_image_without_a_whole_slot_is_refused) {
  add("pi", Bytes(4096, 'x'));
  EXPECT_THAT(refusal(path(image_)), HasSubstr("no boot slot"));
  add("pi", card_of("pi").substr(0, (slot_first_sector + 1) * sector_bytes));
  EXPECT_THAT(refusal(path(image_)), HasSubstr("ends before its boot slot"));
}

}  // namespace
}  // namespace tripod::operations
