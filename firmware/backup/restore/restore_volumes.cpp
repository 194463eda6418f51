#include "firmware/backup/restore/restore_volumes.h"

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/boards/jobs.h"
#include "firmware/backup/backup.h"
#include "firmware/backup/lease.h"
#include "firmware/backup/restore/restore_files.h"
#include "firmware/backup/restore/restore_folders.h"
#include "firmware/backup/volume_transfer.h"

namespace tripod::operations {
namespace {

/// Waits until the boards know which copies have survived.
Task<Result<VolumeListing>> await_volume_states(Context* context, const Cluster* cluster,
                                                bool expects_volumes) {
  for (Wait wait(*context);;) {
    auto listing = co_await list_volumes(context, cluster);
    const auto is_unsettled = [](const Volume& volume) {
      return volume.state == "Recovering" || volume.state == "Unavailable";
    };
    if (wait.is_over() || (listing && !(expects_volumes && listing->volumes.empty()) &&
                           std::ranges::none_of(listing->volumes, is_unsettled))) {
      co_return listing;
    }
    wait.report("waiting until the boards have compared their copies of the volumes");
    CO_TRY(co_await wait.next());
  }
}

Task<Result<>> import_lost_volume(VolumeRestore* restore, const VolumeListing* listing,
                                  Volume* volume) {
  const RepositorySource* repository = restore->source->repository.get();
  std::string board;
  Claim files;
  if (repository != nullptr) {
    files = CO_TRY(repository->backup.find(volume->name));
    if (files.is_excluded &&
        co_await find_promotable_board(restore->context, restore->cluster, *volume))
      co_return refuse({.remedies = {remedy::promote_volume(volume->claim)}},
                       "it is not backed up, but has a stale copy");
    board =
        CO_TRY(co_await import_from(restore->context, listing, *volume,
                                    import_of_files(restore->context, *volume, repository, files)));
  } else {
    const auto saved = find_saved(restore->saved, volume->name);
    if (!saved) co_return refuse("it is Lost, and the backup lacks its data");
    if (!saved->apart.empty()) restore->context->warn(volume->claim + ": " + caveat_of(*saved));
    board = CO_TRY(co_await import_from(restore->context, listing, *volume,
                                        import_of_file(restore->context, restore->reader, *saved)));
  }
  volume->state = "Degraded";
  volume->copies = {{board, true, true}};
  restore->report_restored(volume->claim, files, board);
  co_return Result<>{};
}

Task<Result<>> restore_replicated_volumes(VolumeRestore* restore) {
  VolumeListing listing = CO_TRY(
      co_await await_volume_states(restore->context, restore->cluster, !restore->saved.empty()));
  // Both are ordered by claim, so a file is read once.
  for (Volume& volume : listing.volumes) {
    if (!volume.has_data()) continue;
    if (volume.state == "Healthy" || volume.state == "Degraded" || volume.state == "Damaged") {
      restore->report(volume.claim, RestoreOutcome::kept, "a copy survived, and keeps its data");
      continue;
    }
    if (volume.state != "Lost") {
      restore->report(volume.claim, RestoreOutcome::failed,
                      "left alone, because it is " + volume.state);
    } else if (restore->skips_data) {
      restore->report(volume.claim, RestoreOutcome::skipped, "it is Lost");
    } else {
      const Result<> done = co_await import_lost_volume(restore, &listing, &volume);
      if (done) continue;
      restore->report(volume.claim, RestoreOutcome::failed, done.error().message);
      std::ranges::copy(details_of(done.error()).remedies,
                        std::back_inserter(restore->output.remedies));
    }
    restore->advise({volume.claim, volume.name, Claim::Kind::replicated}, true);
  }
  for (const SavedVolume& saved : restore->saved) {
    if (std::ranges::contains(listing.volumes, saved.name, &Volume::name)) continue;
    restore->report(saved.claim, RestoreOutcome::failed,
                    "the restored cluster does not have this volume");
    restore->advise({saved.claim, saved.name, Claim::Kind::replicated}, false);
  }
  co_return Result<>{};
}

Task<Result<>> restore_all_claims(VolumeRestore* restore) {
  const Result<> folders = co_await restore_folders(restore);
  CO_TRY(co_await restore_replicated_volumes(restore));
  co_return folders;
}

/// Blank boards learn which backup holds each claim, so that `tripod status` can name it if this
/// restore does not finish.
Task<void> record_restored_backup(const VolumeRestore* restore) {
  if (!facts_of(*restore->cluster)
           .last_backup(restore->context->world.clock.wall_now())
           .time.empty())
    co_return;
  const RepositorySource& source = *restore->source->repository;
  protocol::BackupRecord record{parse_backup_name(source.backup.name).value().time,
                                source.access.target};
  for (const Claim& claim : source.backup.index.claims) {
    using Outcome = protocol::ClaimBackup::Outcome;
    const bool is_good = claim.error.empty() && source.backup.caveat(claim).empty();
    const auto best = best_snapshot(source.backup.snapshots, source.backup.siblings, claim);
    if (claim.is_excluded || !best || best->quality == SnapshotQuality::inconsistent ||
        (!best->volume.empty() && best->volume != claim.volume))
      continue;
    record.claims.push_back({claim.claim, claim.volume, is_good ? Outcome::saved : Outcome::missing,
                             "", is_good ? source.backup.name : best->backup, claim.folder.id});
  }
  co_await record_backup(restore->context, restore->cluster->boards, std::move(record), false);
}

Task<Result<>> restore_from_repository(VolumeRestore* restore) {
  const Session session = CO_TRY(restore->cluster->api(*restore->context));
  co_await record_restored_backup(restore);
  // No backup begins while files are missing.
  BackupLease lease(session, "tripod restore");
  std::ignore = co_await lease.acquire();
  const Result<> done = co_await with_keepalive(
      restore->context, [&] { return lease.renew_when_due(); }, restore_all_claims(restore));
  co_await uncancelled(lease.release());
  co_return done;
}

}  // namespace

void VolumeRestore::report(const std::string& claim, RestoreOutcome outcome,
                           const std::string& message) {
  const bool failed = outcome == RestoreOutcome::failed;
  const bool warns = outcome == RestoreOutcome::undecided || outcome == RestoreOutcome::unsaved;
  output.text += std::format("{}{}: {}\n",
                             failed  ? "error: "
                             : warns ? "warning: "
                                     : "",
                             claim, message);
  if (failed) output.exit_code = 1;
  json::ensure_array(output.json, {"volumes"})
      .push_back(json::Object{
          {"claim", claim}, {"outcome", json::write_fields(outcome)}, {"message", message}});
}

void VolumeRestore::report_restored(const std::string& claim, const Claim& files,
                                    const std::string& board) {
  const std::string caveat = source->repository ? source->repository->backup.caveat(files) : "";
  report(claim, RestoreOutcome::restored,
         std::format("{} on {}{}",
                     files.is_excluded ? "it is not backed up, and starts empty"
                                       : "restored from the backup",
                     board, caveat.empty() ? "" : "; warning: " + caveat));
}

void VolumeRestore::advise(const Claim& claim, bool if_lost) {
  const RepositorySource* repository = source->repository.get();
  if (repository == nullptr && claim.kind == Claim::Kind::local) return;
  std::string other;
  if (repository != nullptr && !repository->backup.find(claim.volume)) {
    other = repository->backup.best_backup_of(claim);
    if (other.empty()) return;
  }
  output.remedies.push_back(source->restore_remedy(claim.claim, if_lost, other));
  json::set(json::ensure_array(output.json, {"volumes"}).back(), {"fix"},
            json::Value(output.remedies.back().command->text()));
}

Command restore_volumes(VolumeRestore restore) {
  const Result<> done = co_await (restore.source->repository ? restore_from_repository(&restore)
                                                             : restore_all_claims(&restore));
  if (!done) co_return wrap("the cluster is restored, but not its volumes", done.error());
  // The claims that an interruption has cut off are no result.
  if ((co_await async::current_scope()).cancelled())
    co_return fail(ErrorCode::cancelled, "interrupted");
  const auto is_kept = [](const json::Value& each) { return text_at(each, "outcome") == "kept"; };
  if (std::ranges::any_of(json::items_of(restore.output.json, "volumes"), is_kept)) {
    Remedy replace = restore.source->restore_remedy("NAMESPACE/CLAIM", false);
    replace.advice = "restore a claim";
    replace.needs_input = true;
    restore.output.remedies.push_back(
        std::move(replace).after("to give a claim the data of the backup instead"));
  }
  co_return std::move(restore.output);
}

}  // namespace tripod::operations
