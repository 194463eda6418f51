// `tripod volume list`, `restore`, `undo` and `promote`.

#include "firmware/operations/volumes/class_change/commands.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/restore/replacement.h"
#include "firmware/backup/restore/restore_claim.h"
#include "firmware/backup/restore/source.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/claims/volumes/volume_plans.h"
#include "firmware/operations/operations.h"

namespace tripod::operations {

Command volume_list(Context* context, protocol::ListVolumes) {
  const Cluster cluster = CO_TRY(co_await observe_cluster(context));
  json::Value list = observed_volumes(cluster);
  if (list.is_null() && !cluster.has_quorum())
    co_return refuse({.remedies = {remedy::show_status()}}, "no board reports volumes");
  if (list.is_null()) list = json::Object{{"volumes", json::Array()}};
  const Volumes volumes = parse_volumes(list);
  std::string notes;
  for (const Volume& volume : volumes) {
    if (!volume.message.empty()) notes += std::format("{}: {}\n", volume.claim, volume.message);
    for (const Volume::Warning& warning : volume.warnings)
      notes += std::format("{}: {}\n", volume.claim, warning.message);
  }
  const std::string table =
      volumes.empty() ? "no replicated volumes\n" : format_table(volume_table(volumes));
  Output output{table + (notes.empty() ? "" : "\n" + notes), std::move(list)};
  if (const Result<> added = co_await add_class_changes(context, &cluster, &output); !added)
    context->warn("the old data of claims cannot be listed: " + added.error().message);
  add_replaced_data(cluster, output);
  for (const Board& board : cluster.boards) {
    if (!board.answers())
      context->warn(board.label() + " does not answer, so its replaced data are not listed");
  }
  co_return output;
}

Command volume_restore(Context* context, protocol::RestoreVolume request) {
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  CO_TRY(co_await check_no_class_change(context, &cluster, request.claim));
  const std::string target = request.source.value_or("");
  std::string place = target;
  if (place.empty())
    place = CO_TRY(co_await find_target_access(context, "", &cluster, &request.target)).target;
  if (place.starts_with(node::restic_scheme))
    co_return co_await restore_one_claim(context, cluster, &request);
  const VolumeListing listing = CO_TRY(co_await list_volumes(context, &cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, request.claim));
  if (request.if_lost && !volume.is_offline() && volume.state != "Recovering")
    co_return report_not_lost(volume.claim, volume.name, volume.primary());
  CO_TRY(check_restorable(volume, request));
  const BackupSource source =
      CO_TRY(co_await open_source(context, target, &cluster, &request.target, request.backup));
  BackupReader reader(context->world.storage, source.path, source.passphrase);
  context->begin_step("Checking the backup");
  context->progress("checking " + source.label);
  const WallTime time = CO_TRY(reader.read_cluster(context->world)).time;
  const auto index = CO_TRY(reader.check_volumes());
  const bool is_same = std::ranges::contains(index, volume.name, &SavedVolume::name);
  const SavedVolume saved =
      CO_TRY(find_saved(index, request.from.value_or(is_same ? volume.name : volume.claim)));
  Replacement replacement(context, &cluster, volume.claim, request.stop_pods);
  ClaimRestoreFacts facts{.saved_claim = saved.claim,
                          .time = to_rfc3339(time),
                          .saved_bytes = saved.size_bytes,
                          .caveat = caveat_of(saved),
                          .volume = volume};
  CO_TRY(co_await replacement.observe(&facts));
  const Plan plan = CO_TRY(plan_claim_restore(facts, request));
  if (request.dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  // While a large file was checked, the boards may have taken this command for dead.
  CO_TRY(co_await renew_lock(context));
  const std::string board = CO_TRY(
      co_await replacement.import(&listing, volume, import_of_file(context, &reader, saved)));
  co_return co_await replacement.finish(
      {std::format("{} is restored on {}\n", volume.claim, board),
       json::Object{{"claim", volume.claim}, {"name", volume.name}, {"board", board}}});
}

Command volume_undo(Context* context, protocol::UndoVolume request) {
  context->begin_step("Looking for the replaced data");
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  CO_TRY(co_await check_no_class_change(context, &cluster, request.claim));
  co_return co_await undo_one_claim(context, cluster, &request);
}

Command volume_promote(Context* context, protocol::PromoteVolume request) {
  context->begin_step("Looking for a copy");
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  CO_TRY(cluster.api(*context));
  const VolumeListing listing = CO_TRY(co_await list_volumes(context, &cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, request.claim));
  const Result<Board> board = co_await find_promotable_board(context, &cluster, volume);
  const Plan plan =
      CO_TRY(plan_promotion(volume, board.transform([](const Board& each) { return each.name; })));
  if (request.dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  context->begin_step("Switching to the copy on " + board->name);
  CO_TRY(co_await call_volume(context, *board, "POST", volume.name, "promote"));
  for (Wait wait(*context);;) {
    const VolumeListing now = (co_await list_volumes(context, &cluster)).value_or(VolumeListing());
    if (const auto seen = find_volume(now.volumes, volume.name); seen && !seen->is_offline()) break;
    CO_TRY(co_await wait.or_fail(refuse({.remedies = {remedy::list_volumes()}},
                                        "{} has promoted its copy, but {} is not available yet",
                                        board->name, volume.claim)));
  }
  co_return Output{
      std::format("{} has its primary on {}\n", volume.claim, board->name),
      json::Object{{"claim", volume.claim}, {"name", volume.name}, {"board", board->name}}};
}

}  // namespace tripod::operations
