// What is read from sysfs about a disk, and what is noted on it about a volume.

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/backup/folder_records.h"
#include "platform/boards/backup/snapshot/freezer.h"
#include "platform/boards/containers/ending.h"
#include "platform/boards/disk/write_cache.h"
#include "platform/boards/replication/copy_file.h"
#include "platform/boards/replication/jobs.h"
#include "platform/boards/replication/notes.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/mounts.h"
#include "tests/unit/platform/linux/files/folder_read_fault.h"

namespace tripod::boards {
namespace {

class DiskFiles : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root_); }

  void put(const std::string& path, std::string_view text) {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::filesystem::remove(root_ + path);
    ASSERT_TRUE(write_text(root_ + path, text));
  }

  std::string root_ = std::format("{}disk-files-{}", testing::TempDir(), ::getpid());
  replication::Layout layout_{root_ + "/replicated", root_ + "/run", "pvc-1"};
};

TEST_F(DiskFiles, only_a_usb_disk_without_a_known_cache_is_named) {
  const std::string disk = "/usb2/2-1/2-1:1.0/host0/block/sda";
  for (const auto& [path, text] : {std::pair("/usb2/idVendor", "1d6b\n"),
                                   {"/usb2/2-1/idVendor", "152d\n"},
                                   {"/usb2/2-1/idProduct", "0578\n"},
                                   {"/mmc0/block/mmcblk0/queue/write_cache", "write through\n"},
                                   {"/virtual/dm-0/queue/write_cache", "write through\n"}})
    put(path, text);
  put(disk + "/sda2/partition", "2\n");
  put(disk + "/queue/write_cache", "write through\n");
  std::filesystem::create_directories(root_ + "/virtual/dm-0/slaves");
  std::filesystem::create_directory_symlink(root_ + disk + "/sda2",
                                            root_ + "/virtual/dm-0/slaves/sda2");
  EXPECT_EQ(unflushed_usb_disk_at(root_ + disk + "/sda2"), "152d:0578");
  EXPECT_EQ(unflushed_usb_disk_at(root_ + "/virtual/dm-0"), "152d:0578");
  EXPECT_EQ(unflushed_usb_disk_at(root_ + "/mmc0/block/mmcblk0"), "");
  put(disk + "/queue/write_cache", "write back\n");
  EXPECT_EQ(unflushed_usb_disk_at(root_ + disk + "/sda2"), "");
}

TEST_F(DiskFiles, a_record_alternates_between_two_files_that_have_their_space) {
  put("/replicated/pvc-1/record.json", "released");
  const auto inode_of = [&](const char* name) {
    struct stat file{};
    EXPECT_EQ(::stat((layout_.folder() + name).c_str(), &file), 0);
    return file.st_ino;
  };
  ASSERT_TRUE(replication::save_record(layout_, "released"));
  const std::set inodes{inode_of("/record.json"), inode_of("/record.spare")};
  for (const std::string& text : {std::string(5000, 'x'), std::string("b"), std::string("c")}) {
    EXPECT_GE(std::filesystem::file_size(layout_.folder() + "/record.spare"), 4096U);
    ASSERT_TRUE(replication::save_record(layout_, text));
    EXPECT_EQ(trim(read_text(layout_.folder() + "/record.json").value_or("")), text);
    EXPECT_EQ((std::set{inode_of("/record.json"), inode_of("/record.spare")}), inodes);
  }
}

TEST_F(DiskFiles, a_kept_copy_outlives_its_file) {
  put("/replicated/pvc-1/7.img", "data");
  put("/replicated-orphans/pvc-10.8.newer.img", "of another volume");
  for (int times = 0; times < 2; ++times) ASSERT_TRUE(replication::keep_copy(layout_, 7, "newer"));
  ASSERT_TRUE(replication::mark_dropped(layout_, "attachment"));
  std::filesystem::remove(layout_.file(7));
  os::ReplicaState state;
  ASSERT_TRUE(replication::observe_notes(layout_, state));
  EXPECT_EQ(state.dropped_attachment, "attachment");
  ASSERT_EQ(state.kept.size(), 1U);
  EXPECT_EQ(read_text(root_ + "/" + state.kept[7]).value_or(""), "data");
  ASSERT_TRUE(replication::remove_kept_copies(layout_));
  EXPECT_EQ(names_in(layout_.orphans()).value(), std::vector<std::string>{"pvc-10.8.newer.img"});
}

TEST_F(DiskFiles, nothing_succeeds_on_a_folder_that_cannot_be_read) {
  put("/replicated/pvc-1/7.img", "data");
  put("/run/replicated/pvc-1/copy", "7");
  put("/run/containers/a/pid", "0");
  const bool ran = linux_os::run_with_unreadable_folders([&] {
    os::ReplicaState state;
    EXPECT_FALSE(replication::observe_files(layout_, 7, state));
    EXPECT_FALSE(replication::prune(layout_, 0));
    EXPECT_FALSE(replication::stop_all(root_ + "/run"));
    EXPECT_FALSE(kill_containers(root_ + "/run/containers"));
    EXPECT_FALSE(remove_contents(layout_.folder()));
    EXPECT_FALSE(first_names_in(layout_.folder(), 1));  // by which a claim's folder is empty
    EXPECT_FALSE(containers_writing_to(root_ + "/run", {layout_.folder()}));
  });
  if (!ran) GTEST_SKIP() << linux_os::needs_seccomp;
  EXPECT_EQ(read_text(layout_.file(7)).value_or(""), "data");
}

}  // namespace
}  // namespace tripod::boards
