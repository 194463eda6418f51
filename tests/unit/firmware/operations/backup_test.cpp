#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "firmware/backup/backup_file.h"
#include "firmware/backup/restore/source.h"
#include "firmware/cli/loop_task.h"
#include "platform/archive/small_tar.h"

namespace tripod::operations {
namespace {

class BackupFileTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root.data()), nullptr);
    path = root + "/file";
  }
  void TearDown() override { std::filesystem::remove_all(root); }

  Task<Result<>> write(std::string passphrase) {
    const WallTime now = world.clock.wall_now();
    const auto authority =
        CO_TRY(pki::Authority::create("ca", std::chrono::days(1), now, world.entropy));
    const Site site{.profiles = {Profile{.settings_file = "/tripod.ini", .data_dir = "/data"}}};
    FileSink sink(world.storage, path + ".partial");
    BackupWriter writer(world, sink, passphrase);
    CO_TRY(co_await writer.begin(
        {now, site, {authority, authority}, archive::gzip("db" + sha256("db"))}));
    CO_TRY(co_await writer.add_piece("broken", {0, "half"}));
    CO_TRY(writer.end_volume({.name = "broken", .claim = "a/broken", .error = "I/O error"}));
    CO_TRY(writer.end_volume({.name = "empty", .claim = "a/empty", .size_bytes = 4096}));
    CO_TRY(co_await writer.add_piece("large", {0, "first"}));
    CO_TRY(co_await writer.add_piece("large", {9'000'000'000, "last"}));
    CO_TRY(writer.end_volume({.name = "large", .claim = "a/large", .size_bytes = 9'000'000'004}));
    CO_TRY(co_await writer.finish());
    co_return sink.commit(path);
  }

  Result<std::vector<SavedVolume>> check(const std::string& passphrase = "") {
    BackupReader reader(world.storage, path, passphrase);
    TRY(reader.read_cluster(world));
    return reader.check_volumes();
  }

  static Result<std::string> pieces_of(BackupReader& reader, const SavedVolume& volume) {
    TRY(reader.seek(volume));
    std::string text;
    while (true) {
      const auto piece = TRY(reader.next_piece());
      if (!piece) return text;
      text += std::format("{}:{} ", piece->offset, piece->data);
    }
  }

  std::unique_ptr<linux_os::Machine> machine = linux_os::Machine::create(LogLevel::error);
  os::World world = machine->world();
  std::string root = testing::TempDir() + "backup-XXXXXX";
  std::string path;
};

TEST_F(BackupFileTest, gives_its_volumes_back_in_any_order) {
  ASSERT_TRUE(cli::run_task(*machine, write("words")));
  const auto index = check("words");
  ASSERT_TRUE(index) << index.error().message;
  BackupReader reader(world.storage, path, "words");
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(pieces_of(reader, *find_saved(*index, "a/large")).value_or("refused"),
              "0:first 9000000000:last ");
    EXPECT_EQ(pieces_of(reader, *find_saved(*index, "empty")).value_or("refused"), "");
  }
  EXPECT_THAT(find_saved(*index, "a/broken").error().message, testing::EndsWith("I/O error"));
  EXPECT_THAT(find_saved(*index, "a/b").error().message, testing::EndsWith("has a/empty, a/large"));
  EXPECT_THAT(check().error().message, testing::EndsWith("expected its passphrase"));
}

TEST_F(BackupFileTest, is_refused_if_truncated_changed_or_short_of_a_piece) {
  ASSERT_TRUE(cli::run_task(*machine, write("")));
  const auto index = check();
  ASSERT_TRUE(index) << index.error().message;
  const Bytes whole = *world.storage.read_file(path, 1 << 20);
  for (std::size_t size = 0; size < whole.find_last_not_of('\0'); size += 256) {
    ASSERT_TRUE(world.storage.replace_file(path, whole.substr(0, size), 0600));
    EXPECT_FALSE(check()) << size;
  }
  for (const Bytes& damaged : {Bytes(whole).erase(whole.rfind("volumes/large"), 1024),
                               Bytes(whole).replace(whole.rfind("first"), 1, "F")}) {
    ASSERT_TRUE(world.storage.replace_file(path, damaged, 0600));
    EXPECT_FALSE(check());
    BackupReader reader(world.storage, path, "");
    EXPECT_FALSE(pieces_of(reader, index->back())) << "also if it changes after the check";
  }
}

TEST(Retention, removes_no_complete_backup_for_an_incomplete_one) {
  std::vector<std::string> names = {"1Z.backup", "2Z.backup"};
  for (const std::string name : {"3Z.backup", "4Z.backup", "5Z.backup"})
    names.insert(names.end(), {name, name + ".missing"});
  EXPECT_THAT(surplus_backups(names, "", "5Z.backup", 2),
              testing::ElementsAre("3Z.backup", "3Z.backup.missing"));
  EXPECT_THAT(surplus_backups(names, "", "6Z.backup", 2),
              testing::ElementsAre("4Z.backup", "4Z.backup.missing", "3Z.backup",
                                   "3Z.backup.missing", "1Z.backup"));
}

TEST(Source, takes_the_newest_backup_unless_clusters_share_the_target) {
  const std::string old = "tripod-aaaaaaaa-20260101T000000Z.backup";
  const std::string newer = "tripod-aaaaaaaa-20260102T030405Z.backup";
  const std::string others = "tripod-bbbbbbbb-20260103T000000Z.backup";
  std::vector<StoredFile> files = {{old},
                                   {newer},
                                   {newer + ".missing"},
                                   {"tripod-aaaaaaaa-partial-board-1"},
                                   {"tripod-aaaaaaaa-xxxxxxxxTxxxxxxZ.backup"}};
  const auto chosen = [&](std::string_view name, std::string_view prefix) {
    const auto backup = choose_backup(find_backups(files), name, prefix);
    return backup ? backup->name : backup.error().message;
  };
  ASSERT_EQ(find_backups(files).size(), 2U);
  EXPECT_EQ(find_backups(files)[0].time, "2026-01-02T03:04:05Z");
  EXPECT_FALSE(find_backups(files)[0].is_complete);
  EXPECT_THAT(chosen("", ""), testing::EndsWith(newer + " (incomplete), " + old));
  std::erase_if(files, [](const StoredFile& file) { return file.name.ends_with(".missing"); });
  EXPECT_EQ(chosen("", ""), newer);
  EXPECT_THAT(chosen("", "tripod-cccccccc-"), testing::HasSubstr("of another cluster"));
  EXPECT_EQ(chosen(old, ""), old);
  EXPECT_THAT(chosen(others, ""), testing::HasSubstr("has no backup"));
  files.push_back({others});
  EXPECT_THAT(chosen("", ""), testing::EndsWith(others + ", " + newer));
  EXPECT_EQ(chosen("", "tripod-aaaaaaaa-"), newer);
}

}  // namespace
}  // namespace tripod::operations
