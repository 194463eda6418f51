#include "platform/linux/crash/crash_file.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <filesystem>

#include "platform/linux/crash/hang_detector.h"
#include "platform/linux/crash/signal_stack.h"

namespace tripod::linux_os {
namespace {

using namespace std::chrono_literals;
using os::ExitCause;

struct CrashFileTest : testing::Test {
  void TearDown() override { std::filesystem::remove(path); }

  /// What the next process learns of a child process that ends in `body`.
  os::LastExit exit_of(const std::function<void(CrashFile&)>& body) const {
    const pid_t child = fork();
    if (child == 0) {
      const rlimit no_core{};
      setrlimit(RLIMIT_CORE, &no_core);
      const SignalStack signal_stack;
      const auto file = CrashFile::open(path).value();
      file->record_fatal_signals();
      body(*file);
      _exit(0);
    }
    int status = 0;
    EXPECT_EQ(waitpid(child, &status, 0), child);
    EXPECT_NE(status, 0);
    return CrashFile::open(path).value()->last_exit();
  }

  std::string path = std::format("{}tripod-crash-test-{}", testing::TempDir(), getpid());
};

TEST_F(CrashFileTest, a_crash_names_the_innermost_work) {
  const os::LastExit last = exit_of([](CrashFile& file) {
    file.begin("outer");
    file.begin("inner");
    file.begin("finished");
    file.end();
    std::abort();
  });
  EXPECT_EQ(last.cause, ExitCause::crash);
  EXPECT_EQ(last.work, "inner");
}

TEST_F(CrashFileTest, a_kill_is_no_crash_and_keeps_the_notes) {
  const os::LastExit last = exit_of([](CrashFile& file) {
    file.save_notes("old");
    file.save_notes("new");
    file.begin("work");
    file.update_oom_kills();
    std::ignore = raise(SIGKILL);
  });
  // Another process of this machine may just have run out of memory.
  EXPECT_TRUE(last.cause == ExitCause::killed || last.cause == ExitCause::out_of_memory);
  EXPECT_EQ(last.work, "work");
  const auto next = CrashFile::open(path).value();
  EXPECT_EQ(next->notes(), "new");
  EXPECT_EQ(next->last_exit().cause, ExitCause::none);
}

TEST_F(CrashFileTest, a_hang_stays_a_hang_when_the_process_aborts) {
  const os::LastExit last = exit_of([](CrashFile& file) {
    file.begin("work");
    file.record_exit(ExitCause::hang);
    std::abort();
  });
  EXPECT_EQ(last.cause, ExitCause::hang);
  EXPECT_EQ(last.work, "work");
}

TEST_F(CrashFileTest, a_crash_of_another_thread_does_not_name_the_work_of_the_loop) {
  for (const std::string_view work : {"", "on a lane"}) {
    const os::LastExit last = exit_of([work](CrashFile& file) {
      file.begin("innocent");
      std::thread([&] {
        if (!work.empty()) file.begin(work);
        std::abort();
      }).join();
    });
    EXPECT_EQ(last.cause, ExitCause::crash);
    EXPECT_EQ(last.work, work);
  }
}

TEST_F(CrashFileTest, long_and_deep_work_is_cut) {
  const auto file = CrashFile::open(path).value();
  for (int i = 0; i < 100; ++i) file->begin(std::string(5000, 'x'));
  EXPECT_EQ(file->current().size(), CrashFile::work_bytes_max);
  for (int i = 0; i < 100; ++i) file->end();
  EXPECT_EQ(file->current(), "");
  EXPECT_FALSE(file->loop_work());
}

TEST_F(CrashFileTest, has_one_owner_and_leaves_nothing_behind) {
  auto file = CrashFile::open(path).value();
  EXPECT_FALSE(CrashFile::open(path));
  file.reset();
  EXPECT_FALSE(std::filesystem::exists(path));
}

TEST(HangRuleTest, one_piece_of_work_gets_five_seconds_of_cpu) {
  HangRule rule;
  for (auto cpu = 10s; cpu < 15s; ++cpu) EXPECT_FALSE(rule.hangs({.cpu = cpu, .work = 7U}));
  EXPECT_TRUE(rule.hangs({.cpu = 15s, .work = 7U}));
}

TEST(HangRuleTest, a_turn_gets_twenty_seconds_of_cpu_even_if_its_work_changes) {
  HangRule rule;
  for (std::uint32_t i = 0; i < 20; ++i) EXPECT_FALSE(rule.hangs({i * 1s, 3U, i}));
  EXPECT_TRUE(rule.hangs({20s, 3U, 20U}));
}

TEST(HangRuleTest, a_stopped_busy_or_starting_loop_does_not_hang) {
  HangRule stopped;
  HangRule busy;
  HangRule starting;
  for (std::uint32_t i = 0; i < 1000; ++i) {
    EXPECT_FALSE(stopped.hangs({100s, 3U, 7U}));
    EXPECT_FALSE(busy.hangs({i * 1s, i, i}));
    EXPECT_FALSE(starting.hangs({.cpu = i * 1s}));
  }
}

}  // namespace
}  // namespace tripod::linux_os
