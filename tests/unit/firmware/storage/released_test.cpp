// The volumes that releases have stored (tests/compat/volumes) are read whole.

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "firmware/storage/record.h"
#include "platform/boards/replication/layout.h"
#include "platform/json/json.h"

namespace tripod::storage {
namespace {

std::vector<json::Value> recorded_volumes() {
  std::vector<json::Value> volumes;
  for (const auto& file : std::filesystem::directory_iterator("tests/compat/volumes")) {
    std::ifstream stream(file.path());
    const std::string text(std::istreambuf_iterator<char>(stream), {});
    volumes.push_back(json::parse(text).value_or(json::Value()));
  }
  EXPECT_FALSE(volumes.empty());
  return volumes;
}

TEST(ReleasedVolume, keeps_every_field_of_its_records) {
  for (const json::Value& volume : recorded_volumes()) {
    for (const char* place : {"inEtcd", "besideCopy"}) {
      const std::string_view stored = json::get_string(volume, place);
      const auto record = decode(stored);
      ASSERT_TRUE(record) << stored;
      EXPECT_EQ(record->claim, json::get_string(volume, "listed", "claim"));
      EXPECT_EQ(static_cast<std::int64_t>(record->size_bytes),
                json::get_int(volume, "listed", "sizeBytes"));
      const json::Value before = *json::parse(stored);
      const json::Value after = *json::parse(encode(*record));
      for (const auto& [name, value] : before.get_object()) {
        const json::Value* kept = json::find(after, std::string_view(name));
        EXPECT_TRUE(kept != nullptr && *kept == value) << name;
      }
    }
  }
}

TEST(ReleasedVolume, has_its_copy_where_it_is_looked_for) {
  namespace replication = boards::replication;
  for (const json::Value& volume : recorded_volumes()) {
    const auto record = decode(json::get_string(volume, "besideCopy"));
    ASSERT_TRUE(record);
    const replication::Layout layout;
    const std::string name = layout.file(record->primary.id).substr(layout.folder().size() + 1);
    EXPECT_EQ(json::get_int(volume, "fileBytes", name),
              replication::metadata_bytes + static_cast<std::int64_t>(record->size_bytes));
  }
}

}  // namespace
}  // namespace tripod::storage
