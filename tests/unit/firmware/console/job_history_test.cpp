#include "firmware/management/console/job_history.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "firmware/console/jobs/job_console.h"
#include "platform/boards/system/host_services.h"
#include "platform/linux/machine.h"

namespace tripod::console {
namespace {

using management::JobHistory;

class JobFiles : public testing::Test, public operations::Console {
 protected:
  void TearDown() override { std::filesystem::remove_all(directory); }

  void progress(std::string_view) override {}
  void write(std::string_view) override {}
  bool is_open() const override { return true; }
  bool is_interactive() const override { return false; }
  Task<bool> ask() override { co_return false; }

  std::string directory = testing::TempDir() + "jobs-XXXXXX";

  std::unique_ptr<linux_os::Machine> machine = linux_os::Machine::create(LogLevel::error);
  boards::HostServices host{machine->loop()};
  Context context{.services = host, .world = machine->world(), .console = *this, .name = ""};
  LocalBoard board{context, {"", mkdtemp(directory.data())}, "run"};
  JobHistory history{board.world.storage, board.paths};
  JobRecord record{.id = "1", .is_running = true};
};

TEST_F(JobFiles, history_keeps_the_last_jobs_once_each_while_the_clock_goes_back) {
  for (int time = 99; time >= 50; --time) {
    record.id = std::to_string(time);
    ASSERT_TRUE(history.add(json::write_fields(record)));
    ASSERT_TRUE(history.add(json::write_fields(record)));
  }
  const json::Array jobs = history.list().value();
  ASSERT_EQ(jobs.size(), JobHistory::jobs_max);
  EXPECT_EQ(text_at(jobs.front(), "id"), "50");
  EXPECT_EQ(text_at(jobs.back(), "id"), "79");
  EXPECT_FALSE(history.find("80"));
}

TEST_F(JobFiles, history_keeps_the_end_of_a_long_log) {
  record.lines.assign(199, std::string(16 << 10, 'x'));
  record.lines.emplace_back("the reason");
  record.result = json::Value(std::string(1 << 20, 'x'));
  ASSERT_TRUE(history.add(json::write_fields(record)));
  const auto kept = history.find(record.id);
  ASSERT_TRUE(kept);
  EXPECT_LE(json::serialize(*kept).size(), JobHistory::record_bytes_max);
  EXPECT_EQ(json::as_string(json::items_of(*kept, "lines").back()), "the reason");
}

TEST_F(JobFiles, progress_is_not_written_each_time) {
  JobConsole page(board, record);
  page.begin_step("Sending");
  for (std::uint64_t done = 1; done <= 1000; ++done)
    page.advance_step(done, 1000, operations::ProgressUnit::bytes);
  EXPECT_EQ(JobRecord::read(board).steps.at(0).done, 1U);
  page.begin_step("Restarting");
  EXPECT_EQ(JobRecord::read(board).steps.at(0).done, 1000U);
}

TEST_F(JobFiles, a_count_of_steps_that_proves_wrong_is_dropped) {
  JobConsole page(board, record);
  page.expect_steps(1);
  page.begin_step("Sending");
  EXPECT_EQ(record.step_count, 1U);
  page.begin_step("Waiting");
  EXPECT_FALSE(record.step_count);
}

}  // namespace
}  // namespace tripod::console
