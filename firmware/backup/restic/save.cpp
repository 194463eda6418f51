#include "firmware/backup/restic/save.h"

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/boards/jobs.h"
#include "firmware/backup/backup.h"
#include "firmware/backup/restic/claim_job.h"
#include "firmware/backup/restic/group_save.h"
#include "firmware/backup/restic/repository_backup.h"
#include "firmware/backup/restic/retention.h"
#include "firmware/backup/restic/verify.h"
#include "firmware/backup/stores/stores.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/kube/object.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"
#include "platform/json/fields.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t check_parts_max = 256;          // of `restic check --read-data-subset`
constexpr std::size_t forgotten_snapshots_max = 5000;  // for one command line
constexpr std::size_t namespace_tags_max = 500;

struct RepositoryJob {
  Context* context;
  const Cluster* cluster;
  BackupLease* lease;
  const node::BackupSection& settings;
  RepositoryAccess access;
  Restic restic;
  StoredBackup backup = {};
  std::string last_name = {};  // of the backup before it
  RepositoryIndex index = {};
  std::vector<std::string> warnings = {};
  SaveOutcomes results = {};
  std::vector<std::string> namespace_flags = {};
};

/// Takes over what that backup has verified.
void continue_from(RepositoryJob& job, std::string name, RepositoryIndex index) {
  job.last_name = std::move(name);
  job.index.verified_packs = std::move(index.verified_packs);
  job.index.checks = index.checks;
}

/// Starts restic only if the job has not read that backup yet.
Task<void> continue_from_last_backup(RepositoryJob* job, const RepositorySnapshots* snapshots) {
  const std::vector<StoredBackup> backups =
      backups_in(*snapshots, job->context->world.clock.wall_now());
  if (backups.empty()) co_return;
  const auto own = std::ranges::find(backups, job->backup.prefix, &StoredBackup::prefix);
  const std::string& name = own != backups.end() ? own->name : backups.front().name;
  if (name == job->last_name) co_return;
  auto last = co_await RepositoryBackup::open(job->context, &job->restic, *snapshots, name);
  // If that is damaged, all data are read.
  continue_from(*job, name, last ? std::move(last->index) : RepositoryIndex());
}

Task<Result<>> continue_from_latest_state(RepositoryJob* job) {
  const std::string& prefix = job->backup.prefix;
  const Bytes content = CO_TRY(co_await job->restic.read(latest_state_arguments(prefix)));
  RepositoryState state = CO_TRY(parse_repository_state(job->context->world, content));
  continue_from(*job, prefix + https::compact_time(state.time), std::move(state.index));
  co_return Result<>{};
}

/// Makes the repository if there is none. Fails if it cannot be opened, so that no containers are
/// paused in vain.
Task<Result<>> open_repository(RepositoryJob* job, MissingRepository missing) {
  const Result<> continued = co_await continue_from_latest_state(job);
  if (continued) co_return continued;
  // restic has one exit code for a missing snapshot, a damaged one and a server that is down.
  const auto snapshots = co_await list_snapshots(&job->restic, nullptr);
  if (!snapshots && snapshots.error() == ErrorCode::not_found &&
      missing == MissingRepository::refuse)
    co_return refuse(
        {.remedies = {remedy::back_up_now().after("if its disk is mounted, this makes a new one")}},
        "the repository is gone");
  if (!snapshots && snapshots.error() == ErrorCode::not_found) {
    if (missing == MissingRepository::replace)
      job->warnings.emplace_back("the repository was gone, and the new one has no earlier backups");
    co_return co_await job->restic.create();
  }
  if (!snapshots) co_return std::unexpected(snapshots.error());
  co_await continue_from_last_backup(job, &*snapshots);
  co_return Result<>{};
}

/// Fills in the claims of the index. Returns the record with what the backup does not have.
/// `earlier`: the claims before the cluster's state was read.
Task<Result<protocol::BackupRecord>> save_claims(RepositoryJob* job, ClaimListing earlier) {
  protocol::BackupRecord made{.target = job->settings.target};
  if (!job->settings.volumes) co_return made;
  ClaimListing listing = CO_TRY(co_await list_claims(job->context, job->cluster));
  std::vector<std::string> unsupported;
  std::vector<Claim> wanted;
  for (Claim& claim : listing.claims) {
    if (claim.kind == Claim::Kind::other) {
      if (!claim.is_excluded) unsupported.push_back(claim.claim);
      continue;
    }
    const auto before = std::ranges::find(earlier.claims, claim.claim, &Claim::claim);
    if (!claim.is_excluded && before != earlier.claims.end() && before->kind != claim.kind) {
      claim.error = "it has changed its class during this backup";  // the state may have either
    } else if (!claim.is_excluded) {
      wanted.push_back(claim);
    }
    job->index.claims.push_back(std::move(claim));
  }
  job->results = co_await save_claim_groups(job->context, job->cluster, std::move(wanted),
                                            {.action = ClaimRequest::Action::save,
                                             .repository = job->access,
                                             .backup = job->backup.name});
  std::erase_if(job->index.claims, [&](const Claim& claim) {
    return !claim.is_excluded && claim.error.empty() && !job->results.contains(claim.volume);
  });
  for (Claim& claim : job->index.claims) {
    const auto result = job->results.find(claim.volume);
    if (result == job->results.end()) continue;
    claim.error = result->second.error;
    if (!claim.error.empty()) continue;
    claim.used_bytes = result->second.used_bytes;
    claim.folder = result->second.folder;
    if (!result->second.apart.empty()) job->backup.apart_claims.push_back(claim.claim);
  }
  // Files may have gone with their claim.
  if (const auto now = co_await list_claims(job->context, job->cluster)) {
    std::erase_if(job->index.claims, [&](const Claim& claim) {
      return !claim.error.empty() &&
             !std::ranges::contains(now->claims, claim.volume, &Claim::volume);
    });
  }
  made.unsupported = first_and_count(unsupported);
  co_return made;
}

struct RepositoryListing {
  RepositorySnapshots snapshots;
  std::string skipped;  // as by list_snapshots()
  Result<std::vector<std::string>> packs = fail(ErrorCode::cancelled, "interrupted");
};

Task<void> add_packs(const Restic* restic, RepositoryListing* listing) {
  listing->packs = co_await list_packs(restic);
}

/// Neither command loads the repository's index, so the memory suffices for both at once.
Task<Result<RepositoryListing>> list_repository(const Restic* restic) {
  RepositoryListing listing;
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(add_packs(restic, &listing));
  auto snapshots = co_await list_snapshots(restic, &listing.skipped);
  co_await scope.join();
  listing.snapshots = CO_TRY(std::move(snapshots));
  co_return listing;
}

Task<Result<>> verify_packs(RepositoryJob* job, Result<std::vector<std::string>> packs,
                            std::int64_t parts) {
  if (!packs) co_return std::unexpected(packs.error());
  co_return co_await verify_repository(
      {job->context, &job->restic, job->access, job->lease, std::move(*packs), parts}, &job->index);
}

/// The claims that the backup lacks, each with the reason.
std::vector<std::string> note_missing_claims(RepositoryJob& job,
                                             const RepositorySnapshots& snapshots) {
  std::vector<std::string> missing;
  for (Claim& claim : job.index.claims) {
    if (claim.error.empty() && !claim.is_excluded &&
        find_snapshot(snapshots, job.backup.name, claim.snapshot_path()) == nullptr)
      claim.error = "its board has another repository at that address";
    if (!claim.error.empty()) missing.push_back(std::format("{} ({})", claim.claim, claim.error));
  }
  return missing;
}

/// Gives the new backup its place after the others, and says what it has of each claim.
std::vector<protocol::ClaimBackup> assess_claims(RepositoryJob& job,
                                                 const RepositorySnapshots& snapshots) {
  using Outcome = protocol::ClaimBackup::Outcome;
  const WallTime now = job.context->world.clock.wall_now();
  auto own = backups_of_cluster(backups_in(snapshots, now), job.backup.prefix);
  job.backup.sequence =
      own.empty() ? 1 : std::ranges::max(own, {}, &StoredBackup::sequence).sequence + 1;
  own.insert(own.begin(), job.backup);
  std::vector<protocol::ClaimBackup> assessed;
  const Inventory inventory = health::inventory_of(facts_of(*job.cluster), {job.index.claims}, now);
  for (const InventoryEntry& entry : inventory.entries) {
    const Claim& claim = entry.claim;
    if (claim.is_excluded) continue;
    // After a restore, the last good backup is one of the earlier cluster.
    std::vector<StoredBackup> backups = own;
    if (const auto earlier = parse_backup_name(entry.last_good_backup());
        earlier && earlier->prefix != job.backup.prefix)
      backups.push_back(*earlier);
    const auto best = best_snapshot(snapshots, backups, claim);
    const ClaimJobOutcome& result = job.results[claim.volume];
    protocol::ClaimBackup saved{.claim = claim.claim,
                                .volume = claim.volume,
                                .folder_id = claim.folder.id,
                                .paused_ms = result.paused_ms};
    if (!claim.error.empty()) {
      saved.detail = claim.error.substr(0, 200);
      if (entry.backup) saved.folder_id = entry.backup->folder_id;
    } else if (find_snapshot(snapshots, job.backup.name, claim.snapshot_path())->quality ==
               SnapshotQuality::inconsistent) {
      saved.outcome = Outcome::inconsistent;
      saved.detail = result.inconsistency;
    } else {
      saved.outcome = best && best->backup != job.backup.name ? Outcome::emptied : Outcome::saved;
    }
    saved.detail = printable(saved.detail);
    if (best && best->quality != SnapshotQuality::inconsistent &&
        (saved.outcome == Outcome::emptied || best->volume.empty() || best->volume == claim.volume))
      saved.last_good = best->backup;
    if (saved.outcome == Outcome::saved && !result.apart.empty()) {
      saved.outcome = Outcome::inconsistent;
      saved.is_apart = true;
      saved.detail = printable(result.apart);
      saved.last_good = last_backup_together(snapshots, own, claim);
    }
    // It is saved, but only its owner can say that these are the right files.
    if (entry.is_foreign) {
      saved.folder_id = entry.backup->folder_id;
      saved.last_good = entry.backup->last_good;
    }
    if (!std::ranges::contains(job.index.last_good, saved.last_good))
      job.index.last_good.push_back(saved.last_good);
    assessed.push_back(std::move(saved));
  }
  return assessed;
}

/// These tags save a list of backups the download of each state. It also works without them.
Task<Result<std::vector<std::string>>> make_namespace_flags(Context* context,
                                                            const Cluster* cluster) {
  const Session session = CO_TRY(cluster->api(*context));
  const json::Array list = CO_TRY(co_await list_objects(session.client(), resources::namespaces));
  std::vector<std::string> flags;
  for (const json::Value& each : list) {
    if (!kube::is_deleting(each))
      flags.push_back(std::format("--tag={}{}", namespace_tag, kube::name_of(each)));
  }
  if (flags.size() > namespace_tags_max) flags.clear();
  co_return flags;
}

/// This snapshot makes the others a backup, so it comes last.
Task<Result<>> save_state(const RepositoryJob* job, Backup state) {
  MemorySink file;
  BackupWriter writer(job->context->world, file, "");
  CO_TRY(co_await writer.begin(std::move(state)));
  CO_TRY(co_await writer.finish(json::write_fields(job->index)));
  const Bytes digest = sha256(file.content);
  const auto claims = std::ranges::count(job->index.claims, false, &Claim::is_excluded);
  std::vector<std::string> arguments =
      state_snapshot_flags(static_cast<std::size_t>(claims), job->backup);
  std::ranges::move(snapshot_flags(job->backup.name), std::back_inserter(arguments));
  std::ranges::copy(job->namespace_flags, std::back_inserter(arguments));
  arguments.insert(arguments.begin(), "backup");
  CO_TRY(co_await job->restic.run("the cluster's state", std::move(arguments),
                                  std::move(file.content)));
  const std::vector<std::string> filter{"--tag=" + job->backup.name,
                                        std::format("--path={}", state_snapshot_path)};
  Sha256 found;
  const auto read =
      co_await job->restic.stream({"dump", filter[0], filter[1], "latest", state_snapshot_path},
                                  [&](BytesView data) { found.update(data); });
  if (read && found.finish() == digest) co_return Result<>{};
  // It must not displace a good one.
  std::ignore = co_await job->restic.run(
      "removing it", {"forget", filter[0], filter[1], "--unsafe-allow-remove-all"});
  co_return read ? fail(ErrorCode::corrupt, "the cluster's state differs from what was sent")
                 : wrap("the cluster's state cannot be read back", read.error());
}

/// Returns whether it has forgotten any.
Task<Result<bool>> forget_surplus(const RepositoryJob* job, const RepositorySnapshots* snapshots) {
  const node::BackupSection& settings = job->settings;
  std::vector<std::string> ids =
      surplus_snapshots(*snapshots, job->backup,
                        {settings.retention, settings.restic_keep_daily,
                         settings.restic_keep_weekly, settings.restic_keep_monthly},
                        job->index.claims);
  for (const RepositorySnapshot& each : *snapshots) {
    if (std::ranges::contains(job->index.last_good, each.backup)) std::erase(ids, each.id);
  }
  if (ids.empty()) co_return false;
  ids.resize(std::min(ids.size(), forgotten_snapshots_max));
  std::vector<std::string> arguments = ids;
  arguments.insert(arguments.begin(), "forget");
  CO_TRY(co_await job->lease->confirm());
  CO_TRY(co_await job->restic.run("removing old backups", std::move(arguments)));
  // restic 0.18.0 succeeds where it may not delete. With --prune, it would delete their data then.
  const bool are_gone =
      CO_TRY(co_await are_snapshots_gone(job->context, &job->restic, job->access, std::move(ids)));
  if (are_gone) co_return true;
  co_return fail(ErrorCode::denied, "the server does not let restic delete");
}

/// Returns why old backups have stayed. Fails if the repository is damaged afterwards.
Task<Result<std::string>> apply_retention(RepositoryJob* job,
                                          const RepositorySnapshots* snapshots) {
  const Result<bool> forgotten = co_await forget_surplus(job, snapshots);
  if (!forgotten || !*forgotten) co_return forgotten ? "" : forgotten.error().message;
  if (const Result<> held = co_await job->lease->confirm(); !held) co_return held.error().message;
  const Result<> pruned =
      co_await job->restic.run("removing unused data", {"prune", "--max-repack-size=2G"});
  // It has moved data of the new backup into new packs.
  const Result<> verified = co_await verify_packs(job, co_await list_packs(&job->restic), 0);
  if (!verified)
    co_return wrap("after old backups were removed, the check of the repository has failed",
                   verified.error());
  co_return pruned ? "" : pruned.error().message;
}

}  // namespace

Task<Result<protocol::BackupRecord>> save_to_repository(Context* context, const Cluster* cluster,
                                                        const node::Config* config,
                                                        BackupLease* lease,
                                                        MissingRepository missing) {
  const node::BackupSection& settings = config->backup;
  const RepositoryAccess access =
      CO_TRY(repository_access_of(settings, [&](const std::string& path) {
        return os::read_text_file(context->world.storage, path, management::profile_file_bytes_max);
      }));
  RepositoryJob job{context, cluster,
                    lease,   settings,
                    access,  CO_TRY(co_await Restic::open_on_board(context, access, config))};
  if (!access.passphrase_warning.empty()) job.warnings.push_back(access.passphrase_warning);
  job.backup.prefix = CO_TRY(co_await backup_prefix(context, cluster));
  CO_TRY(co_await open_repository(&job, missing));
  // A backup's name has whole seconds, and must not be that of the one before, which a state that
  // is dated ahead may hide.
  if (job.last_name.starts_with(job.backup.prefix) &&
      job.last_name >= job.backup.prefix + https::compact_time(context->world.clock.wall_now()))
    CO_TRY(co_await async::sleep_for(context->world.clock, std::chrono::seconds(1)));
  ClaimListing earlier;
  if (settings.volumes) earlier = CO_TRY(co_await list_claims(context, cluster));
  Backup state = CO_TRY(co_await gather_contents(context, cluster, false, "")).cluster;
  job.namespace_flags = (co_await make_namespace_flags(context, cluster)).value_or(TextList());
  job.backup = parse_backup_name(job.backup.prefix + https::compact_time(state.time)).value();
  protocol::BackupRecord made = CO_TRY(co_await save_claims(&job, std::move(earlier)));
  RepositoryListing listing = CO_TRY(co_await list_repository(&job.restic));
  const RepositorySnapshots& snapshots = listing.snapshots;
  // After a wrong clock, the state with the latest date is not that of the last backup.
  co_await continue_from_last_backup(&job, &snapshots);
  made.missing = first_and_count(note_missing_claims(job, snapshots));
  made.claims = assess_claims(job, snapshots);
  const std::int64_t parts = std::clamp<std::int64_t>(
      settings.restic_check_interval / settings.interval, 1, check_parts_max);
  const Result<> verified = co_await verify_packs(&job, std::move(listing.packs), parts);
  job.backup.is_complete = verified && made.missing.empty();
  CO_TRY(co_await lease->renew_when_due());
  if (!verified) {
    // The damage may be in old data only, so this may yet be the best backup.
    if (verified.error() == ErrorCode::corrupt)
      std::ignore = co_await save_state(&job, std::move(state));
    co_return wrap("the check of the repository has failed", verified.error());
  }
  CO_TRY(co_await save_state(&job, std::move(state)));
  // If a snapshot cannot be read, the retention cannot tell what it needs.
  std::string unremoved = listing.skipped;
  if (unremoved.empty()) unremoved = CO_TRY(co_await apply_retention(&job, &snapshots));
  if (!unremoved.empty()) job.warnings.push_back("old ones were not removed: " + unremoved);
  made.warning = join(job.warnings, "; ");
  co_return made;
}

}  // namespace tripod::operations
