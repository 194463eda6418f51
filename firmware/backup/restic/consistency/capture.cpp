#include "firmware/backup/restic/consistency/capture.h"

#include "firmware/kubelet/probing/backup_pause.h"
#include "firmware/node/pod_role.h"
#include "platform/async/sync.h"
#include "platform/boards/backup/sandbox.h"
#include "platform/boards/backup/snapshot/freezer.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/replication/transfer_mount.h"

namespace tripod::operations {
namespace {

static_assert(boards::frozen_record == kubelet::frozen_record &&
              boards::thawed_record == kubelet::thawed_record &&
              boards::stopping_marker == kubelet::stopping_marker);

constexpr int capture_attempts_max = 4;
constexpr int live_rounds_max = 2;
constexpr int paused_rounds_max = 3;
constexpr Duration capture_retry_delay = std::chrono::seconds(1);
constexpr Duration capture_progress_period = std::chrono::seconds(10);
constexpr std::uint64_t recent_copy_bytes_max = 128 << 20;

boards::StagedFiles::Room staging_room_of(const ClaimJob& job, const Claim& claim) {
  boards::PodGround ground;
  const std::string folder = claim.path.substr(0, claim.path.rfind('/') + 1);
  const kube::DiskRoom room = job.disks(ground).room_at(folder);
  return {folder, room.reserved_bytes(), room.short_bytes()};
}

}  // namespace

ClaimCapture::ClaimCapture(const ClaimJob& job)
    : job_(job),
      run_folder_(node::pod_run_folder(*job.config)),
      shown_at_(job.context->world.clock.now()) {}

/// One claim that allows no pause forbids it. Otherwise the longest limit holds.
void ClaimCapture::add_claim(const Claim& claim, std::string path) {
  const bool is_forbidden = claim.pause_ms_max == 0 || (!paths_.empty() && pause_ms_max_ == 0);
  pause_ms_max_ = is_forbidden ? 0 : std::max(pause_ms_max_, claim.pause_ms_max);
  paths_.push_back(std::move(path));
}

CapturedFolder& ClaimCapture::add_folder(const Claim& claim, boards::FolderScan scan) {
  add_claim(claim, claim.path);
  CapturedFolder& folder = folders_.emplace_back(claim, std::move(scan),
                                                 boards::StagedFiles(staging_room_of(job_, claim)));
  const auto writers = boards::containers_writing_to(run_folder_, {claim.path});
  folder.has_writers = !writers || !writers->empty();
  // A program that opens its database for each request is likely to do so again.
  if (folder.has_writers) folder.pass.recent_bytes_max = recent_copy_bytes_max;
  return folder;
}

void ClaimCapture::add_volume(const Claim& claim) {
  add_claim(claim, volumes_.emplace_back(job_.layout_of(claim)).device());
}

Result<> ClaimCapture::show_progress() {
  const MonotonicTime now = job_.context->world.clock.now();
  if (now - shown_at_ < capture_progress_period) return {};
  shown_at_ = now;
  job_.context->progress(job_.request.claim.claim + ": copying the files that are being written");
  return {};
}

/// Brings the copies up to date, and scans again.
Result<bool> ClaimCapture::has_changed(const boards::KeepGoing& keep_going) {
  bool is_changed = false;
  for (CapturedFolder& each : folders_) {
    // On other file systems, only the content shows a write through a mapping.
    if (!each.scan.stamps_mapped_writes())
      is_changed |= TRY(each.staged.update(each.scan, each.pass, keep_going));
  }
  for (CapturedFolder& each : folders_) is_changed |= TRY(each.scan.update(keep_going));
  return is_changed;
}

/// Each folder is scanned before any is scanned again, so the times in which they were unchanged
/// overlap. The snapshots are taken within those times.
Result<bool> ClaimCapture::run_rounds(int rounds, const boards::KeepGoing& keep_going) {
  for (CapturedFolder& each : folders_) TRY(each.scan.update(keep_going));
  for (int round = 0; round < rounds; ++round) {
    for (CapturedFolder& each : folders_) TRY(each.staged.update(each.scan, each.pass, keep_going));
    if (TRY(has_changed(keep_going))) continue;
    if (volumes_.empty()) return true;
    for (const auto& volume : volumes_) TRY(boards::replication::retake_snapshot(volume));
    if (!TRY(has_changed(keep_going))) return true;
  }
  return false;
}

Result<std::vector<boards::FreezableContainer>> ClaimCapture::all_writers() const {
  return boards::containers_writing_to(run_folder_, paths_, boards::Stopping::included);
}

/// No scan sees a write between two snapshots, so those need a time without writers.
Result<bool> ClaimCapture::run_live(int rounds) {
  const auto may_differ = [&]() -> Result<bool> {
    return volumes_.size() > 1 && !TRY(all_writers()).empty();
  };
  if (TRY(may_differ())) return false;
  const bool is_taken = TRY(run_rounds(rounds, [&] { return show_progress(); }));
  return is_taken && !TRY(may_differ());
}

Result<bool> ClaimCapture::run_paused(Duration& budget) {
  const auto containers = TRY(boards::containers_writing_to(run_folder_, paths_));
  if (containers.empty() || budget <= Duration()) return false;
  for (const auto& volume : volumes_) {
    TRY(boards::replication::release_snapshot(volume));
    TRY(boards::replication::flush_file_system(volume));
  }
  const auto pause = TRY(boards::ContainerPause::begin(run_folder_, containers, budget));
  const auto check_time = [&]() -> Result<> {
    if (!pause->has_timed_out()) return {};
    return fail(ErrorCode::timeout, std::format("a pause of {} s was too short to copy its changes",
                                                static_cast<double>(pause_ms_max_) / 1000));
  };
  const bool were_all_frozen = volumes_.size() > 1 && all_writers() == containers;
  for (CapturedFolder& each : folders_) each.pass.waits_for_disk = false;
  Result<bool> is_taken = run_rounds(paused_rounds_max, check_time);
  for (CapturedFolder& each : folders_) each.pass.waits_for_disk = true;
  if (is_taken.value_or(false) && volumes_.size() > 1) {
    const bool is_intact = were_all_frozen && pause->is_intact() && all_writers() == containers;
    if (!is_intact) is_taken = check_time().transform([] { return false; });
  }
  const Duration length = pause->end();
  longest_pause_ = std::max(longest_pause_, length);
  budget -= length;
  return is_taken;
}

Task<Result<>> ClaimCapture::catch_up() {
  Duration budget = Milliseconds(pause_ms_max_);
  // A container may start or stop during a pause, and write meanwhile.
  for (int attempt = 0; attempt < capture_attempts_max; ++attempt) {
    if (attempt > 0)
      CO_TRY(co_await async::sleep_for(job_.context->world.clock, capture_retry_delay));
    bool is_taken = CO_TRY(run_live(live_rounds_max));
    if (!is_taken) is_taken = CO_TRY(run_paused(budget));
    if (is_taken) co_return Result<>{};
  }
  co_return fail(ErrorCode::conflict,
                 pause_ms_max_ == 0 ? "its files kept changing, and its annotation allows no pause"
                                    : "a process that could not be paused kept changing its files");
}

Task<Result<>> ClaimCapture::take_moment() {
  const bool is_at_rest = CO_TRY(run_live(1));
  if (is_at_rest) co_return Result<>{};
  // The limits on the disk, the CPU and the page cache would prolong the pause.
  const boards::LiftedLimits lifted;
  co_return co_await catch_up();
}

Result<> ClaimCapture::take_names(CapturedFolder& folder) {
  folder.staged.clear();
  TRY(folder.scan.update([&] { return show_progress(); }));
  return {};
}

}  // namespace tripod::operations
