#include "platform/boards/containers/volume_clone.h"

#include <gtest/gtest.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <filesystem>
#include <format>

#include "platform/boards/system/command.h"

namespace tripod::boards {
namespace {

class VolumeCopyTest : public testing::Test {
 protected:
  void SetUp() override {
    if (::geteuid() != 0) GTEST_SKIP() << "owners need root";
    folder_ = std::filesystem::current_path() / "volume_copy_XXXXXX";
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
    shell(
        "mkdir -p old/a; cd old; echo one > a/file; ln a/file hard; ln -s /none link; mkfifo pipe; "
        "truncate -s 100G sparse; echo end >> sparse; chown 7:8 . a/file; chmod 2750 .; "
        "touch -hd @1.5 . * a/file");
    ASSERT_EQ(::setxattr((folder_ + "/old/a").c_str(), "user.note", "x", 1, 0), 0);
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  void shell(std::string_view script) const {
    const CommandOutcome outcome = run_to_completion(
        {"/bin/sh", "-ec", std::format("cd '{}'; {}", folder_, script)}, std::chrono::seconds(30));
    ASSERT_TRUE(outcome.succeeded) << outcome.output;
  }
  Result<> compare(const std::string& name) const {
    return compare_trees(folder_ + "/old", folder_ + "/" + name);
  }

  std::string folder_;
};

TEST_F(VolumeCopyTest, a_copy_equals_its_source_and_keeps_its_holes) {
  ASSERT_TRUE(copy_unchanged(folder_ + "/old", folder_ + "/new"));
  EXPECT_TRUE(compare("new"));
  shell("test $(du -sk new | cut -f1) -lt 1000");
  ASSERT_EQ(::setxattr((folder_ + "/new/a").c_str(), "user.note", "y", 1, 0), 0);
  EXPECT_FALSE(compare("new"));
}

TEST_F(VolumeCopyTest, the_comparison_finds_each_kind_of_difference) {
  const auto compare_after = [&](std::string_view change) {
    shell(std::format("rm -rf new; cp -a old new; cd new; {}; touch -hd @1.5 . *", change));
    return compare("new");
  };
  EXPECT_TRUE(compare_after("true"));
  shell("touch -d @1.6 new/hard");
  EXPECT_FALSE(compare("new"));
  for (const char* change :
       {"echo two > hard", "echo >> hard", "rm pipe", "touch more", "chmod 750 . hard", "chown 9 .",
        "chgrp 9 a", "ln -sf /other link", "rm hard; cp -a a/file hard", "rm pipe; touch pipe",
        "echo x | dd of=sparse bs=1M seek=5000 conv=notrunc",
        "truncate -s 0 sparse; truncate -r ../old/sparse sparse"}) {
    const Result<> same = compare_after(change);
    EXPECT_TRUE(!same && same.error() == ErrorCode::corrupt) << change;
  }
}

}  // namespace
}  // namespace tripod::boards
