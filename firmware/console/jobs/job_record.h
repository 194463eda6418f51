#pragma once
// The last operation that the console began on this board. The job's process writes the record
// while it runs, and the server at all other times. Calls block.

#include "firmware/admin/error_report.h"
#include "firmware/console/jobs/command_request.h"
#include "firmware/console/local_board.h"

namespace tripod::console {

inline constexpr std::string_view stopped_reason =
    "it was stopped from the console, and can be run again";

enum class JobOutcome : std::uint8_t { none, succeeded, failed };
constexpr std::array<std::string_view, 3> names_of(JobOutcome) {
  return {"", "succeeded", "failed"};
}

struct JobStep {
  std::string title = {};
  std::optional<std::uint64_t> done = {};
  std::optional<std::uint64_t> total = {};
  operations::ProgressUnit unit = {};

  static void fields(auto& self, auto visit) {
    visit("title", self.title);
    visit("done", self.done, json::Empty::omitted);
    visit("total", self.total, json::Empty::omitted);
    visit("unit", self.unit, json::Empty::omitted);
  }
};

struct JobRecord {
  std::string id = {};  // the time of its beginning
  std::string title = {};
  std::string command = {};
  std::vector<std::string> arguments = {};  // these and the flags have no secret values
  json::Value flags = json::Object();
  bool is_running = false;  // until the server has cleaned up
  std::int64_t starts = 0;
  std::vector<std::string> lines = {};
  std::vector<JobStep> steps = {};  // those that have begun
  std::optional<std::size_t> step_count = {};
  std::vector<std::string> warnings = {};
  std::vector<json::Value> warning_remedies = {};  // for the warning with the same index
  std::optional<operations::Plan> plan = {};       // the last one that was shown
  std::string question_id = {};                    // while the last line waits for an answer
  bool is_confirmed = false;                       // the last answer was yes
  bool is_declined = false;                        // it was no, and nothing has happened since
  std::string next_url = {};  // of the console, if this board changes its address
  std::string next_authority = {};
  bool is_next_authority_local = false;
  JobOutcome outcome = {};
  std::string message = {};
  json::Value remedies = nullptr;  // what to do after a success
  std::optional<operations::ErrorReport> failure = {};
  json::Value result = nullptr;  // the operation's JSON output
  std::string ended = {};
  bool may_retry = false;
  std::string download = {};  // the name of the file that it makes
  bool is_downloaded = false;
  std::optional<protocol::BackupRecord> backup = {};  // to be recorded after the download

  void describe(const CommandRequest& request) {
    title = request.title;
    command = request.line.command;
    arguments = request.shown_arguments;
    flags = request.shown_flags;
  }
  void add_warning(operations::ErrorReport warning) {
    warning_remedies.resize(warnings.size());  // an earlier release may have begun this record
    warnings.push_back(std::move(warning.message));
    warning_remedies.push_back(std::move(warning.remedies));
  }
  void set_failure(operations::ErrorReport report) {
    outcome = JobOutcome::failed;
    message = report.message;
    failure = std::move(report);
  }

  static JobRecord read(const LocalBoard& board) {
    JobRecord record;
    json::read_fields(management::read_record(board.world.storage, board.paths.job_record()),
                      record);
    return record;
  }
  Result<> write(const LocalBoard& board) const {
    CHECK(!id.empty() && (is_running || outcome != JobOutcome::none));
    return management::write_private(board.world.storage, board.paths.job_record(),
                                     json::serialize(json::write_fields(*this)));
  }

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("title", self.title);
    visit("command", self.command);
    visit("arguments", self.arguments);
    visit("flags", self.flags);
    visit("running", self.is_running);
    visit("starts", self.starts);
    visit("lines", self.lines);
    visit("steps", self.steps);
    visit("stepCount", self.step_count, json::Empty::omitted);
    visit("warnings", self.warnings);
    visit("warningRemedies", self.warning_remedies);
    visit("plan", self.plan, json::Empty::omitted);
    visit("question", self.question_id);
    visit("confirmed", self.is_confirmed);
    visit("declined", self.is_declined);
    visit("nextURL", self.next_url);
    visit("nextAuthority", self.next_authority);
    visit("nextAuthorityIsLocal", self.is_next_authority_local);
    visit("outcome", self.outcome);
    visit("message", self.message);
    visit("remedies", self.remedies, json::Empty::omitted);
    visit("failure", self.failure, json::Empty::omitted);
    visit("result", self.result, json::Empty::omitted);
    visit("ended", self.ended);
    visit("mayRetry", self.may_retry);
    visit("download", self.download);
    visit("downloaded", self.is_downloaded);
    visit("backup", self.backup, json::Empty::omitted);
  }
};

}  // namespace tripod::console
