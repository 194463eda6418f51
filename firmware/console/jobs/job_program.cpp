// `tripod console-job`. An operation may block for minutes, so it has a process of its own.

#include "firmware/admin/execute.h"
#include "firmware/console/cluster_login.h"
#include "firmware/console/jobs/command_request.h"
#include "firmware/console/jobs/job_console.h"
#include "firmware/console/jobs/resume.h"
#include "firmware/console/programs.h"
#include "platform/base/text.h"
#include "platform/linux/files/working_directory.h"
#include "platform/linux/signals.h"

namespace tripod::console {
namespace {

/// Operations share their checks, but not every one lets the owner override them.
bool has_switch(std::string_view command, std::string_view name) {
  const operations::CatalogEntry* entry = operations::find_operation(command);
  if (entry == nullptr) return false;
  const protocol::AnyRequest request = entry->type.make();
  const protocol::RequestField* field = protocol::find_flag(request.fields(), name);
  return field != nullptr && field->has(protocol::trait::console);
}

/// Gives the operation what an owner's folder has.
Task<Result<>> prepare_home(Context* context, const LocalBoard* board) {
  Context own = board->process;
  const operations::Cluster cluster = CO_TRY(co_await log_in_on_board(&own, board));
  const archive::Files files =
      CO_TRY(co_await owner_files(&own, board, &cluster, OwnerFiles::for_job));
  for (const auto& [name, content] : files)
    CO_TRY(management::write_private(board->world.storage, context->home() + "/" + name, content));
  co_return Result<>{};
}

operations::Command start_job(Context* context, const LocalBoard* board, CommandRequest* request,
                              bool is_resumed) {
  if (is_resumed) CO_TRY(co_await resume_job(context, board, &request->typed));
  if (request->use() != ConsoleUse::setup_job) CO_TRY(co_await prepare_home(context, board));
  co_return co_await request->entry->operation(context, request->typed);
}

operations::Command perform_job(const LocalBoard* board, JobRecord* record) {
  const management::ConsolePaths& paths = board->paths;
  CO_TRY(board->world.storage.make_directories(paths.job("files"), 0700));
  CO_TRY(linux_os::work_in_directory(paths.job("files")));
  CommandRequest request = CO_TRY(parse_command_request(
      management::read_record(board->world.storage, paths.job("request.json"))));
  record->describe(request);  // release 0.3.0 has recorded only the title
  protocol::AnyRequest& typed = request.typed;
  const bool is_setup = request.use() == ConsoleUse::setup_job;
  const std::string home = is_setup ? paths.setup_home() : paths.job("home");
  JobConsole page(*board, *record);
  Context context{
      .services = board->process.services,
      .world = board->world,
      .console = page,
      .name = request.line.command,
      .options = {.kubeconfig = home + "/admin.conf", .dir = home},
      .tls = board->process.tls,
      .checkpoint = operations::Checkpoint(board->world, paths.job("checkpoint.json"), board->run),
      .connect_timeout = board->process.connect_timeout,
      .refuses_doubtful_input = true,
      .api_transports = board->process.api_transports};
  if (typed.is<protocol::Adopt>())
    typed.as<protocol::Adopt>().console_credentials_file = paths.setup_credentials();
  if (typed.is<protocol::Restore>())
    typed.as<protocol::Restore>().console_credentials_file = paths.setup_credentials();
  if (typed.is<protocol::Shutdown>() && context.checkpoint.has_requested_restart())
    co_return operations::Output{"The request to power off was taken. This board runs again."};
  co_return co_await operations::execute(&context,
                                         start_job(&context, board, &request, record->starts > 1));
}

void record_outcome(const Result<operations::Output>& output, JobRecord& record) {
  if (!output) {
    operations::ErrorReport failure = operations::report_of(bounded_text(output.error().message),
                                                            operations::details_of(output.error()));
    if (!has_switch(record.command, failure.override_flag)) failure.override_flag.clear();
    record.set_failure(std::move(failure));
    return;
  }
  record.result = output->json;
  const json::Value remedies = health::to_json(output->remedies);
  if (output->exit_code != 0) {
    record.set_failure({.message = bounded_text(output->text), .remedies = remedies});
    return;
  }
  record.outcome = JobOutcome::succeeded;
  record.message = bounded_text(output->text);
  record.remedies = remedies;
}

}  // namespace

operations::Command run_job(Context* context, protocol::RunConsoleJob request) {
  const LocalBoard board(*context, {request.settings_file, request.data_dir}, request.run);
  JobRecord record = JobRecord::read(board);
  if (!record.is_running) co_return refuse("the console has recorded no job");
  // Stop sends it, and whoever has started the supervisor may have had it ignored.
  linux_os::restore_default_action(SIGINT);
  auto output = co_await perform_job(&board, &record);
  if (!output && (co_await async::current_scope()).cancelled())
    output = fail(ErrorCode::cancelled, std::string(stopped_reason));
  record_outcome(output, record);
  if (output && !record.download.empty() && json::get_array(output->json, "missing") != nullptr) {
    std::vector<std::string> missing;
    json::read_fields(*json::find(output->json, "missing"), missing);
    record.backup = {.time = to_rfc3339(parse_rfc3339(record.id).value_or(WallTime())),
                     .target = "a browser",
                     .missing = bounded_text(join(missing, ", "))};
  }
  CO_TRY(record.write(board));
  co_return operations::Output{};
}

}  // namespace tripod::console
