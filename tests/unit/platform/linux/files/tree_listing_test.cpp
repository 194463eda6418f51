#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>

#include "platform/linux/files/directory_trees.h"
#include "platform/linux/files/file_storage.h"
#include "platform/linux/files/folder_reader.h"
#include "platform/linux/files/locked_folder.h"
#include "platform/linux/files/tree_folder.h"
#include "tests/unit/platform/linux/files/folder_read_fault.h"

namespace tripod::linux_os {
namespace {

class FolderListing : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(root_.data()), nullptr);
    ASSERT_TRUE(storage_.make_directories(root_ + "/top/inner/empty", 0700));
    ASSERT_TRUE(storage_.replace_file(root_ + "/top/inner/file", "", 0600));
  }
  void TearDown() override { EXPECT_TRUE(remove_tree(AT_FDCWD, root_)); }

  Result<std::vector<std::string>> list_files(const std::string& subfolder) const {
    return LockedFolder::open(root_).value().list_files(subfolder);
  }

  std::string root_ = testing::TempDir() + "listing-XXXXXX";
  FileStorage storage_;
};

TEST_F(FolderListing, follows_a_link_only_at_the_top) {
  ASSERT_EQ(::symlink("top", (root_ + "/alias").c_str()), 0);
  ASSERT_EQ(::symlink("..", (root_ + "/top/loop").c_str()), 0);
  EXPECT_EQ(list_files("alias").value(),
            (std::vector<std::string>{"alias/inner/file", "alias/loop"}));
  EXPECT_TRUE(list_files("missing").value().empty());
}

TEST_F(FolderListing, a_read_error_is_not_an_empty_folder) {
  Result<std::vector<std::string>> files;
  if (!run_with_unreadable_folders([&] { files = list_files("top"); }))
    GTEST_SKIP() << needs_seccomp;
  EXPECT_TRUE(!files && files.error() == ErrorCode::io);
}

TEST_F(FolderListing, only_a_missing_folder_counts_as_empty) {
  using Names = std::vector<std::string>;
  EXPECT_EQ(names_in(root_ + "/top/inner").value(), (Names{"empty", "file"}));
  EXPECT_EQ(names_in(root_ + "/top/inner", 1).value().size(), 1U);
  EXPECT_FALSE(names_in(root_ + "/missing"));
  EXPECT_EQ(os::empty_if_missing(names_in(root_ + "/missing")).value(), Names());
  EXPECT_FALSE(os::empty_if_missing(names_in(root_ + "/top/inner/file")));
  const bool ran = run_with_unreadable_folders([&] {
    EXPECT_FALSE(os::empty_if_missing(storage_.list(root_)));
    EXPECT_FALSE(DirectoryTrees().used_bytes(root_));
  });
  if (!ran) GTEST_SKIP() << needs_seccomp;
}

TEST_F(FolderListing, a_descriptor_can_be_listed_twice) {
  const Descriptor folder(::open(root_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  for (int times = 0; times < 2; ++times)
    EXPECT_EQ(names_in(folder.get(), root_).value(), std::vector<std::string>{"top"});
}

}  // namespace
}  // namespace tripod::linux_os
