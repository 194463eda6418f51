#include "platform/boards/containers/pod_ground.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "platform/boards/system/files.h"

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

}  // namespace
}  // namespace tripod::boards
