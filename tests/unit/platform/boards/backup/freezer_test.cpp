#include "platform/boards/backup/snapshot/freezer.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <format>
#include <thread>

#include "platform/boards/system/host.h"
#include "platform/boards/system/mounts.h"

namespace tripod::boards {
namespace {

using namespace std::chrono_literals;

TEST(MountsForWriting, takes_the_volume_and_its_parts) {
  const auto writes = [](std::string_view fields) {
    return mounts_for_writing(std::format("9 8 8:1 {} - ext4 /dev/sda1 rw\n", fields), "pvc-1");
  };
  EXPECT_TRUE(writes("/a/pvc-1 /data rw,noatime"));
  EXPECT_TRUE(writes("/a/pvc-1/sub/path /data rw"));
  EXPECT_FALSE(writes("/a/pvc-1 /data ro"));
  EXPECT_FALSE(writes("/a/pvc-12 /data rw"));
  EXPECT_FALSE(writes("/a/pvc-1 /host/kubelet/pods/7/volumes/local/data rw"));
}

/// A process in a cgroup of its own stands for a container. The parameter is the cgroup version.
class FreezerTest : public testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    if (!use_private_mounts()) GTEST_SKIP() << "it needs root";
    has_bound_ = GetParam() == 2 && std::filesystem::exists("/sys/fs/cgroup/unified") &&
                 bind_folder("/sys/fs/cgroup/unified", "/sys/fs/cgroup");
    const std::string tree = GetParam() == 2 ? "/sys/fs/cgroup/" : "/sys/fs/cgroup/freezer/";
    const std::string id = std::format("tripod-freezer-{}", ::getpid());
    group_ = tree + id;
    if (!std::filesystem::exists(tree + "cgroup.procs") || !make_folders(group_, 0755))
      GTEST_SKIP() << "this machine does not offer that version";
    run_ = std::filesystem::current_path() / id;
    container_ = run_ + "/containers/" + id;
    ASSERT_TRUE(make_folders(container_, 0700) && make_folders(run_ + "/pvc-1", 0700));
    ASSERT_TRUE(bind_folder(run_ + "/pvc-1", run_ + "/data"));
    process_ = start([] {});
    for (const std::string& file : {group_ + "/cgroup.procs", container_ + "/pid"})
      ASSERT_TRUE(write_text(file, std::to_string(process_)));
    ASSERT_EQ(writers().size(), 1U);
  }
  void TearDown() override {
    if (process_ > 0) {
      std::ignore = write_text(group_ + "/freezer.state", "THAWED");
      kill_child(process_);
      ::rmdir(group_.c_str());
      EXPECT_TRUE(unmount(run_ + "/data"));
      std::filesystem::remove_all(run_);
    }
    if (has_bound_) ::umount2("/sys/fs/cgroup", MNT_DETACH);
  }

  static int start(const std::function<void()>& work) {
    if (const int pid = ::fork(); pid != 0) return pid;
    end_with_parent();
    work();
    while (true) ::pause();
  }
  static void kill_child(int pid) {
    ASSERT_GT(pid, 1);
    ::kill(pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
  }
  static bool eventually(const std::function<bool()>& holds) {
    for (int polls = 0; polls < 5000 && !holds(); ++polls) std::this_thread::sleep_for(1ms);
    return holds();
  }
  std::vector<FreezableContainer> writers() {
    return containers_writing_to(run_, {run_ + "/pvc-1"}).value();
  }
  std::unique_ptr<ContainerPause> freeze(Duration bound = 20s) {
    return ContainerPause::begin(run_, writers(), bound).value();
  }
  bool is_frozen() {
    return GetParam() == 2 ? read_text(group_ + "/cgroup.events")->contains("frozen 1")
                           : read_text(group_ + "/freezer.state")->contains("FROZEN");
  }
  bool freezes() {
    return eventually([&] { return is_frozen(); });
  }
  bool thaws() {
    return eventually([&] { return !is_frozen() && std::filesystem::exists(run_ + "/thawed"); });
  }

  std::string run_, group_, container_;
  bool has_bound_ = false;
  int process_ = 0;
};

TEST_P(FreezerTest, thaws_at_the_end_and_not_before) {
  const auto pause = freeze();
  thaw_abandoned(run_);
  EXPECT_TRUE(freezes());
  EXPECT_LT(pause->end(), 10s);
  EXPECT_FALSE(is_frozen());
}

TEST_P(FreezerTest, thaws_at_the_bound_without_help) {
  const auto pause = freeze(200ms);
  EXPECT_TRUE(thaws());
  EXPECT_TRUE(pause->has_timed_out());
}

TEST_P(FreezerTest, thaws_a_container_that_must_stop) {
  const auto pause = freeze();
  ASSERT_TRUE(freezes());
  ASSERT_TRUE(write_text(container_ + "/stopping", ""));
  EXPECT_TRUE(thaws());
  EXPECT_TRUE(writers().empty());
}

TEST_P(FreezerTest, thaws_when_the_job_is_killed) {
  const int job = start([&] { std::ignore = freeze().release(); });
  EXPECT_TRUE(freezes());
  kill_child(job);
  EXPECT_TRUE(thaws());
}

TEST_P(FreezerTest, a_record_without_a_lock_is_thawed) {
  const std::string control_file = writers().front().control_file;
  ASSERT_TRUE(write_text(run_ + "/frozen", control_file));
  ASSERT_TRUE(write_text(control_file, GetParam() == 2 ? "1" : "FROZEN"));
  ASSERT_TRUE(freezes());
  thaw_abandoned(run_);
  EXPECT_TRUE(thaws());
}

INSTANTIATE_TEST_SUITE_P(CgroupVersion, FreezerTest, testing::Values(1, 2));

}  // namespace
}  // namespace tripod::boards
