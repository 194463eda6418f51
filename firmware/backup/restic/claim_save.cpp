#include "firmware/backup/restic/claim_save.h"

#include "firmware/backup/restic/catalog.h"
#include "firmware/backup/restic/consistency/capture.h"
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
/// A scanned file takes 100 to 150 bytes of the memory that the job shares with restic.
constexpr std::size_t scanned_files_per_mib = 1000;

std::vector<std::string> claim_backup_arguments(const ClaimRequest& request, bool is_consistent) {
  std::vector<std::string> arguments = claim_snapshot_flags(request.backup, request.claim.volume);
  arguments.insert(arguments.begin(), {"backup", request.claim.snapshot_path()});
  if (!is_consistent) arguments.push_back(std::format("--tag={}", inconsistent_tag));
  return arguments;
}

/// A draft belongs to a backup of 1970 that has no state. So no release restores it, and each
/// removes it as the rest of a failed attempt.
std::vector<std::string> draft_backup_arguments(const ClaimRequest& request) {
  const std::string name =
      request.backup.substr(0, request.backup.rfind('-')) + "-19700101T000000Z";
  std::vector<std::string> arguments = claim_snapshot_flags(name, request.claim.volume);
  arguments.insert(arguments.begin(), {"backup", request.claim.snapshot_path(), "--tag=draft",
                                       std::format("--tag={}", inconsistent_tag)});
  return arguments;
}

/// Lets restic read the folder itself.
Task<Result<ClaimResult>> save_folder(const ClaimJob* job, const Restic* restic, std::string folder,
                                      ClaimResult result) {
  const Claim& claim = job->request.claim;
  CO_TRY(boards::bind_for_reading(folder, claim.snapshot_path()));
  CO_TRY(co_await restic->run(claim.claim,
                              claim_backup_arguments(job->request, result.inconsistency.empty())));
  result.used_bytes =
      static_cast<std::int64_t>(boards::PodGround().folder_use(claim.snapshot_path()).bytes);
  co_return result;
}

struct LocalSave {
  const ClaimJob* job;
  const Restic* restic;
  ClaimCapture capture;
  std::uint64_t epoch;
  std::vector<boards::Descriptor> devices;  // one for each upload
};

/// Within an epoch, a sealed file with the same ctime has the same content. A power cut can keep
/// synced data and lose their ctime, so an epoch lasts no longer than the boot.
Result<std::uint64_t> epoch_of_scan(const ClaimJob& job, const boards::FolderScan& scan) {
  if (!scan.stamps_mapped_writes()) return job.context->world.entropy.next();
  return fnv1a(TRY(boards::read_text("/proc/sys/kernel/random/boot_id")));
}

/// Returns false, and leaves no snapshot, if an exact view has lost a file's content.
Task<Result<bool>> upload_view(LocalSave* save, FolderView::Content content) {
  const ClaimRequest& request = save->job->request;
  const boards::FolderScan& scan = save->capture.scan();
  std::vector<std::string> arguments =
      content == FolderView::Content::unchanged
          ? draft_backup_arguments(request)
          : claim_backup_arguments(request, content == FolderView::Content::exact);
  arguments.emplace_back("--no-scan");
  const std::string label =
      std::format("{} ({})", request.claim.claim,
                  human_size(static_cast<std::int64_t>(scan.totals().used_bytes)));
  CHECK(!save->devices.empty());
  boards::Descriptor device = std::move(save->devices.back());
  save->devices.pop_back();
  const auto view =
      CO_TRY(FolderView::mount(std::move(device), scan, save->capture.staged(),
                               {request.claim.snapshot_path(), content, save->epoch}));
  const Result<> saved = co_await save->restic->run(label, std::move(arguments));
  const FolderView::Outcome outcome = view->close();
  if (outcome == FolderView::Outcome::served) co_return saved.transform([] { return true; });
  if (outcome == FolderView::Outcome::failed || saved)
    co_return fail(ErrorCode::io, "the view of its files has failed");
  // Other boards could not tell for half an hour that the lock of the killed restic is stale.
  CO_TRY(co_await save->restic->run(label, {"unlock"}));
  co_return false;
}

/// Returns why it has made no snapshot, or nothing if it has.
Task<Result<std::string>> save_one_moment(LocalSave* save) {
  for (std::size_t upload = 0; upload < exact_uploads_max; ++upload) {
    if (upload > 0) {
      // restic takes from the draft what is unchanged at the next moment, and all else is staged.
      // So later changes do no harm.
      const Result<bool> drafted = co_await upload_view(save, FolderView::Content::unchanged);
      if (!drafted) co_return drafted.error().message;
    }
    const Result<> taken = co_await save->capture.take_moment();
    if (!taken) co_return taken.error().message;
    const bool is_saved = CO_TRY(co_await upload_view(save, FolderView::Content::exact));
    if (is_saved) co_return "";
  }
  co_return "files for which it had no copy changed during each upload";
}

Task<Result<ClaimResult>> save_local_claim(const ClaimJob* job, const Restic* restic) {
  const std::string& path = job->request.claim.path;
  ClaimResult result;
  auto devices =
      FolderView::open_devices(uploads_max, std::format("{}/.device", claims_mount_folder));
  if (!devices) {
    result.inconsistency = std::format("its board has no FUSE ({})", devices.error().message);
    co_return co_await save_folder(job, restic, path, result);
  }
  CO_TRY(boards::bind_for_reading(path, volume_mount_point()));
  boards::FolderScan scan = CO_TRY(boards::FolderScan::open(
      volume_mount_point(), scanned_files_per_mib * job->config->backup.restic_memory_mib));
  const std::uint64_t epoch = CO_TRY(epoch_of_scan(*job, scan));
  auto save = std::make_unique<LocalSave>(job, restic, ClaimCapture(*job, std::move(scan)), epoch,
                                          std::move(*devices));
  result.inconsistency = printable(CO_TRY(co_await save_one_moment(save.get())).substr(0, 500));
  result.paused_ms = std::chrono::ceil<Milliseconds>(save->capture.longest_pause()).count();
  if (!result.inconsistency.empty()) {
    if (const Result<> scanned = save->capture.take_names(); !scanned) {
      if (scanned.error() == ErrorCode::exhausted)
        result.inconsistency = scanned.error().message + ", too many for backup.restic-memory-mib";
      save.reset();
      co_return co_await save_folder(job, restic, path, result);
    }
    CO_TRY(co_await upload_view(save.get(), FolderView::Content::live));
  }
  result.used_bytes = static_cast<std::int64_t>(save->capture.scan().totals().used_bytes);
  co_return result;
}

}  // namespace

Task<Result<ClaimResult>> save_claim_files(const ClaimJob* job, const Restic* restic) {
  if (job->is_local()) co_return co_await save_local_claim(job, restic);
  CO_TRY(boards::replication::mount_snapshot(job->layout(), volume_mount_point()));
  co_return co_await save_folder(job, restic, volume_mount_point() + "/data", {});
}

}  // namespace tripod::operations
