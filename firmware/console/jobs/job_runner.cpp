#include "firmware/console/jobs/job_runner.h"

#include "firmware/console/jobs/command_request.h"
#include "firmware/console/jobs/uploads.h"
#include "firmware/console/programs.h"
#include "firmware/management/console/job_history.h"

namespace tripod::console {
namespace {

constexpr std::int64_t job_starts_max = 5;
constexpr std::chrono::hours job_duration_max{48};
/// execute() gives each piece of pending work a minute.
constexpr std::chrono::minutes clean_up_timeout{3};

void hide_secrets(const CommandRequest& request, json::Value& value) {
  if (value.is_string()) {
    value = request.without_secrets(std::string(json::as_string(value)));
  } else if (value.is_array()) {
    for (json::Value& item : value.get_array()) hide_secrets(request, item);
  } else if (value.is_object()) {
    for (auto& member : value.get_object()) hide_secrets(request, member.value());
  }
}

/// A full disk must not keep a job from ending.
void remember(const LocalBoard& board, const CommandRequest& request, JobRecord record) {
  // The page runs it only to show the backups.
  if (request.typed.is<protocol::ListBackups>()) return;
  record.may_retry = false;
  record.download.clear();
  json::Value shown = json::write_fields(record);
  for (const char* key :
       {"lines", "warnings", "warningRemedies", "plan", "message", "remedies", "failure"}) {
    if (json::Value* part = shown.get_object().if_contains(key)) hide_secrets(request, *part);
  }
  const Result<> added =
      management::JobHistory(board.world.storage, board.paths).add(std::move(shown));
  if (!added) board.print("the history lacks an operation: " + added.error().message);
}

}  // namespace

JobRunner::JobRunner(const LocalBoard& board)
    : board_(board), process_(board.world, launcher_, "/proc/self/exe", job_duration_max) {}

Result<> JobRunner::check_idle() const {
  const JobRecord last = JobRecord::read(board_);
  if (last.is_running || is_running())
    return fail(ErrorCode::conflict, "Another operation is under way. Wait until it has ended.");
  if (!last.download.empty() && !last.is_downloaded)
    return fail(ErrorCode::conflict,
                "The last operation has made a file; first download or delete it.");
  return {};
}

Result<JobRecord> JobRunner::begin(const json::Value& body) {
  os::Storage& storage = board_.world.storage;
  const management::ConsolePaths& paths = board_.paths;
  const CommandRequest request = TRY(parse_command_request(body));
  const bool has_cluster = board_.state().mode == ConsoleMode::cluster;
  if (request.use() != (has_cluster ? ConsoleUse::job : ConsoleUse::setup_job))
    return refuse("{} is no operation for a board {} a cluster", request.line.command,
                  has_cluster ? "with" : "without");
  TRY(check_idle());
  for (const auto& [name, id] : request.files) {
    if (!storage.exists(paths.uploads() + "/" + id))
      return refuse({.field = "files"}, "An uploaded file is gone. Send it again.");
  }
  TRY(remove_job_files(has_cluster));
  TRY(storage.remove_tree(paths.download()));
  TRY(storage.make_directories(paths.job("files"), 0700));
  for (const auto& [name, id] : request.files)
    TRY(storage.rename_file(paths.uploads() + "/" + id, paths.job("files/" + name)));
  TRY(management::write_private(storage, paths.job("request.json"), json::serialize(body)));
  JobRecord record{.id = to_rfc3339_micro(board_.world.clock.wall_now()),
                   .is_running = true,
                   .download = request.output_file};
  record.describe(request);
  kept_uploads_.remove();
  TRY(start_process(record));
  return record;
}

Result<> JobRunner::start_process(JobRecord& record) {
  CHECK(record.is_running && !is_running());
  if (++record.starts > job_starts_max) return refuse("it was interrupted too often");
  record.question_id.clear();
  TRY(record.write(board_));
  return process_.start(
      {std::string(job_command), board_.layout.settings_file, board_.layout.data_dir, board_.run});
}

void JobRunner::poll() {
  const bool may_resume = !std::exchange(has_resumed_, true);
  launcher_.reap();
  process_.poll();
  kept_uploads_.poll();
  JobRecord record = JobRecord::read(board_);
  if (is_running()) {
    // The size of a backup is not known beforehand.
    if (!record.download.empty() && room_on_disk(board_) == 0 &&
        board_.world.storage.exists(board_.paths.job("files/" + record.download + ".partial")))
      process_.kill("this board has no room for the file; use a backup target");
    if (stop_deadline_ && board_.world.clock.now() > *stop_deadline_)
      process_.kill(
          "it was stopped, but did not clean up in time, so work that it has begun on the boards "
          "may go on");
    return;
  }
  stop_deadline_.reset();
  if (!record.is_running) return;
  if (!may_resume || record.outcome != JobOutcome::none)
    return finish(std::move(record), process_.report().last_line);
  if (const Result<> started = start_process(record); !started)
    finish(std::move(record), started.error().message);
}

/// It can be repeated after a power cut.
void JobRunner::finish(JobRecord record, const std::string& failure) {
  CHECK(!is_running());
  os::Storage& storage = board_.world.storage;
  const management::ConsolePaths& paths = board_.paths;
  // Also after a failure: it may be the only copy of a volume's state before a repair.
  const std::string output = paths.job("files/" + record.download);
  if (!record.download.empty() && storage.exists(output) &&
      !storage.rename_file(output, paths.download()))
    return;
  if (!storage.exists(paths.download())) record.download.clear();
  const bool has_cluster = board_.state().mode == ConsoleMode::cluster;
  record.may_retry =
      has_cluster && record.outcome != JobOutcome::succeeded && storage.exists(paths.setup());
  if (record.outcome == JobOutcome::none)
    record.set_failure({.message = std::format("The operation has ended early: {}.", failure)});
  record.ended = to_rfc3339(board_.world.clock.wall_now());
  record.is_running = false;
  record.question_id.clear();
  const auto request =
      parse_command_request(management::read_record(storage, paths.job("request.json")));
  if (request) remember(board_, *request, record);
  if (!record.may_retry) {
    if (request && record.outcome == JobOutcome::failed) kept_uploads_.take_from_job(*request);
    std::ignore = remove_job_files(has_cluster);
  }
  if (!record.write(board_)) return;
  board_.audit(std::format("console: `{}` {}", record.title,
                           json::as_string(json::write_fields(record.outcome))));
}

Result<JobRecord> JobRunner::find(std::string_view id) const {
  JobRecord record = JobRecord::read(board_);
  if (!id.empty() && record.id == id) return record;
  return fail(ErrorCode::not_found, "this board no longer has that operation");
}

Result<> JobRunner::answer(const std::string& question_id, bool yes) {
  os::Storage& storage = board_.world.storage;
  const std::string file = board_.paths.job("answer.json");
  if (question_id.empty() || JobRecord::read(board_).question_id != question_id ||
      text_at(management::read_record(storage, file), "question") == question_id)
    return fail(ErrorCode::conflict, "that question is no longer open");
  return management::write_private(
      storage, file, json::serialize(json::Object{{"question", question_id}, {"yes", yes}}));
}

Result<> JobRunner::remove_job_files(bool has_cluster) {
  if (has_cluster) TRY(board_.world.storage.remove_tree(board_.paths.setup()));
  return board_.world.storage.remove_tree(board_.paths.job());
}

Result<> JobRunner::retry(std::string_view id) {
  const JobRecord last = TRY(find(id));
  if (!last.may_retry) return fail(ErrorCode::conflict, "that operation cannot be resumed");
  JobRecord record{.id = to_rfc3339_micro(board_.world.clock.wall_now()),
                   .title = last.title,
                   .command = last.command,
                   .arguments = last.arguments,
                   .flags = last.flags,
                   .is_running = true,
                   .starts = 1,
                   .lines = last.lines};
  return start_process(record);
}

Result<> JobRunner::cancel(std::string_view id) {
  TRY(find(id));
  if (!is_running()) return fail(ErrorCode::conflict, "that operation has ended");
  if (is_stopping()) return {};  // a second SIGINT would end the clean-up
  stop_deadline_ = board_.world.clock.now() + clean_up_timeout;
  process_.interrupt(std::string(stopped_reason));
  return {};
}

Result<> JobRunner::discard_download(std::string_view id) {
  JobRecord record = TRY(find(id));
  if (record.is_running) return fail(ErrorCode::conflict, "that operation is under way");
  TRY(board_.world.storage.remove_tree(board_.paths.download()));
  record.download.clear();
  return record.write(board_);
}

}  // namespace tripod::console
