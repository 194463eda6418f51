#include "firmware/backup/restic/claim_swap.h"

#include "firmware/admin/wait.h"
#include "firmware/claims/volumes/volume.h"
#include "firmware/management/profile.h"
#include "platform/base/human_size.h"
#include "platform/boards/backup/folder_records.h"
#include "platform/boards/backup/local_folder.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/replication/transfer_mount.h"

namespace tripod::operations {
namespace {

constexpr std::size_t replaced_id_digits = 8;
constexpr Duration unmount_timeout = std::chrono::seconds(10);
constexpr std::uint64_t copy_back_progress_bytes = 256 << 20;

Result<protocol::ReplacedData> find_replaced_data(const ClaimJob& job) {
  boards::PodGround ground;
  for (protocol::ReplacedData& data : job.disks(ground).replaced_data()) {
    const Claim& claim = job.request.claim;
    const bool is_its_own =
        job.is_local() ? management::folder_of(data.path) == management::folder_of(claim.path)
                       : data.volume == claim.volume;
    if (data.id == job.request.replaced && is_its_own && !ground.kind_of(data.path).empty())
      return std::move(data);
  }
  return refuse("the replaced data of {} are gone", job.request.claim.claim);
}

Result<> remove_record(const ClaimJob& job, const std::string& id) {
  boards::PodGround ground;
  return ground.remove_tree(job.disks(ground).record_path(id));
}

Result<> check_folder_unused(const Claim& claim, const std::string& path) {
  if (!TRY(boards::is_bound_anywhere(path))) return {};
  return refuse_mounted(claim.claim);
}

/// Exchanges the folder at `aside` with the claim's. A pod may have mounted that just before.
Result<> exchange_unused(const Claim& claim, const std::string& aside) {
  TRY(boards::swap_in_folder(aside, claim.path,
                             [&] { return check_folder_unused(claim, claim.path); }));
  const Result<> is_unused = check_folder_unused(claim, aside);
  if (!is_unused) TRY(boards::swap_in_folder(aside, claim.path));
  return is_unused;
}

/// Returns the id of the claim's old files; empty if it had none.
Result<std::string> replace_folder(const ClaimJob& job, const std::string& source) {
  boards::PodGround ground;
  const Claim& claim = job.request.claim;
  if (ground.kind_of(claim.path).empty()) {
    TRY(boards::swap_in_folder(source, claim.path));
    return "";
  }
  TRY(check_folder_unused(claim, claim.path));
  protocol::ReplacedData old{.id = job.new_id().substr(0, replaced_id_digits),
                             .bytes = ground.folder_use(claim.path).bytes};
  old.path = std::format("{}/aside-{}", management::folder_of(claim.path), old.id);
  // From here on, the kubelet can no longer delete the source.
  TRY(boards::swap_in_folder(source, old.path));
  if (const Result<> exchanged = exchange_unused(claim, old.path); !exchanged) {
    // After an error of the disk, it is not known which files are where.
    if (exchanged.error() == ErrorCode::invalid) TRY(boards::swap_in_folder(old.path, source));
    return std::unexpected(exchanged.error());
  }
  if (const auto names = boards::first_names_in(old.path, 1); names && names->empty()) {
    TRY(ground.remove_tree(old.path));
    return "";
  }
  const Result<> recorded = record_replaced_data(job, old, protocol::replaced_data_lifetime);
  return recorded ? old.id : "";
}

}  // namespace

std::string download_id_of(const Claim& claim) {
  return claim.volume + ".download";
}

std::string download_folder_of(const Claim& claim) {
  return claim.path + std::string(protocol::download_suffix);
}

std::string downloaded_files_of(const Claim& claim) {
  return download_folder_of(claim) + "/whole";
}

Result<> record_replaced_data(const ClaimJob& job, protocol::ReplacedData data, Duration lifetime) {
  boards::PodGround ground;
  const WallTime now = job.context->world.clock.wall_now();
  data.claim = job.request.claim.claim;
  data.volume = job.request.claim.volume;
  data.disk_bytes = ground.disk(data.path).total_bytes;
  data.time = to_rfc3339(now);
  data.expires = to_rfc3339(now + std::chrono::ceil<std::chrono::seconds>(lifetime));
  return management::write_private(job.context->world.storage,
                                   job.disks(ground).record_path(data.id),
                                   json::serialize(json::write_fields(data)));
}

Result<> delete_replaced_data(const ClaimJob& job, const protocol::ReplacedData& data) {
  TRY(boards::PodGround().delete_volume(data.path));
  return remove_record(job, data.id);
}

Result<> discard_download(const ClaimJob& job) {
  TRY(boards::PodGround().remove_tree(download_folder_of(job.request.claim)));
  return remove_record(job, download_id_of(job.request.claim));
}

Task<Result<>> await_folder_unused(const ClaimJob* job) {
  const Claim& claim = job->request.claim;
  for (Wait wait(*job->context, unmount_timeout, Milliseconds(100));;) {
    const Result<> is_unused = check_folder_unused(claim, claim.path);
    if (is_unused || wait.is_over()) co_return is_unused;
    CO_TRY(co_await wait.next());
  }
}

Result<ClaimResult> discard_claim_data(const ClaimJob& job) {
  if (job.request.replaced.empty()) {
    if (job.is_local()) TRY(discard_download(job));
  } else if (const auto data = find_replaced_data(job)) {
    TRY(delete_replaced_data(job, *data));
  }
  return ClaimResult();
}

Result<ClaimResult> swap_claim_folder(const ClaimJob& job) {
  const ClaimRequest& request = job.request;
  ClaimResult result;
  if (!request.replaced.empty()) {
    const protocol::ReplacedData data = TRY(find_replaced_data(job));
    result.replaced = TRY(replace_folder(job, data.path));
    std::ignore = remove_record(job, data.id);  // it names nothing any more
    return result;
  }
  const std::string files = downloaded_files_of(request.claim);
  if (boards::PodGround().kind_of(files) != "directory")
    return refuse("the download of {} is gone; the claim is unchanged", request.claim.claim);
  result.is_kept = !request.replaces && !boards::PodGround().kind_of(request.claim.path).empty();
  const Result<std::string> replaced = result.is_kept ? "" : replace_folder(job, files);
  std::ignore = discard_download(job);
  result.replaced = TRY(replaced);
  return result;
}

Result<ClaimResult> keep_replicated_copy(const ClaimJob& job) {
  protocol::ReplacedData old{.id = job.new_id().substr(0, replaced_id_digits),
                             .path = TRY(boards::replication::keep_attached_copy(job.layout()))};
  // A restore that was killed before its commit has left a record of the same copy.
  boards::PodGround ground;
  for (const protocol::ReplacedData& earlier : job.disks(ground).replaced_data()) {
    if (earlier.path == old.path) old.id = earlier.id;
  }
  old.bytes = TRY(ground.read_piece(old.path, 0, 0)).size -
              static_cast<std::uint64_t>(boards::replication::metadata_bytes);
  const Result<> recorded = record_replaced_data(job, old, protocol::replaced_data_lifetime);
  if (!recorded) std::ignore = ground.remove_tree(old.path);
  TRY(recorded);
  ClaimResult result;
  result.replaced = old.id;
  return result;
}

Result<ClaimResult> copy_back_replicated(const ClaimJob& job) {
  const protocol::ReplacedData data = TRY(find_replaced_data(job));
  TRY(boards::replication::fill_staged_copy(job.layout(), data.path, [&](std::uint64_t offset) {
    if (offset % copy_back_progress_bytes == 0)
      job.context->progress(
          std::format("{}: {}", data.claim, human_size(static_cast<std::int64_t>(offset))));
  }));
  return ClaimResult();
}

}  // namespace tripod::operations
