#include "firmware/backup/restic/claim_download.h"

#include "firmware/backup/restic/claim_swap.h"
#include "firmware/backup/restic/sparse_files.h"
#include "firmware/management/backups/claim_folders.h"
#include "platform/async/child_scope.h"
#include "platform/base/human_size.h"
#include "platform/boards/backup/local_folder.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/replication/transfer_mount.h"

namespace tripod::operations {
namespace {

constexpr Duration room_poll_interval = Milliseconds(100);
constexpr Duration download_lifetime = std::chrono::minutes(30);

/// Makes a folder in `parent`, and returns its path. `room_bytes` may be written.
Task<Result<std::string>> unpack_claim(const ClaimJob* job, const Restic* restic,
                                       std::string parent, std::int64_t room_bytes) {
  const ClaimRequest& request = job->request;
  const std::string saved = request.saved.snapshot_path();
  const std::string folder = parent + saved.substr(saved.rfind('/'));
  if (request.snapshot.empty()) {
    CO_TRY(boards::PodGround().make_folder(folder, 0777, {}));
    co_return folder;
  }
  CO_TRY(co_await write_sparse_files(job, restic, folder, room_bytes));
  // From one level above, so that the folder itself gets its owner and mode.
  const std::string source = request.snapshot + ":" + management::folder_of(saved);
  CO_TRY(co_await restic->run(request.claim.claim, {"restore", "--json", "--no-lock", "--sparse",
                                                    "--target=" + parent, source}));
  if (boards::PodGround().kind_of(folder) != "directory")
    co_return refuse("the snapshot {:.8} has no folder {}", request.snapshot, saved);
  CO_TRY(restore_holes(*job, folder));
  co_return folder;
}

/// Older data that were replaced give way. Returns the room.
Result<std::int64_t> make_room_for_download(const ClaimJob& job) {
  boards::PodGround ground;
  const kubelet::NodeDisks disks = job.disks(ground);
  const std::string parent = management::folder_of(job.request.claim.path);
  const kube::DiskRoom room = disks.room_at(parent);
  const std::int64_t needed = job.request.saved.used_bytes;
  if (needed == 0 || needed <= room.spare_bytes()) return room.spare_bytes();
  const auto chosen = protocol::choose_to_give_way(disks.replaced_data(), room.total_bytes,
                                                   needed - room.spare_bytes());
  if (chosen.empty())
    return refuse("there is no room for {} more, because the disk must keep {} free",
                  human_size(needed), human_size(static_cast<std::int64_t>(room.reserved_bytes())));
  for (const protocol::ReplacedData& data : chosen) TRY(delete_replaced_data(job, data));
  TRY(boards::sync_file_system(parent));  // until then, the file system may not count them as free
  return disks.room_at(parent).spare_bytes();
}

Result<> renew_download(const ClaimJob& job) {
  const Claim& claim = job.request.claim;
  return record_replaced_data(
      job, {.id = download_id_of(claim), .path = download_folder_of(claim), .is_download = true},
      download_lifetime);
}

/// Cancels `work` if the disk runs short, as when a pod fills it meanwhile.
Task<void> watch_room(const ClaimJob* job, Scope* work, bool* is_short) {
  os::Clock& clock = job->context->world.clock;
  boards::PodGround ground;
  const kubelet::NodeDisks disks = job->disks(ground);
  MonotonicTime renewed = clock.now();
  while (co_await async::sleep_for(clock, room_poll_interval)) {
    *is_short = disks.room_at(management::folder_of(job->request.claim.path)).is_short();
    if (*is_short) co_return work->cancel();
    if (clock.now() - renewed < download_lifetime / 10) continue;
    renewed = clock.now();
    std::ignore = renew_download(*job);
  }
}

Task<void> unpack_download(const ClaimJob* job, const Restic* restic, std::int64_t room_bytes,
                           Scope* work, Result<std::string>* folder) {
  *folder = co_await unpack_claim(job, restic, download_folder_of(job->request.claim) + "/unpacked",
                                  room_bytes);
  work->cancel();
}

Task<Result<>> fill_download(const ClaimJob* job, const Restic* restic) {
  const ClaimRequest& request = job->request;
  boards::PodGround ground;
  const std::int64_t room_bytes = CO_TRY(make_room_for_download(*job));
  // If the kubelet deletes the download meanwhile, restic makes all folders again but this.
  const std::string witness = download_folder_of(request.claim) + "/begun";
  CO_TRY(ground.make_folder(witness, 0700, {}));
  CO_TRY(renew_download(*job));
  bool is_short = false;
  Result<std::string> unpacked;
  async::ChildScope work(co_await async::current_scope());
  work.spawn(unpack_download(job, restic, room_bytes, &work, &unpacked));
  if (!request.snapshot.empty()) work.spawn(watch_room(job, &work, &is_short));
  co_await work.join();
  if (is_short)
    co_return refuse("the disk has no room left for the download; the claim is unchanged");
  const std::string folder = CO_TRY(std::move(unpacked));
  std::ignore = management::write_folder_origin(folder, {{job->new_id()},
                                                         request.backup,
                                                         request.saved.volume,
                                                         request.cluster_id,
                                                         request.saved.folder});
  co_return boards::swap_in_folder(folder, downloaded_files_of(request.claim), [&]() -> Result<> {
    if (ground.kind_of(witness).empty()) return refuse("the download was deleted for lack of room");
    return renew_download(*job);
  });
}

}  // namespace

Task<Result<ClaimResult>> restore_into_staged_copy(const ClaimJob* job, const Restic* restic) {
  const std::string point = volume_mount_point(job->request.claim);
  CO_TRY(boards::replication::mount_staged_copy(job->layout(), point));
  const os::DiskFacts disk = boards::PodGround().disk(point);
  const std::string folder = CO_TRY(co_await unpack_claim(
      job, restic, point + "/restoring", static_cast<std::int64_t>(disk.free_bytes)));
  CO_TRY(boards::swap_in_folder(folder, point + "/data"));
  CO_TRY(boards::PodGround().remove_tree(point + "/restoring"));
  CO_TRY(boards::replication::unmount_staged_copy(point));
  co_return ClaimResult();
}

Task<Result<ClaimResult>> download_claim_folder(const ClaimJob* job, const Restic* restic) {
  boards::PodGround ground;
  const Claim& claim = job->request.claim;
  ClaimResult result;
  result.is_kept = !job->request.replaces && !ground.kind_of(claim.path).empty();
  if (result.is_kept) co_return result;
  if (!job->request.saved.error.empty()) co_return refuse("{}", job->request.saved.error);
  CO_TRY(co_await await_folder_unused(job));
  CO_TRY(discard_download(*job));
  CO_TRY(ground.make_folder(management::folder_of(claim.path), 0700, {}));
  const Result<> filled = co_await fill_download(job, restic);
  if (!filled) std::ignore = discard_download(*job);
  co_return filled.transform([&] { return result; });
}

}  // namespace tripod::operations
