#include "firmware/appliance/disks/handover.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>

#include "firmware/appliance/disks/data.h"
#include "firmware/management/profile.h"
#include "platform/linux/files/file_storage.h"
#include "platform/linux/files/tree_folder.h"
#include "platform/linux/files/tree_listing.h"
#include "tests/unit/platform/linux/files/folder_read_fault.h"

namespace tripod::appliance {
namespace {

class MemberHandover : public testing::Test {
 protected:
  using Paths = std::vector<std::string>;

  void SetUp() override {
    ASSERT_NE(::mkdtemp(root_.data()), nullptr);
    for (const char* file : {"/card/etcd/raft.db", "/card/pki/board-1/board.key",
                             "/disk/etcd/raft.db", "/disk/volumes/photo"})
      ASSERT_TRUE(management::write_private(storage_, root_ + file, file));
  }
  void TearDown() override { EXPECT_TRUE(linux_os::remove_tree(AT_FDCWD, root_)); }

  Result<> hand_over() { return hand_over_member(storage_, root_ + "/card", root_ + "/disk"); }
  Paths on_disk() const { return linux_os::list_tree(root_, "disk").value(); }

  std::string root_ = testing::TempDir() + "handover-XXXXXX";
  linux_os::FileStorage storage_;
};

TEST_F(MemberHandover, gives_the_disk_the_cards_member_and_keeps_its_own_files) {
  ASSERT_TRUE(hand_over());
  EXPECT_EQ(on_disk(), (Paths{"disk/etcd-replaced-1/etcd/raft.db", "disk/etcd/raft.db",
                              "disk/pki/board-1/board.key", "disk/volumes/photo"}));
  EXPECT_EQ(storage_.read_file(root_ + "/disk/etcd/raft.db", 100).value(), "/card/etcd/raft.db");
}

TEST_F(MemberHandover, changes_nothing_if_the_card_cannot_be_listed) {
  if (!linux_os::run_with_unreadable_folders([&] { EXPECT_FALSE(hand_over()); }))
    GTEST_SKIP() << linux_os::needs_seccomp;
  EXPECT_EQ(on_disk(), (Paths{"disk/etcd/raft.db", "disk/volumes/photo"}));
}

TEST_F(MemberHandover, changes_nothing_if_a_file_of_the_card_cannot_be_opened) {
  ASSERT_EQ(::symlink("../etcd", (root_ + "/card/pki/link").c_str()), 0);
  EXPECT_FALSE(hand_over());
  EXPECT_EQ(on_disk(), (Paths{"disk/etcd/raft.db", "disk/volumes/photo"}));
}

TEST_F(MemberHandover, a_card_that_cannot_be_listed_is_not_one_without_data) {
  EXPECT_TRUE(has_server_data(storage_, root_ + "/card").value());
  ASSERT_TRUE(storage_.make_directories(root_ + "/new/lost+found", 0700));
  EXPECT_FALSE(has_server_data(storage_, root_ + "/new").value());
  const bool ran = linux_os::run_with_unreadable_folders(
      [&] { EXPECT_FALSE(has_server_data(storage_, root_ + "/card").has_value()); });
  if (!ran) GTEST_SKIP() << linux_os::needs_seccomp;
}

}  // namespace
}  // namespace tripod::appliance
