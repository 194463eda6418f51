// FolderScan, StagedFiles and FolderView together, on the file system of the build folder.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <format>
#include <random>

#include "platform/boards/backup/snapshot/folder_view.h"
#include "platform/boards/system/host.h"

namespace tripod::boards {
namespace {

using namespace std::chrono_literals;

Result<> always() {
  return {};
}

class SnapshotTest : public testing::Test {
 protected:
  using enum FolderView::Content;
  using enum FolderView::Outcome;

  void SetUp() override {
    if (!use_private_mounts() || !open_file("/dev/fuse", O_RDWR))
      GTEST_SKIP() << "it needs root and FUSE";
    folder_ = std::filesystem::current_path() / "snapshot_XXXXXX";
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    staged_ = StagedFiles({folder_});
    shell("mkdir -p claim/sub; echo one >claim/sub/cold");
  }
  void TearDown() override {
    if (!folder_.empty()) std::filesystem::remove_all(folder_);
  }

  void shell(const std::string& script) { ASSERT_TRUE(run_shell("cd \"$1\"; " + script, folder_)); }
  Descriptor writer(const std::string& name) {
    return open_file(folder_ + "/claim/" + name, O_RDWR | O_CREAT).value();
  }
  void begin(std::chrono::seconds write_time_max = 60s) {
    std::this_thread::sleep_for(30ms);  // no ctime is of the current tick then
    scan_ = FolderScan::open(folder_ + "/claim", 100, write_time_max).value();
    ASSERT_TRUE(has_changed());
  }
  bool has_changed() { return scan_->update(always).value(); }
  Result<bool> stage() { return staged_.update(*scan_, {}, always); }
  void take_moment() {
    do ASSERT_TRUE(stage());
    while (has_changed());
  }
  /// What the script prints in the view.
  Bytes seen(const std::string& script, FolderView::Content content = exact,
             std::uint64_t epoch = 1) {
    const auto view = FolderView::mount(open_file("/dev/fuse", O_RDWR).value(), *scan_, staged_,
                                        {folder_ + "/view", content, epoch});
    shell(std::format("(cd view; {}) >out 2>errors; true", script));
    outcome_ = view.value()->close();
    return read_text(folder_ + "/out", 64 << 20).value();
  }

  std::string folder_;
  std::optional<FolderScan> scan_;
  StagedFiles staged_{{.folder = ""}};
  FolderView::Outcome outcome_ = served;
};

TEST_F(SnapshotTest, a_scan_sees_each_kind_of_change) {
  begin();
  for (const char* change :
       {"cp -p sub/cold ../time; echo two 1<>sub/cold; touch -r ../time sub/cold",
        "chmod 600 sub/cold", "ln sub/cold ../outside", "mv sub other", "rm other/cold",
        "rmdir other; ln -s / other"}) {
    EXPECT_FALSE(has_changed());
    shell(std::format("cd claim; {}", change));
    EXPECT_TRUE(has_changed()) << change;
    take_moment();
  }
  EXPECT_EQ(seen("find .; readlink other"), ".\n./other\n/\n");
  shell("cd claim; touch $(seq 100)");
  EXPECT_EQ(scan_->update(always).error(), ErrorCode::exhausted);
}

TEST_F(SnapshotTest, a_write_to_a_dirty_mapped_page_is_seen) {
  shell("echo 0 >claim/mapped");
  void* page = ::mmap(nullptr, 2, PROT_WRITE, MAP_SHARED, writer("mapped").get(), 0);
  ASSERT_NE(page, MAP_FAILED);
  volatile char& digit = *static_cast<char*>(page);
  digit = '1';
  begin(0s);
  if (!scan_->stamps_mapped_writes()) GTEST_SKIP() << "this file system does not show such writes";
  for (const char next : {'2', '3'}) {
    take_moment();
    digit = next;
    EXPECT_TRUE(has_changed()) << next;
  }
  take_moment();
  digit = '4';
  EXPECT_EQ(seen("cat mapped"), "3\n");
  ::munmap(page, 2);
}

TEST_F(SnapshotTest, a_copy_follows_random_writes_holes_and_truncations) {
  const Descriptor file = writer("hot");
  ASSERT_TRUE(write_at(writer("ballast").get(), 0, Bytes((16 << 20) - 100'000, 'x')));
  const Descriptor ballast = writer("ballast");  // the copy is partly in memory, partly on the disk
  shell("ln claim/hot claim/sub/again");
  begin();
  std::mt19937 random(1);
  const auto place = [&] { return static_cast<std::uint32_t>(random() % 300'000); };
  for (char round = 0; round < 30; ++round) {
    ASSERT_EQ(::ftruncate(file.get(), place()), 0);
    ASSERT_TRUE(write_at(file.get(), place(), Bytes(place(), round % 5 == 0 ? '\0' : round)));
    ASSERT_EQ(::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, place(), 40'000),
              0);
    take_moment();
    const Bytes expected = read_text(folder_ + "/claim/hot", 1 << 20).value();
    ASSERT_TRUE(write_at(file.get(), place(), "later"));
    ASSERT_TRUE(seen("cat hot sub/again") == expected + expected) << int{round};
  }
}

TEST_F(SnapshotTest, a_reader_of_lost_content_is_killed) {
  begin();
  EXPECT_EQ(seen("touch ../claim/new; ls; cat sub/cold"), "sub\none\n");
  EXPECT_EQ(outcome_, served);
  EXPECT_EQ(seen("exec <sub/cold; echo three >../claim/sub/cold; cat; echo $?"), "137\n");
  EXPECT_EQ(outcome_, reader_killed);
  EXPECT_EQ(seen("cat sub/cold; echo $?"), "137\n");
  EXPECT_EQ(seen("cat sub/cold; echo $?", unchanged), "1\n");
  EXPECT_EQ(seen("dd if=sub/cold", live), "three\n");
}

TEST_F(SnapshotTest, no_link_or_pipe_is_opened_in_place_of_a_file) {
  shell("mkdir host; echo secret >host/cold");
  begin();
  for (const char* swap : {"ln -sf ../../host/cold sub/cold", "rm sub/cold; mkfifo sub/cold",
                           "mv sub old; ln -s ../host sub", "rm sub; mv ../host sub"}) {
    shell(std::format("cd claim; {}", swap));
    EXPECT_EQ(seen("cat sub/cold; echo $?", live), "1\n") << swap;
  }
}

TEST_F(SnapshotTest, only_a_sealed_file_of_the_same_epoch_has_the_same_ctime_again) {
  const Descriptor file = writer("hot");
  begin();
  EXPECT_NE(seen("stat -c %z hot"), seen("stat -c %z hot"));
  const Bytes first = seen("stat -c %z sub/cold");
  EXPECT_EQ(seen("stat -c %z sub/cold"), first);
  EXPECT_NE(seen("stat -c %z sub/cold", exact, 2), first);
  EXPECT_NE(seen("stat -c %z ../claim/sub/cold"), first);
}

TEST_F(SnapshotTest, copies_leave_the_disk_its_room) {
  constexpr std::uint64_t all = std::uint64_t{1} << 60;
  const Descriptor file = writer("hot");
  ASSERT_TRUE(write_at(file.get(), 1 << 30, "a sparse file fits into memory"));
  begin();
  staged_ = StagedFiles({.folder = folder_, .free_bytes_min = all});
  EXPECT_TRUE(stage());
  ASSERT_TRUE(write_at(file.get(), 0, Bytes(17 << 20, 'x')));
  EXPECT_TRUE(has_changed());
  EXPECT_EQ(stage().error_or(Error()), ErrorCode::no_space);
  staged_ = StagedFiles({.folder = folder_, .short_bytes = all});
  take_moment();
  EXPECT_EQ(names_in(folder_).value(), std::vector<std::string>{"claim"});
  EXPECT_EQ(seen("head -c1 hot; echo $?"), "137\n");
}

}  // namespace
}  // namespace tripod::boards
