#include "platform/boards/containers/pod_ground.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "platform/boards/containers/groups.h"
#include "platform/boards/containers/log_file.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/mounts.h"

namespace tripod::boards {
namespace {

namespace fs = std::filesystem;

/// Pods below a folder that is reached by a link, as where the data of a board are on another disk.
class PodGroundTest : public testing::Test {
 protected:
  void SetUp() override {
    if (::geteuid() != 0) GTEST_SKIP() << "mounts want root";
    std::string name = fs::current_path() / "pod_ground_XXXXXX";
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    folder_ = name;
    fs::create_directory(path("disk"));
    fs::create_directory_symlink(path("disk"), path("data"));
    fs::create_directories(path("data/pod/volumes"));
    fs::create_directory(path("precious"));
    put("precious/file", "mine");
  }
  void TearDown() override {
    if (!folder_.empty()) EXPECT_TRUE(ground_.remove_tree(folder_));
  }

  std::string path(std::string_view name) const { return folder_ + "/" + std::string(name); }
  void put(std::string_view name, std::string_view text) const {
    std::ofstream(path(name)) << text;
  }
  std::string content(std::string_view name) const {
    return read_text(path(name)).value_or("nothing");
  }

  PodGround ground_;
  std::string folder_;
};

TEST_F(PodGroundTest, a_bare_folder_shows_no_mounts_not_even_later_ones) {
  ASSERT_TRUE(ground_.mount_memory(path("disk"), 0));
  ASSERT_TRUE(ground_.share_mounts(path("disk")));
  for (const char* name : {"disk/earlier", "disk/later"}) {
    fs::create_directory(path(name));
    put(std::format("{}/file", name), "beneath");
  }
  ASSERT_TRUE(ground_.mount_memory(path("disk/earlier"), 0));
  const os::BareFolder bare = ground_.without_mounts(path("data")).value();
  ASSERT_TRUE(ground_.mount_memory(path("disk/later"), 0));
  for (const char* name : {"earlier", "later"}) {
    EXPECT_EQ(content(std::format("disk/{}/file", name)), "nothing");
    EXPECT_EQ(read_text(std::format("{}/{}/file", bare.path, name)), "beneath");
  }
  EXPECT_EQ(ground_.folder_use(bare.path).inodes, 5U);
}

TEST(RemoteMounts, are_told_by_their_types) {
  const auto mounts = remote_mounts_in(
      "1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n"
      "2 1 0:50 / /my\\040films rw shared:2 master:1 - fuse.rclone nfs: rw\n"
      "3 1 0:51 / /sys/fs/fuse/connections rw - fusectl fusectl rw\n"
      "4 1 0:52 /a /nas rw - nfs4 nas:/a rw\n"
      "5 1 0:53 / /proc/fs/nfsd rw - nfsd nfsd rw\n");
  std::string text;
  for (const os::RemoteMount& mount : mounts)
    text += std::format("{} {} {};", mount.point, mount.type, mount.device);
  EXPECT_EQ(text, "/my films fuse.rclone 0:50;/nas nfs4 0:52;");
}

TEST_F(PodGroundTest, a_clone_has_all_that_its_source_has) {
  put("precious/.hidden", "too");
  fs::resize_file(path("precious/.hidden"), 1 << 30);
  fs::create_hard_link(path("precious/file"), path("precious/same"));
  fs::create_symlink("/etc", path("precious/link"));
  ASSERT_EQ(::mkfifo(path("precious/pipe").c_str(), 0600), 0);
  ASSERT_EQ(::chown(path("precious/file").c_str(), 7, 8), 0);
  ASSERT_EQ(::chmod(path("precious/file").c_str(), 04750), 0);
  const bool has_attributes = ::setxattr(path("precious/file").c_str(), "user.a", "b", 1, 0) == 0;
  const Result<> cloned = ground_.clone_volume(path("precious"), path("data/copy/pvc-1"));
  ASSERT_TRUE(cloned) << cloned.error().message;
  struct stat file{}, sparse{};
  ASSERT_EQ(::stat(path("data/copy/pvc-1/same").c_str(), &file), 0);
  EXPECT_EQ(std::format("{:o} {}:{} {}", file.st_mode, file.st_uid, file.st_gid, file.st_nlink),
            "104750 7:8 2");
  EXPECT_EQ(content("data/copy/pvc-1/file"), "mine");
  EXPECT_EQ(fs::last_write_time(path("data/copy/pvc-1/file")),
            fs::last_write_time(path("precious/file")));
  EXPECT_EQ(::getxattr(path("data/copy/pvc-1/file").c_str(), "user.a", nullptr, 0) == 1,
            has_attributes);
  ASSERT_EQ(::stat(path("data/copy/pvc-1/.hidden").c_str(), &sparse), 0);
  EXPECT_TRUE(sparse.st_size == 1 << 30 && sparse.st_blocks < 1024);
  EXPECT_EQ(fs::read_symlink(path("data/copy/pvc-1/link")), "/etc");
  EXPECT_TRUE(fs::is_fifo(path("data/copy/pvc-1/pipe")));
}

TEST_F(PodGroundTest, a_source_that_changes_gives_no_clone) {
  put("precious/large", std::string(32 << 20, 'x'));
  const std::jthread writer([this](const std::stop_token& stop) {
    while (!stop.stop_requested()) std::ofstream(path("precious/file"), std::ios::app) << 'x';
  });
  while (fs::file_size(path("precious/file")) < 10) std::this_thread::yield();
  const Result<> cloned = ground_.clone_volume(path("precious"), path("data/copy/pvc-1"));
  EXPECT_TRUE(!cloned && cloned.error() == ErrorCode::conflict);
  EXPECT_TRUE(fs::is_empty(path("data/copy")));
}

TEST_F(PodGroundTest, a_bound_claim_is_found_but_neither_counted_nor_removed_with_its_pod) {
  const std::string point = path("data/pod/volumes/claims/pvc-1/mount");
  fs::create_directories(point);
  const std::uint64_t with_point = ground_.folder_use(path("data/pod")).inodes;
  ASSERT_TRUE(ground_.mount({.type = "", .source = path("precious"), .options = {"bind"}}, point));
  EXPECT_EQ(content("data/pod/volumes/claims/pvc-1/mount/file"), "mine");
  EXPECT_EQ(ground_.mounts_below(path("data/pod")), std::vector{point});
  EXPECT_EQ(ground_.folder_use(path("data/pod")).inodes, with_point - 1);
  ASSERT_TRUE(ground_.remove_tree(path("data/pod")));
  EXPECT_FALSE(fs::exists(path("data/pod")));
  EXPECT_EQ(content("precious/file"), "mine");
}

TEST_F(PodGroundTest, removes_a_pod_but_not_what_was_mounted_in_it) {
  for (const char* point : {"data/pod/a", "data/pod/volumes/b"}) {
    fs::create_directory(path(point));
    ASSERT_EQ(::mount(path("precious").c_str(), path(point).c_str(), nullptr, MS_BIND, nullptr), 0);
  }
  put("data/pod/volumes/file", "");
  ASSERT_EQ(::mount(path("precious/file").c_str(), path("data/pod/volumes/file").c_str(), nullptr,
                    MS_BIND, nullptr),
            0);
  fs::create_directory(path("data/pod/volumes/memory"));
  ASSERT_TRUE(ground_.mount_memory(path("data/pod/volumes/memory"), 4096));
  const auto removed = ground_.remove_tree(path("data/pod"));
  EXPECT_TRUE(removed) << removed.error().message;
  EXPECT_FALSE(fs::exists(path("disk/pod")));
  EXPECT_EQ(content("precious/file"), "mine");
}

/// A program in a pod can make such a tree, and its pod has to go all the same.
TEST_F(PodGroundTest, removes_folders_that_are_deeper_than_paths_are_long) {
  constexpr int depth = 400;
  const std::string name(100, 'x');
  Descriptor folder = open_file(path("data/pod"), O_RDONLY).value();
  for (int i = 0; i < depth; ++i) {
    ASSERT_EQ(::mkdirat(folder.get(), name.c_str(), 0700), 0);
    folder = Descriptor(::openat(folder.get(), name.c_str(), O_RDONLY | O_CLOEXEC));
  }
  const auto removed = ground_.remove_tree(path("data/pod"));
  EXPECT_TRUE(removed) << removed.error().message;
  EXPECT_FALSE(fs::exists(path("disk/pod")));
}

/// Each run of a container binds its parts of volumes once more.
TEST_F(PodGroundTest, measures_what_is_hidden_deep_down_and_nothing_behind_links) {
  constexpr std::uint64_t mebibyte = 1024 * 1024;
  put("precious/large", std::string(8 * mebibyte, 'x'));
  fs::create_directory_symlink(path("precious"), path("data/pod/link"));
  put("data/pod/file", std::string(mebibyte, 'x'));
  fs::create_hard_link(path("data/pod/file"), path("data/pod/volumes/same"));
  Descriptor here = open_file(path("data/pod"), O_RDONLY).value();
  const std::string name(200, 'd');
  for (int i = 0; i < 30; ++i) {
    ASSERT_EQ(::mkdirat(here.get(), name.c_str(), 0700), 0);
    here = Descriptor(::openat(here.get(), name.c_str(), O_RDONLY));
  }
  const Descriptor deep(::openat(here.get(), "file", O_WRONLY | O_CREAT, 0600));
  ASSERT_TRUE(write_at(deep.get(), 0, std::string(2 * mebibyte, 'x')));
  EXPECT_EQ(ground_.folder_use(path("data/pod")).bytes / mebibyte, 3U);
}

TEST_F(PodGroundTest, binds_a_part_in_place_of_the_one_before) {
  const std::string point = path("data/pod/part");
  for (const char* part : {"one", "two", "deep/three"})
    ASSERT_TRUE(ground_.bind_part(path("precious"), part, point)) << part;
  put("data/pod/part/file", "three");
  EXPECT_EQ(content("precious/deep/three/file"), "three");
  EXPECT_EQ(::umount2(point.c_str(), MNT_DETACH), 0);
  EXPECT_NE(::umount2(point.c_str(), MNT_DETACH), 0) << "another one was below it";
  fs::create_directory_symlink("/etc", path("precious/out"));
  EXPECT_FALSE(ground_.bind_part(path("precious"), "out/ssh", point));
}

TEST_F(PodGroundTest, reads_only_regular_files) {
  ASSERT_EQ(::mkfifo(path("precious/fifo").c_str(), 0600), 0);
  // With a writer that has said something, code that opens the FIFO fails here instead of hanging.
  const Descriptor writer = open_file(path("precious/fifo"), O_RDWR).value();
  ASSERT_EQ(::write(writer.get(), "text", 4), 4);
  fs::create_symlink("/fifo", path("precious/to-fifo"));
  fs::create_symlink("/file", path("precious/to-file"));
  for (const char* name : {"fifo", "to-fifo", "."}) {
    const auto read = ground_.read_inside(path("precious"), name, 4);
    ASSERT_FALSE(read) << name;
    EXPECT_EQ(read.error().message, std::string(name) + " is not a regular file");
  }
  EXPECT_EQ(ground_.read_inside(path("precious"), "to-file", 3).value_or(""), "min");
  EXPECT_FALSE(ground_.read_piece(path("precious/fifo"), 0, 4));
  EXPECT_FALSE(ground_.read_piece("/dev/null", 0, 4));
}

TEST_F(PodGroundTest, writes_and_links_without_touching_other_names) {
  fs::create_symlink(path("precious/file"), path("data/pod/b.new"));
  const std::string longest(255, 'x');
  for (const std::string& name : std::vector<std::string>{"a.new", "a", "b", longest}) {
    ASSERT_TRUE(ground_.write_file(path("data/pod/" + name), name, 0644, {})) << name;
    ASSERT_TRUE(ground_.link("../" + name, path("data/pod/volumes/" + name))) << name;
  }
  EXPECT_EQ(content("data/pod/volumes/a.new"), "a.new");
  EXPECT_EQ(content("data/pod/volumes/a"), "a");
  EXPECT_EQ(content("precious/file"), "mine");
  EXPECT_EQ(ground_.names_in(path("data/pod/volumes")).value().size(), 4U);
}

TEST_F(PodGroundTest, uses_a_temporary_name_only_to_replace_a_link) {
  const Descriptor renames(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  ASSERT_GE(::inotify_add_watch(renames.get(), path("data/pod").c_str(), IN_MOVED_FROM), 0);
  for (const auto& [target, replaces] :
       {std::pair("first", false), {"first", false}, {"firs", true}, {"first", true}}) {
    ASSERT_TRUE(ground_.link(target, path("data/pod/log")));
    EXPECT_EQ(fs::read_symlink(path("data/pod/log")), target);
    std::array<char, 4096> events{};
    EXPECT_EQ(::read(renames.get(), events.data(), events.size()) > 0, replaces) << target;
  }
}

TEST_F(PodGroundTest, removes_a_folder_with_more_names_than_are_listed_at_a_time) {
  put("data/pod/volumes/0", "");
  for (int i = 1; i < 5000; ++i)
    fs::create_hard_link(path("data/pod/volumes/0"), path("data/pod/volumes/" + std::to_string(i)));
  EXPECT_TRUE(ground_.remove_tree(path("data/pod")));
  EXPECT_FALSE(fs::exists(path("disk/pod")));
}

TEST(Pressure, is_read_as_the_kernel_writes_it) {
  EXPECT_FALSE(parse_pressure(""));
  const auto stall = parse_pressure(
      "some avg10=1.50 avg60=0.25 avg300=0.00 total=77\n"
      "full avg10=0.00 avg60=0.00 avg300=12.00 total=5\n");
  ASSERT_TRUE(stall);
  EXPECT_EQ(std::tuple(stall->some.avg10, stall->some.avg60, stall->some.total_us),
            std::tuple(1.5, 0.25, 77U));
  EXPECT_EQ(std::tuple(stall->full.avg300, stall->full.total_us), std::tuple(12.0, 5U));
}

TEST_F(PodGroundTest, two_rotations_of_a_log_within_a_second_keep_both_files) {
  auto log = LogFile::open(path("logs/0.log"));
  ASSERT_TRUE(log);
  for (int i = 0; i < 3; ++i)
    log->append(Bytes(LogFile::bytes_max, 'x'), WallTime() + std::chrono::hours(1));
  EXPECT_EQ(names_in(path("logs")).value().size(), 3U);
}

}  // namespace
}  // namespace tripod::boards
