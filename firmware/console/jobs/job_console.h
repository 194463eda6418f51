#pragma once
// Shows an operation's steps, plan, warnings, log and questions in its job's record. Calls block.

#include "firmware/console/jobs/job_record.h"

namespace tripod::console {

/// The beginning of a text, without control characters.
std::string bounded_text(std::string_view text);

class JobConsole final : public operations::Console {
 public:
  /// Both outlive it.
  JobConsole(const LocalBoard& board, JobRecord& record)
      : board_(board), record_(record), is_replaying_(!record.steps.empty()) {}

  void progress(std::string_view line) override;
  void warn(std::string_view text, const ErrorDetails& details) override;
  void show_plan(const operations::Plan& plan) override;
  void catch_interruptions() override { board_.process.console.catch_interruptions(); }
  void begin_step(std::string_view title) override;
  void expect_steps(std::size_t count) override;
  void advance_step(std::uint64_t done, std::uint64_t total,
                    operations::ProgressUnit unit) override;
  void write(std::string_view bytes) override { progress(bytes); }
  bool is_open() const override { return true; }
  bool is_interactive() const override { return true; }
  Task<bool> ask() override;
  Task<void> announce_move(std::string host, std::string authority_pem) override;

 private:
  void add_line(std::string_view line);
  void save();

  const LocalBoard& board_;
  JobRecord& record_;
  /// A resumed operation begins anew, and passes steps that the record has already.
  bool is_replaying_;
  std::optional<std::size_t> replayed_step_ = {};  // the index of the step that runs again
  MonotonicTime saved_at_ = {};
};

}  // namespace tripod::console
