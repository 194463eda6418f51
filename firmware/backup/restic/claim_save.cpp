#include "firmware/backup/restic/claim_save.h"

#include <ranges>

#include "firmware/backup/restic/catalog.h"
#include "firmware/backup/restic/consistency/capture.h"
#include "firmware/management/backups/claim_folders.h"
#include "platform/base/human_size.h"
#include "platform/boards/backup/local_folder.h"
#include "platform/boards/backup/snapshot/folder_view.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/replication/transfer_mount.h"

namespace tripod::operations {
namespace {

using boards::FolderView;

constexpr std::size_t exact_uploads_max = 3;
constexpr std::size_t uploads_max = 2 * exact_uploads_max;  // a draft or a live one follows each
constexpr std::size_t later_uploads_max =
    3;  // of each further claim: a draft, an exact and a live one
/// A scanned file takes 100 to 150 bytes of the memory that the job shares with restic.
constexpr std::size_t scanned_files_per_mib = 1000;

using Outcomes = std::map<std::string, ClaimJobOutcome>;  // by volume

std::vector<std::string> claim_backup_arguments(const std::string& backup, const Claim& claim,
                                                bool is_consistent) {
  std::vector<std::string> arguments = claim_snapshot_flags(backup, claim.volume);
  arguments.insert(arguments.begin(), {"backup", claim.snapshot_path()});
  if (!is_consistent) arguments.push_back(std::format("--tag={}", inconsistent_tag));
  return arguments;
}

/// A draft belongs to a backup of 1970 that has no state. So no release restores it, and each
/// removes it as the rest of a failed attempt.
std::vector<std::string> draft_backup_arguments(const std::string& backup, const Claim& claim) {
  std::vector<std::string> arguments = claim_backup_arguments(
      backup.substr(0, backup.rfind('-')) + "-19700101T000000Z", claim, false);
  arguments.emplace_back("--tag=draft");
  return arguments;
}

std::string as_reason(const Error& error) {
  return printable(in_one_line(error).message.substr(0, 500));
}

/// Saves some claims as of one moment.
class MomentSave {
 public:
  /// It writes the outcome of each claim that it has saved, or has failed to save.
  MomentSave(const ClaimJob* job, const Restic* restic, Outcomes* outcomes)
      : job_(job), restic_(restic), outcomes_(*outcomes), capture_(*job) {}

  /// Fails if it has found no moment. Then it has stored nothing but drafts.
  Task<Result<>> save_exactly(std::vector<Claim> claims) {
    CO_TRY(open(claims));
    std::list<CapturedFolder>& folders = capture_.folders();
    // Once a snapshot is stored, the moment cannot be taken again. So restic must need no original
    // of the later claims.
    for (CapturedFolder& folder : folders | std::views::drop(1)) {
      if (folder.has_writers) CO_TRY(co_await upload(&folder, FolderView::Content::unchanged));
    }
    const Result<> taken = co_await take_moment_and_save_first();
    for (const Claim& claim : claims)
      outcomes_[claim.volume].paused_ms =
          std::max(outcomes_[claim.volume].paused_ms,
                   std::int64_t{std::chrono::ceil<Milliseconds>(capture_.longest_pause()).count()});
    CO_TRY(taken);
    for (CapturedFolder& folder : folders | std::views::drop(1)) {
      const Result<bool> is_saved = co_await upload(&folder, FolderView::Content::exact);
      note_upload(folder, is_saved);
      if (is_saved && !*is_saved)
        co_await save_live(folder.claim, {ErrorCode::conflict, "it changed during the upload"});
    }
    for (const Claim& claim : claims) {
      if (claim.kind == Claim::Kind::replicated) co_await save_snapshot(claim);
    }
    co_return Result<>{};
  }

  /// Saves a local claim as it is, and says `why` it is not consistent.
  Task<void> save_live(Claim claim, Error why) {
    ClaimJobOutcome& outcome = outcomes_[claim.volume];
    outcome.inconsistency = as_reason(why);
    std::list<CapturedFolder>& folders = capture_.folders();
    const auto folder = std::ranges::find_if(
        folders, [&](const CapturedFolder& each) { return each.claim.volume == claim.volume; });
    if (folder != folders.end()) {
      const Result<> scanned = capture_.take_names(*folder);
      if (scanned)
        co_return note_upload(*folder, co_await upload(&*folder, FolderView::Content::live));
      if (scanned.error() == ErrorCode::exhausted)
        outcome.inconsistency = scanned.error().message + ", too many for backup.restic-memory-mib";
      if (folders.size() == 1) folders.clear();  // restic needs that memory
    }
    note_failure(claim, co_await save_folder(claim, claim.path));
  }

  Task<void> save_snapshot(Claim claim) {
    const std::string point = volume_mount_point(claim);
    Result<> saved = boards::replication::mount_snapshot(job_->layout_of(claim), point);
    if (saved) saved = co_await save_folder(claim, point + "/data");
    note_failure(claim, saved);
  }

 private:
  /// The largest folder comes first, because that one needs no draft.
  Result<> open(const std::vector<Claim>& claims) {
    const auto locals =
        static_cast<std::size_t>(std::ranges::count(claims, Claim::Kind::local, &Claim::kind));
    if (locals > 0) {
      auto devices = FolderView::open_devices(uploads_max + later_uploads_max * (locals - 1),
                                              std::format("{}/.device", claims_mount_folder));
      if (!devices) return refuse("its board has no FUSE ({})", devices.error().message);
      devices_ = std::move(*devices);
    }
    std::size_t files_max = scanned_files_per_mib * job_->config->backup.restic_memory_mib;
    for (const Claim& claim : claims) {
      if (claim.kind == Claim::Kind::replicated) {
        capture_.add_volume(claim);
        continue;
      }
      TRY(boards::bind_for_reading(claim.path, volume_mount_point(claim)));
      CapturedFolder& folder = capture_.add_folder(
          claim, TRY(boards::FolderScan::open(volume_mount_point(claim), files_max)));
      epochs_[claim.volume] = TRY(epoch_of(folder.scan));
      if (locals == 1) continue;
      TRY(capture_.take_names(folder));
      files_max -= std::min(files_max, folder.scan.files());
    }
    capture_.folders().sort([](const CapturedFolder& one, const CapturedFolder& other) {
      return one.scan.totals().used_bytes > other.scan.totals().used_bytes;
    });
    return {};
  }

  /// Within an epoch, a sealed file with the same ctime has the same content. A power cut can keep
  /// synced data and lose their ctime, so an epoch lasts no longer than the boot.
  Result<std::uint64_t> epoch_of(const boards::FolderScan& scan) const {
    if (!scan.stamps_mapped_writes()) return job_->context->world.entropy.next();
    return fnv1a(TRY(boards::read_text("/proc/sys/kernel/random/boot_id")));
  }

  Task<Result<>> take_moment_and_save_first() {
    if (capture_.folders().empty()) co_return co_await capture_.take_moment();
    CapturedFolder& first = capture_.folders().front();
    for (std::size_t attempt = 0; attempt < exact_uploads_max; ++attempt) {
      // restic takes from the draft what is unchanged at the next moment, and all else is staged.
      // So later changes do no harm.
      if (attempt > 0) CO_TRY(co_await upload(&first, FolderView::Content::unchanged));
      CO_TRY(co_await capture_.take_moment());
      const Result<bool> is_saved = co_await upload(&first, FolderView::Content::exact);
      note_upload(first, is_saved);
      if (is_saved.value_or(true)) co_return Result<>{};
    }
    co_return refuse("files for which it had no copy changed during each upload");
  }

  /// Returns false, and leaves no snapshot, if an exact view has lost a file's content.
  Task<Result<bool>> upload(CapturedFolder* folder, FolderView::Content content) {
    const Claim& claim = folder->claim;
    const std::string& backup = job_->request.backup;
    std::vector<std::string> arguments =
        content == FolderView::Content::unchanged
            ? draft_backup_arguments(backup, claim)
            : claim_backup_arguments(backup, claim, content == FolderView::Content::exact);
    arguments.emplace_back("--no-scan");
    const std::string label =
        std::format("{} ({})", claim.claim,
                    human_size(static_cast<std::int64_t>(folder->scan.totals().used_bytes)));
    CHECK(!devices_.empty());
    boards::Descriptor device = std::move(devices_.back());
    devices_.pop_back();
    const auto view =
        CO_TRY(FolderView::mount(std::move(device), folder->scan, folder->staged,
                                 {claim.snapshot_path(), content, epochs_.at(claim.volume)}));
    const Result<> saved = co_await restic_->run(label, std::move(arguments));
    const FolderView::Outcome outcome = view->close();
    if (outcome == FolderView::Outcome::served) co_return saved.transform([] { return true; });
    if (outcome == FolderView::Outcome::failed || saved)
      co_return fail(ErrorCode::io, "the view of its files has failed");
    // Other boards could not tell for half an hour that the lock of the killed restic is stale.
    CO_TRY(co_await restic_->run(label, {"unlock"}));
    co_return false;
  }

  /// Lets restic read the folder itself.
  Task<Result<>> save_folder(Claim claim, std::string folder) {
    ClaimJobOutcome& outcome = outcomes_[claim.volume];
    CO_TRY(boards::bind_for_reading(folder, claim.snapshot_path()));
    CO_TRY(co_await restic_->run(
        claim.claim,
        claim_backup_arguments(job_->request.backup, claim, outcome.inconsistency.empty())));
    outcome.used_bytes =
        static_cast<std::int64_t>(boards::PodGround().folder_use(claim.snapshot_path()).bytes);
    co_return Result<>{};
  }

  void note_upload(const CapturedFolder& folder, const Result<bool>& uploaded) {
    outcomes_[folder.claim.volume].used_bytes =
        static_cast<std::int64_t>(folder.scan.totals().used_bytes);
    note_failure(folder.claim, uploaded.transform([](bool) {}));
  }

  void note_failure(const Claim& claim, const Result<>& saved) {
    if (!saved) outcomes_[claim.volume].error = as_reason(saved.error());
  }

  const ClaimJob* job_;
  const Restic* restic_;
  Outcomes& outcomes_;
  ClaimCapture capture_;
  std::map<std::string, std::uint64_t> epochs_;  // by volume
  std::vector<boards::Descriptor> devices_;      // one for each upload
};

/// A folder counts this backup first, so that no older copy of it can pass for it.
Result<protocol::FolderVersion> count_backup(const ClaimJob& job, const Claim& claim) {
  if (boards::PodGround().kind_of(claim.path) != "directory") return refuse("its folder is gone");
  protocol::FolderOrigin origin = management::read_folder_origin(claim.path);
  if (origin.version.id.empty()) origin.version.id = job.new_id();
  ++origin.version.saves;
  // A full disk must not stop a backup. A restore then says that the origin is not known.
  return management::write_folder_origin(claim.path, origin) ? origin.version
                                                             : protocol::FolderVersion();
}

/// `is_snapshot_stale`: an attempt for its group may have dropped it.
Task<void> save_alone(const ClaimJob* job, const Restic* restic, Claim claim, Outcomes* outcomes,
                      bool is_snapshot_stale) {
  MomentSave save(job, restic, outcomes);
  if (claim.kind == Claim::Kind::replicated) {
    // Without a snapshot, the mount fails and says so.
    if (is_snapshot_stale)
      std::ignore = boards::replication::retake_snapshot(job->layout_of(claim));
    co_return co_await save.save_snapshot(claim);
  }
  const Result<> saved = co_await save.save_exactly(std::vector(1, claim));
  if (!saved) co_await save.save_live(claim, saved.error());
}

/// Returns why they are not of one moment, or nothing.
Task<std::string> save_together(const ClaimJob* job, const Restic* restic,
                                std::vector<Claim> claims, Outcomes* outcomes) {
  Result<> saved;
  if (claims.size() > 1) {
    MomentSave save(job, restic, outcomes);
    saved = co_await save.save_exactly(claims);
  }
  for (const Claim& claim : claims) {
    if (claims.size() == 1 || !saved) co_await save_alone(job, restic, claim, outcomes, !saved);
  }
  if (!saved) co_return as_reason(saved.error());
  for (const Claim& claim : claims) {
    if (const std::string& why = (*outcomes)[claim.volume].inconsistency;
        claims.size() > 1 && !why.empty())
      co_return std::format("{}: {}", claim.claim, why);
  }
  co_return "";
}

std::vector<Claim> claims_of(const ClaimRequest& request) {
  std::vector<Claim> claims = request.others;
  claims.insert(claims.begin(), request.claim);
  return claims;
}

}  // namespace

Task<Result<ClaimResult>> save_claim_files(const ClaimJob* job, const Restic* restic) {
  Outcomes outcomes;
  std::vector<Claim> present;
  for (const Claim& claim : claims_of(job->request)) {
    const Result<protocol::FolderVersion> version =
        claim.kind == Claim::Kind::local ? count_backup(*job, claim) : protocol::FolderVersion();
    if (version) present.push_back(claim);
    if (version) outcomes[claim.volume].folder = *version;
    if (!version) outcomes[claim.volume].error = as_reason(version.error());
  }
  const std::string apart = co_await save_together(job, restic, std::move(present), &outcomes);
  ClaimResult result{outcomes[job->request.claim.volume]};
  result.apart = apart;
  for (const Claim& claim : job->request.others) result.others.push_back(outcomes[claim.volume]);
  co_return result;
}

Task<Result<ClaimResult>> snapshot_claims(const ClaimJob* job) {
  ClaimCapture capture(*job);
  const std::vector<Claim> claims = claims_of(job->request);
  for (const Claim& claim : claims) capture.add_volume(claim);
  const Result<> taken = co_await capture.take_moment();
  ClaimResult result;
  result.paused_ms = std::chrono::ceil<Milliseconds>(capture.longest_pause()).count();
  if (taken) co_return result;
  result.apart = as_reason(taken.error());
  for (const Claim& claim : claims)
    CO_TRY(boards::replication::retake_snapshot(job->layout_of(claim)));
  co_return result;
}

}  // namespace tripod::operations
