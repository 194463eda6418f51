#include "firmware/backup/restic/consistency/capture.h"

#include "firmware/kubelet/guard/eviction.h"
#include "firmware/kubelet/probing/backup_pause.h"
#include "firmware/node/pod_role.h"
#include "platform/async/sync.h"
#include "platform/boards/backup/sandbox.h"
#include "platform/boards/backup/snapshot/freezer.h"
#include "platform/boards/containers/pod_ground.h"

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
constexpr std::uint64_t eviction_margin_bytes_max = 1 << 30;

/// The copies stay clear of the kubelet's eviction threshold.
boards::StagedFiles::Room staging_room_of(const ClaimJob& job) {
  const std::string& path = job.request.claim.path;
  const std::string folder = path.substr(0, path.rfind('/') + 1);
  const std::uint64_t total = boards::PodGround().disk(folder).total_bytes;
  const auto given = kubelet::parse_thresholds(job.config->kubelet.options.eviction_hard).value();
  std::uint64_t threshold = 0;
  for (const auto& of_full_disk : kubelet::shortages_of({.disk = {.total_bytes = total}}, given)) {
    if (of_full_disk.kind == kubelet::Shortage::Kind::disk) threshold = of_full_disk.threshold;
  }
  const std::uint64_t margin = std::min(total / 50, eviction_margin_bytes_max);
  return {folder, threshold + margin, threshold + margin / 2};
}

}  // namespace

ClaimCapture::ClaimCapture(const ClaimJob& job, boards::FolderScan scan)
    : job_(job),
      run_folder_(node::pod_run_folder(*job.config)),
      scan_(std::move(scan)),
      staged_(staging_room_of(job)),
      shown_at_(job.context->world.clock.now()) {
  // A program that opens its database for each request is likely to do so again.
  const auto writers = boards::containers_writing_to(run_folder_, job.request.claim.path);
  if (!writers || !writers->empty()) pass_.recent_bytes_max = recent_copy_bytes_max;
}

Result<> ClaimCapture::show_progress() {
  const MonotonicTime now = job_.context->world.clock.now();
  if (now - shown_at_ < capture_progress_period) return {};
  shown_at_ = now;
  job_.context->progress(job_.request.claim.claim + ": copying the files that are being written");
  return {};
}

Result<bool> ClaimCapture::run_rounds(int rounds, const boards::KeepGoing& keep_going) {
  TRY(scan_.update(keep_going));
  for (int round = 0; round < rounds; ++round) {
    TRY(staged_.update(scan_, pass_, keep_going));
    // On other file systems, only the content shows a write through a mapping.
    const bool differs =
        !scan_.stamps_mapped_writes() && TRY(staged_.update(scan_, pass_, keep_going));
    const bool has_changed = TRY(scan_.update(keep_going));
    if (!differs && !has_changed) return true;
  }
  return false;
}

Result<bool> ClaimCapture::run_paused(Duration& budget) {
  const Claim& claim = job_.request.claim;
  const auto containers = TRY(boards::containers_writing_to(run_folder_, claim.path));
  if (containers.empty() || budget <= Duration()) return false;
  const auto pause = TRY(boards::ContainerPause::begin(run_folder_, containers, budget));
  pass_.waits_for_disk = false;
  Result<bool> is_taken = run_rounds(paused_rounds_max, [&]() -> Result<> {
    if (!pause->has_timed_out()) return {};
    return fail(ErrorCode::timeout, std::format("a pause of {} s was too short to copy its changes",
                                                static_cast<double>(claim.pause_ms_max) / 1000));
  });
  pass_.waits_for_disk = true;
  const Duration length = pause->end();
  longest_pause_ = std::max(longest_pause_, length);
  budget -= length;
  return is_taken;
}

Task<Result<>> ClaimCapture::catch_up() {
  const Claim& claim = job_.request.claim;
  Duration budget = Milliseconds(claim.pause_ms_max);
  // A container may start or stop during a pause, and write meanwhile.
  for (int attempt = 0; attempt < capture_attempts_max; ++attempt) {
    if (attempt > 0)
      CO_TRY(co_await async::sleep_for(job_.context->world.clock, capture_retry_delay));
    bool is_taken = CO_TRY(run_rounds(live_rounds_max, [&] { return show_progress(); }));
    if (!is_taken) is_taken = CO_TRY(run_paused(budget));
    if (is_taken) co_return Result<>{};
  }
  co_return fail(ErrorCode::conflict,
                 claim.pause_ms_max == 0
                     ? "its files kept changing, and its annotation allows no pause"
                     : "a process that could not be paused kept changing its files");
}

Task<Result<>> ClaimCapture::take_moment() {
  const bool is_at_rest = CO_TRY(run_rounds(1, [&] { return show_progress(); }));
  if (is_at_rest) co_return Result<>{};
  // The limits on the disk, the CPU and the page cache would prolong the pause.
  const boards::LiftedLimits lifted;
  co_return co_await catch_up();
}

Result<> ClaimCapture::take_names() {
  staged_.clear();
  TRY(scan_.update([&] { return show_progress(); }));
  return {};
}

}  // namespace tripod::operations
