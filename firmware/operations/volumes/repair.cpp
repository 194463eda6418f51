// `tripod volume repair`: saves a volume as it is, and then lets e2fsck change it.

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/backup_file.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/claims/volumes/volume_plans.h"
#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

Task<Result<json::Value>> ask_about_repair(Context* context, Board board, std::string method,
                                           std::string volume) {
  const auto reply = co_await call_volume(context, board, method, volume, "repair");
  co_return reply.and_then([](const Bytes& text) { return json::parse(text); });
}

/// Returns what e2fsck has printed. Fails with `conflict` only if nothing was changed.
Task<Result<std::string>> run_repair(Context* context, Board board, Volume volume) {
  json::Value repair = CO_TRY(co_await ask_about_repair(context, board, "POST", volume.name));
  context->progress(std::format("{}: checking its file system on {}", volume.claim, board.name));
  for (Wait wait(*context); text_at(repair, "state") == "running"; wait.restart()) {
    CO_TRY(co_await wait.next());
    auto polled = co_await ask_about_repair(context, board, "GET", volume.name);
    if (!polled) co_return fail(ErrorCode::unavailable, polled.error().message);
    repair = std::move(*polled);
  }
  const std::string state = text_at(repair, "state");
  if (state == "succeeded") co_return text_at(repair, "output");
  if (state == "cancelled") co_return fail(ErrorCode::conflict, text_at(repair, "output"));
  if (state == "failed") co_return fail(ErrorCode::io, text_at(repair, "output"));
  co_return fail(ErrorCode::unavailable,
                 std::format("the server of {} has restarted meanwhile", board.name));
}

Task<Result<bool>> is_being_repaired(Context* context, const Cluster* cluster, Volume volume) {
  if (volume.is_offline() || !volume.has_data()) co_return false;
  const Board board = CO_TRY(cluster->find(volume.primary()));
  if (!board.status.has(protocol::Capability::jobs))  // repairs came with the same release
    co_return refuse({.remedies = {remedy::update()}},
                     "{} runs a release that cannot repair volumes; update it first", board.name);
  const json::Value repair = CO_TRY(co_await ask_about_repair(context, board, "GET", volume.name));
  co_return text_at(repair, "state") == "running";
}

Remedy undo_repair(const Context& context, const std::string& claim, const std::string& file) {
  // A file on a board has to be downloaded first.
  Remedy restore =
      context.checkpoint.is_on_board()
          ? remedy::advice("download the backup, and restore the volume from it")
          : remedy::ready_to_run(protocol::RestoreVolume{.claim = claim, .source = file},
                                 "restore " + claim);
  return std::move(restore).after("to go back to its state before, without later writes");
}

}  // namespace

Command volume_repair(Context* context, protocol::RepairVolume request) {
  context->begin_step("Checking the volume");
  const std::string file = request.file;
  const std::string passphrase =
      CO_TRY(read_passphrase(context->world, request.passphrase_file.value_or("")));
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  CO_TRY(cluster.api(*context));
  const VolumeListing listing = CO_TRY(co_await list_volumes(context, &cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, request.claim));
  CO_TRY(check_backup_name(*context, file, request.passphrase_file));
  // It may be a good backup, or the state before an earlier attempt.
  if (context->world.storage.exists(file))
    co_return refuse({.field = "FILE"},
                     "the backup's file exists, and may be from an interrupted repair; expected a "
                     "new file for the volume's present state");
  const bool is_running = CO_TRY(co_await is_being_repaired(context, &cluster, volume));
  const Plan plan = CO_TRY(plan_repair(volume, is_running));
  if (request.dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  const Board board = CO_TRY(cluster.find(volume.primary()));
  const Result<> saved = co_await back_up_volume(context, &cluster, volume.name, file, passphrase);
  if (!saved)
    co_return wrap("nothing was changed, because the volume could not be saved", saved.error());
  if (passphrase.empty())
    context->warn("the backup is not encrypted: it also has all keys and Secrets");
  const Remedy undo = undo_repair(*context, volume.claim, file);
  context->begin_step("Repairing " + volume.claim);
  context->begin_work("repair",
                      {std::format("{} goes on with the repair of {}, because a file system "
                                   "that is half repaired may be worse than before",
                                   board.name, volume.claim),
                       {},
                       {undo}});
  const Result<std::string> report = co_await run_repair(context, board, volume);
  if (!(co_await async::current_scope()).cancelled()) context->end_work("repair");
  if (!report && report.error() == ErrorCode::conflict)
    co_return wrap("nothing was changed", report.error());
  if (!report)
    co_return refuse({.remedies = {undo}}, "{} is not repaired: {}", volume.claim,
                     report.error().message);
  co_return Output{std::format("{}{} has no errors now.\n", *report, volume.claim),
                   json::Object{{"claim", volume.claim},
                                {"name", volume.name},
                                {"board", board.name},
                                {"file", file},
                                {"report", *report}},
                   0,
                   {undo}};
}

}  // namespace tripod::operations
