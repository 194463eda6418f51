// The parts of remote management that need no network.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "firmware/admin/changes/profiles.h"
#include "firmware/backup/stores/stores.h"
#include "firmware/management/changes/journal.h"
#include "platform/https/s3_signature.h"
#include "platform/ini/edit.h"

namespace tripod::operations {
namespace {

TEST(IniEdit, changes_one_line_and_keeps_the_others) {
  const auto edit = [](std::string_view name, std::optional<std::string_view> value) {
    return ini::with_value("[a]\nx = 1 # why\n# note\ny = 2\n[b]\n", name, value)
        .value_or("refused");
  };
  EXPECT_EQ(edit("a.x", "1"), "[a]\nx = 1 # why\n# note\ny = 2\n[b]\n");
  EXPECT_EQ(edit("A.X", "p #q"), "[a]\nx = \"p #q\"\n# note\ny = 2\n[b]\n");
  EXPECT_EQ(edit("a.x", std::nullopt), "[a]\n# note\ny = 2\n[b]\n");
  EXPECT_THAT(edit("a.z", "3"), testing::EndsWith("y = 2\nz = 3\n[b]\n"));
  EXPECT_THAT(edit("b.x", "3"), testing::EndsWith("y = 2\n[b]\nx = 3\n"));
  EXPECT_THAT(edit("c.x", "3"), testing::EndsWith("[b]\n\n[c]\nx = 3\n"));
  EXPECT_EQ(edit("a.x", "1\n[c]"), "refused");
  EXPECT_EQ(edit("x", "1"), "refused");
}

TEST(Renames, replace_whole_addresses_once) {
  EXPECT_EQ(
      rename_in(
          "10.0.0.1/24, https://10.0.0.1:2, 10.0.0.11, 110.0.0.1, 10.0.0.2",
          {{"10.0.0.1", "10.0.0.2"}, {"10.0.0.2", "10.0.0.3"}, {"10.0.0.1/24", "10.0.0.2/16"}}),
      "10.0.0.2/16, https://10.0.0.2:2, 10.0.0.11, 110.0.0.1, 10.0.0.3");
}

TEST(Retention, keeps_the_new_backup_though_the_clock_is_behind_and_all_files_of_others) {
  EXPECT_THAT(surplus_backups(
                  {"a-3Z.backup", "a-1Z.backup", "a-2Z.backup", "b-0Z.backup", "a-0Z.backup.keep"},
                  "a-", "a-1Z.backup", 2),
              testing::ElementsAre("a-2Z.backup"));
}

TEST(Terminal, gets_no_control_characters) {
  EXPECT_EQ(printable("a\x1b[2J\r\u009bé\n"), "a?[2J???é\n");
}

TEST(S3, signs_as_botocore_does) {
  http::RequestHead head{.method = "PUT",
                         .path = "/bucket/a%20b",
                         .query = "list-type=2&prefix=a%2F",
                         .authority = "nas.test:9000"};
  https::sign_s3_request(head, "body", {"key", "secret", "us-east-1"},
                         *parse_rfc3339("2026-01-02T03:04:05Z"));
  EXPECT_THAT(
      std::string(head.headers.get("authorization")),
      testing::EndsWith("f19143cd841ac77e6e7069d4fa2484fd0a6adbc4160b54227639d747970fd7f4"));
}

/// Loses its power after so many writes.
struct FailingStorage final : os::Storage {
  std::string vfs_name() const override { return ""; }
  Result<Bytes> read_file(const std::string& path, std::size_t most) override {
    return disk.read_file(path, most);
  }
  Result<> replace_file(const std::string& path, BytesView content, unsigned mode) override {
    if (is_full) return fail(ErrorCode::no_space, "full");
    return powered().and_then([&] { return disk.replace_file(path, content, mode); });
  }
  Result<std::unique_ptr<os::FileWriter>> create_file(const std::string& path,
                                                      unsigned mode) override {
    return powered().and_then([&] { return disk.create_file(path, mode); });
  }
  Result<> rename_file(const std::string& from, const std::string& to) override {
    return powered().and_then([&] { return disk.rename_file(from, to); });
  }
  Result<> make_directories(const std::string& path, unsigned mode) override {
    return powered().and_then([&] { return disk.make_directories(path, mode); });
  }
  Result<> remove_file(const std::string& path) override {
    return powered().and_then([&] { return disk.remove_file(path); });
  }
  bool exists(const std::string& path) override { return disk.exists(path); }
  Result<std::vector<std::string>> list(const std::string& path) override {
    return disk.list(path);
  }
  Result<std::uint64_t> free_bytes(const std::string& path) override {
    return disk.free_bytes(path);
  }
  Result<> powered() { return writes_left-- > 0 ? Result<>() : fail(ErrorCode::io, "no power"); }

  linux_os::FileStorage disk;
  int writes_left = 0;
  bool is_full = false;
};

class JournalTest : public testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root.data()), nullptr);
    for (const char* name : {"/tripod.ini", "/pki/key", "/etcd/db"})
      ASSERT_TRUE(management::write_private(storage.disk, root + name, "old"));
    ASSERT_TRUE(management::write_private(storage.disk, root + "/etcd-staged/db", "new"));
    storage.writes_left = GetParam();
  }
  void TearDown() override { std::filesystem::remove_all(root); }

  management::Journal journal() { return {storage, {root + "/tripod.ini", root}}; }
  Profile profile(const char* text) const {
    return {.settings = text, .files = {{root + "/pki/key", text}}};
  }
  std::string read(const char* name) {
    return storage.read_file(root + name, 1000).value_or("none");
  }
  std::string outcome() { return read("/board/last-change.json"); }
  /// Whether a trial goes on.
  bool restart() {
    storage.writes_left = 1000;
    const auto trial = journal().recover();
    EXPECT_TRUE(trial.has_value());
    return trial && *trial;
  }

  std::string root = testing::TempDir() + "journal-XXXXXX";
  FailingStorage storage;
};

TEST_P(JournalTest, a_final_change_is_whole_or_absent) {
  const management::JournalEntry entry{
      .id = "1", .profile = profile("new"), .etcd_dir = root + "/etcd"};
  const bool begun = journal().write(entry).has_value();
  if (begun) std::ignore = journal().replay(entry, "");
  EXPECT_FALSE(restart());
  for (const char* name : {"/tripod.ini", "/pki/key", "/etcd/db"})
    EXPECT_EQ(read(name), begun ? "new" : "old");
  EXPECT_EQ(read("/etcd-replaced-1/db"), begun ? "old" : "none");
  EXPECT_EQ(outcome(), begun ? R"({"id":"1","failure":""})" : "none");
}

TEST_P(JournalTest, a_trial_outlasts_only_its_own_reboot_unless_it_is_confirmed) {
  management::JournalEntry entry{.id = "1", .profile = profile("old"), .trial_s = 60};
  bool installed = journal().write(entry) && journal().install(profile("new"));
  entry.skip_once = true;
  installed = installed && journal().write(entry);
  const bool confirmed = installed && journal().close("1", "");
  EXPECT_EQ(restart(), installed && !confirmed);
  for (const char* name : {"/tripod.ini", "/pki/key"})
    EXPECT_EQ(read(name), installed ? "new" : "old");
  EXPECT_FALSE(restart());
  for (const char* name : {"/tripod.ini", "/pki/key"})
    EXPECT_EQ(read(name), confirmed ? "new" : "old");
  if (installed) EXPECT_THAT(outcome(), testing::HasSubstr(confirmed ? R"(:"")" : "rolled back"));
}

TEST_P(JournalTest, a_rollback_on_a_full_disk_does_not_look_like_a_confirmation) {
  storage.writes_left = 1000;
  ASSERT_TRUE(journal().write({.id = "1", .profile = profile("old"), .trial_s = 60}));
  storage.writes_left = GetParam();
  const bool confirmed = journal().close("1", "").has_value();
  EXPECT_EQ(journal().last_outcome().is_null(), !confirmed);
  storage.is_full = true;
  EXPECT_FALSE(restart());
  EXPECT_FALSE(journal().is_open());
  EXPECT_EQ(read("/board/closed-change.json"), "none");
  EXPECT_EQ(outcome().contains(R"("failure":"")"), confirmed);
}

INSTANTIATE_TEST_SUITE_P(PowerCutAfterWrites, JournalTest, testing::Range(0, 16));

}  // namespace
}  // namespace tripod::operations
