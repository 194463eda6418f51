// `tripod volume list`, `restore` and `promote`.

#include "firmware/operations/volumes/class_change/commands.h"

#include <algorithm>

#include "firmware/backup/restic/restore_claim.h"
#include "firmware/backup/source.h"
#include "firmware/backup/targets/target_access.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/claims/volumes/claim_pause.h"
#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

/// An empty `target` means the cluster's.
Task<Result<bool>> means_repository(Context* context, std::string target, const Cluster* cluster,
                                    const protocol::TargetOptions* options) {
  if (!target.empty()) co_return target.starts_with(node::restic_scheme);
  co_return CO_TRY(co_await find_target_access(context, "", cluster, options)).is_repository();
}

}  // namespace

Command volume_list(Context* context, protocol::ListVolumes) {
  const Cluster cluster = CO_TRY(co_await observe_cluster(context));
  json::Value list = observed_volumes(cluster);
  if (list.is_null() && !cluster.has_quorum())
    co_return refuse("no board reports volumes; see `tripod status`");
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
  co_return output;
}

Command volume_restore(Context* context, protocol::RestoreVolume request) {
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  CO_TRY(co_await check_no_class_change(context, &cluster, request.claim));
  const std::string target = request.source.value_or("");
  if (CO_TRY(co_await means_repository(context, target, &cluster, &request.target)))
    co_return co_await restore_one_claim(context, cluster, &request);
  const VolumeListing listing = CO_TRY(co_await list_volumes(context, &cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, request.claim));
  if (request.if_lost && !volume.is_offline() && volume.state != "Recovering")
    co_return report_not_lost(volume.claim, volume.name, volume.primary());
  if (request.if_lost) CO_TRY(check_lost(volume));
  const ClaimPause pause(context, &cluster, volume.claim, request.stop_pods);
  if (!pause.is_wanted()) CO_TRY(check_unmounted(volume));
  const std::string stopped = CO_TRY(co_await pause.describe());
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
  if (saved.size_bytes > volume.size_bytes)
    co_return refuse(
        "the saved volume has {} bytes, and {} only {}; raise the claim's storage request",
        saved.size_bytes, volume.claim, volume.size_bytes);
  CO_TRY(co_await context->confirm_text(
      std::format("This replaces all data of {} by those that {} had at {}.{}", volume.claim,
                  saved.claim, describe_backup_time(*context, to_rfc3339(time)), stopped)));
  // While a large file was checked, the boards may have taken this command for dead.
  CO_TRY(co_await renew_lock(context));
  const std::string board =
      CO_TRY(co_await pause.during(import_volume(context, &listing, volume, &reader, saved)));
  co_return Output{std::format("{} is restored on {}\n", volume.claim, board),
                   json::Object{{"claim", volume.claim}, {"name", volume.name}, {"board", board}}};
}

Command volume_promote(Context* context, protocol::PromoteVolume request) {
  context->begin_step("Looking for a copy");
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  CO_TRY(cluster.api(*context));
  const VolumeListing listing = CO_TRY(co_await list_volumes(context, &cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, request.claim));
  if (!volume.is_offline())
    co_return refuse({.field = "NAMESPACE/CLAIM"},
                     "{} is {}; expected a volume that is Lost or Unavailable", volume.claim,
                     volume.state);
  const Result<Board> board = co_await find_promotable_board(context, &cluster, volume);
  if (!board) co_return std::unexpected(board.error());
  CO_TRY(co_await context->confirm_text(std::format(
      "The stale copy of {} on {} becomes the primary. The writes that it lacks are lost, even if "
      "the other board returns.",
      volume.claim, board->name)));
  context->begin_step("Switching to the copy on " + board->name);
  const auto api = CO_TRY(VolumeApi::open(*context, *board));
  const auto promoted = co_await api->send_with_retries(
      {"POST", "/" + http::percent_encode(volume.name) + "/promote"});
  co_await api->close();
  CO_TRY(promoted);
  co_return Output{
      std::format("{} has its primary on {}\n", volume.claim, board->name),
      json::Object{{"claim", volume.claim}, {"name", volume.name}, {"board", board->name}}};
}

}  // namespace tripod::operations
