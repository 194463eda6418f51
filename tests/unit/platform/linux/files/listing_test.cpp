#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <thread>

#include "platform/linux/files/file_storage.h"
#include "platform/linux/files/locked_folder.h"
#include "platform/linux/files/tree_folder.h"

namespace tripod::linux_os {
namespace {

/// From now on, each read of a folder fails in this thread. Returns false without seccomp.
bool fail_folder_reads() {
  sock_filter steps[] = {{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
                         {BPF_JMP | BPF_JEQ, 0, 1, SYS_getdents64},
                         {BPF_RET, 0, 0, SECCOMP_RET_ERRNO | EIO},
                         {BPF_RET, 0, 0, SECCOMP_RET_ALLOW}};
  const sock_fprog program{std::size(steps), steps};
  return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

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
  Result<std::vector<std::string>> names;
  Result<std::vector<std::string>> files;
  bool has_seccomp = false;
  std::thread([&] {
    has_seccomp = fail_folder_reads();
    names = storage_.list(root_);
    files = list_files("top");
  }).join();
  if (!has_seccomp) GTEST_SKIP() << "it needs seccomp, which qemu-user does not offer";
  EXPECT_TRUE(!names && names.error() == ErrorCode::io);
  EXPECT_TRUE(!files && files.error() == ErrorCode::io);
}

}  // namespace
}  // namespace tripod::linux_os
