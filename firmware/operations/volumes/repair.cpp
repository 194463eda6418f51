// `tripod volume repair`: saves a volume as it is, and then lets e2fsck change it.

#include "firmware/backup/backup_file.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

Task<Result<json::Value>> ask_about_repair(Context* context, Board board, std::string method,
                                           std::string volume) {
  const auto api = CO_TRY(VolumeApi::open(*context, board));
  const auto reply = co_await api->send_with_retries(
      {std::move(method), "/" + http::percent_encode(volume) + "/repair"});
  co_await api->close();
  co_return reply.and_then([](const Bytes& text) { return json::parse(text); });
}

/// Returns what e2fsck has printed. Fails with `conflict` only if nothing was changed.
Task<Result<std::string>> run_repair(Context* context, Board board, Volume volume,
                                     std::string undo) {
  json::Value repair = CO_TRY(co_await ask_about_repair(context, board, "POST", volume.name));
  context->progress(std::format(
      "{}: checking its file system on {}. That goes on if this command is interrupted. {}",
      volume.claim, board.name, undo));
  while (text_at(repair, "state") == "running") {
    CO_TRY(co_await context->pause());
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

/// Fails unless the volume's primary could begin a repair now.
Task<Result<Board>> find_repairing_board(Context* context, const Cluster* cluster, Volume volume) {
  if (volume.is_offline() || !volume.has_data())
    co_return refuse({.field = "NAMESPACE/CLAIM",
                      .reason = std::format("{} is {}, so it cannot be repaired now.", volume.claim,
                                            volume.state)},
                     "{} is {}; see `tripod status`", volume.claim, volume.state);
  const Board board = CO_TRY(cluster->find(volume.primary()));
  const auto known = co_await ask_about_repair(context, board, "GET", volume.name);
  if (!known && known.error() == ErrorCode::not_found)
    co_return refuse("{} runs a release that cannot repair volumes; update it first", board.name);
  if (!known) co_return std::unexpected(known.error());
  if (text_at(*known, "state") == "running")
    co_return refuse({.field = "NAMESPACE/CLAIM",
                      .reason = std::format("{} is being repaired already.", volume.claim)},
                     "{} is being repaired; `tripod volume list` shows that until it has ended",
                     volume.claim);
  CO_TRY(check_unmounted(volume));
  co_return board;
}

/// The file is read back, because it is all that is left of the old state.
Task<Result<>> save_and_check(Context* context, const Cluster* cluster, Volume volume,
                              std::string file, std::string passphrase) {
  CO_TRY(co_await back_up_volume(context, cluster, volume.name, file, passphrase));
  context->begin_step("Checking the saved copy");
  BackupReader reader(context->world.storage, file, passphrase);
  CO_TRY(reader.read_cluster(context->world));
  const auto index = CO_TRY(reader.check_volumes());
  CO_TRY(find_saved(index, volume.name));
  co_return Result<>{};
}

}  // namespace

Command volume_repair(Context* context, protocol::RepairVolume request) {
  context->begin_step("Checking the volume");
  const std::string file = request.file;
  const std::string passphrase =
      CO_TRY(read_passphrase(context->world, request.passphrase_file.value_or("")));
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  CO_TRY(cluster.api(*context));
  const VolumeListing listing = CO_TRY(co_await list_volumes(context, &cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, request.claim));
  CO_TRY(check_backup_name(*context, file, request.passphrase_file));
  // It may be a good backup, or the state before an earlier attempt.
  if (context->world.storage.exists(file))
    co_return refuse({.reason = "An interrupted repair has saved this volume. Download that "
                                "backup, and repair it again."},
                     "{} exists; expected a new file for the volume's present state", file);
  const Board board = CO_TRY(co_await find_repairing_board(context, &cluster, volume));
  CO_TRY(co_await context->confirm_text(std::format(
      "This saves {} as it is to {}, and then repairs its file system. That may remove damaged "
      "files.",
      volume.claim, context->words(file, "a backup for you to download"))));
  if (const auto saved = co_await save_and_check(context, &cluster, volume, file, passphrase);
      !saved)
    co_return wrap("nothing was changed, because the volume could not be saved", saved.error());
  if (passphrase.empty())
    context->note(file + " is not encrypted: it also has all keys and Secrets",
                  "The backup is not encrypted, and also has all keys and Secrets.");
  const std::string undo = context->words(
      std::format(
          "To go back to its state before, without later writes: tripod volume restore {} {}",
          volume.claim, file),
      "To go back to its state before, download the backup and restore the volume from it.");
  context->begin_step("Repairing " + volume.claim);
  const Result<std::string> report = co_await run_repair(context, board, volume, undo);
  if (!report && report.error() == ErrorCode::conflict)
    co_return wrap("nothing was changed", report.error());
  if (!report)
    co_return refuse({.reason = std::format("{} is not repaired. The log has the reason. {}",
                                            volume.claim, undo)},
                     "{} is not repaired: {}\n{}", volume.claim, report.error().message, undo);
  if (context->console.is_page()) context->progress(*report);
  co_return Output{
      std::format("{}{} has no errors now.\n{}\n", context->words(*report, ""), volume.claim, undo),
      json::Object{{"claim", volume.claim},
                   {"name", volume.name},
                   {"board", board.name},
                   {"file", file},
                   {"report", *report}}};
}

}  // namespace tripod::operations
