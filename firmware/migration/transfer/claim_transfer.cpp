#include "firmware/migration/transfer/claim_transfer.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/transfer/claim_scripts.h"
#include "firmware/migration/transfer/partial_archive.h"
#include "firmware/migration/transfer/progress.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr int transfer_attempts_max = 6;  // in a row, without getting further
constexpr std::chrono::seconds stall_report_interval{30};
// How long a script may move no data, beyond the context's timeout.
constexpr Duration tree_walk_allowance = std::chrono::minutes(30);
constexpr Duration transfer_allowance = std::chrono::minutes(1);
constexpr std::uint64_t slowest_disk_bytes_per_second = 2'000'000;
constexpr std::size_t upload_piece_bytes = 256 * 1024;
constexpr std::size_t script_lines_shown_max = 5;
constexpr int exit_by_signal_min = 129;

struct ScriptOutcome {
  int exit_code = 0;  // 0, or one of claim_scripts.h
  std::string result;
  std::string warnings;
};

std::string join_last_lines(std::span<const std::string_view> lines) {
  if (lines.size() <= script_lines_shown_max) return join(lines, "; ");
  return "...; " + join(lines.last(script_lines_shown_max), "; ");
}

Duration allowance_for_reading(std::uint64_t bytes) {
  return transfer_allowance + std::chrono::seconds(bytes / slowest_disk_bytes_per_second);
}

/// The stdin of download_script().
Task<Result<Bytes>> acknowledge_archive(PartialArchive* file, bool is_first_call) {
  if (!is_first_call) co_return Bytes();
  CO_TRY(co_await file->wait_for_end());
  co_return Bytes("\n");
}

Task<Result<Bytes>> read_for_upload(os::Lane* lane, os::FileReader* file,
                                    TransferProgress* progress) {
  Bytes piece =
      CO_TRY(co_await async::run_on(*lane, [file] { return file->read(upload_piece_bytes); }));
  progress->add(piece.size());
  co_return piece;
}

/// A claim in a transfer pod. An attempt that fails with `unavailable` is worth repeating.
class MountedClaim {
 public:
  MountedClaim(TransferPod& pod, const std::string& claim)
      : pod_(pod),
        context_(pod.context()),
        claim_(claim),
        title_(std::format("{}/{}", kube::namespace_of(pod.object()), claim)),
        folder_(claim_mount_path(pod.object(), claim)) {
    CHECK(!folder_.empty(), "the pod has started, and has the claim");
  }

  /// A writer gets a new pod for each attempt, so that the previous tar has ended for certain.
  template <typename T>
  Task<Result<T>> retry(ClaimAccess access, std::function<Task<Result<T>>()> attempt) {
    for (int number = 1;; ++number) {
      const std::uint64_t reached_bytes = furthest_bytes_;
      Result<T> result = co_await attempt();
      if (result) co_return result;
      if (furthest_bytes_ > reached_bytes) number = 1;
      if (result.error() != ErrorCode::unavailable || number == transfer_attempts_max)
        co_return wrap(title_, result.error());
      context_.progress(std::format("{}: {}; retrying", title_, result.error().message));
      CO_TRY(
          co_await async::sleep_for(context_.world.clock, std::chrono::seconds(2 * (number - 1))));
      const Result<> ready =
          co_await (access == ClaimAccess::write ? pod_.start() : pod_.check_running());
      if (!ready) co_return wrap(title_, ready.error());
    }
  }

  Task<Result<ScriptOutcome>> query(std::string script, Duration allowance = tree_walk_allowance) {
    co_return co_await retry<ScriptOutcome>(ClaimAccess::read,
                                            [&] { return run(script, allowance); });
  }

  Task<Result<ArchiveSummary>> download(std::string path, DownloadOptions options) {
    PartialArchive file(context_.world, path + std::string(partial_download_suffix));
    const ArchiveSummary kept = CO_TRY(co_await file.open());
    furthest_bytes_ = std::max(furthest_bytes_, kept.size_bytes);
    if (kept.size_bytes > 0) {
      context_.progress(std::format("{}: resuming after {}", title_,
                                    human_size(static_cast<std::int64_t>(kept.size_bytes))));
    }
    TransferProgress progress(context_, title_, options.expected_bytes, kept.size_bytes);
    ExecRequest streams;
    streams.input = [&file, calls = 0]() mutable {
      return acknowledge_archive(&file, ++calls == 1);
    };
    streams.output = [&](Bytes piece) {
      progress.add(piece.size());
      return file.append(std::move(piece));
    };
    const auto ran = co_await run(download_script(pod_.tools(), kept),
                                  allowance_for_reading(kept.size_bytes), std::move(streams));
    CO_TRY(co_await file.close());
    const ScriptOutcome outcome = CO_TRY(ran);
    if (outcome.exit_code == exit_prefix_differs) {
      CO_TRY(file.discard());
      co_return fail(ErrorCode::unavailable, "its files have changed since the interrupted copy");
    }
    if (outcome.exit_code == exit_files_changed && !options.allows_changes)
      co_return fail(ErrorCode::conflict, "its files changed during the copy: " + outcome.warnings);
    Result<ArchiveSummary> archive = file.summary();
    if (!archive || outcome.result != checksum_line(pod_.tools(), *archive))
      co_return fail(ErrorCode::unavailable, "the archive's checksum differs from that in the pod");
    context_.progress(title_ + ": reading the archive back");
    CO_TRY(co_await file.commit(std::move(path)));
    std::vector<std::string> losses = warn_of_losses(outcome, true);
    if (options.losses != nullptr) *options.losses = std::move(losses);
    co_return archive;
  }

  Task<Result<>> upload(std::string path, ArchiveSummary archive) {
    if (archive.needs_gnu_tar && !pod_.tools().has_gnu_tar) {
      co_return explain(choose_other_image(),
                        {ErrorCode::unsupported,
                         "the archive has sparse files, files of 8 GiB or large user ids, which "
                         "the image's tar cannot unpack"});
    }
    const auto file = CO_TRY(context_.world.storage.open_file(path));
    if (file->size_bytes() != archive.size_bytes)
      co_return fail(ErrorCode::corrupt, path + " has changed since it was verified");
    CO_TRY(co_await pod_.remove_other_writers(claim_));
    CO_TRY(co_await run(erase_script(), tree_walk_allowance));
    TransferProgress progress(context_, title_, archive.size_bytes);
    ExecRequest streams;
    streams.input = [&] {
      return read_for_upload(&context_.world.storage_lane, file.get(), &progress);
    };
    streams.closes_input = pod_.tools().can_close_input;
    const ScriptOutcome outcome = CO_TRY(co_await run(
        upload_script(pod_.tools(), archive.size_bytes), tree_walk_allowance, std::move(streams)));
    if (outcome.result != checksum_line(pod_.tools(), archive)) {
      co_return fail(
          ErrorCode::corrupt,
          std::format("the checksum in the pod differs from that of {}; run the command again",
                      path));
    }
    warn_of_losses(outcome, archive.has_admin_attributes);
    co_return Result<>{};
  }

  const std::string& title() const { return title_; }

 private:
  /// The script's heartbeat goes on while tar hangs on a failed disk.
  Result<> check_stall(Duration stalled, Duration allowance) {
    const auto seconds = stalled / std::chrono::seconds(1);
    if (stalled > context_.timeout + allowance) {
      return fail(ErrorCode::timeout,
                  std::format("no data has moved for {} s; check the volume, or raise the timeout",
                              seconds));
    }
    const MonotonicTime now = context_.world.clock.now();
    if (stalled >= stall_report_interval && now >= next_stall_report_) {
      context_.progress(std::format("{}: waiting for the volume ({} s)", title_, seconds));
      next_stall_report_ = now + stall_report_interval;
    }
    return {};
  }

  Task<Result<ScriptOutcome>> run(std::string script, Duration allowance,
                                  ExecRequest request = {}) {
    request.check_stall = [this, allowance](Duration stalled) {
      return check_stall(stalled, allowance);
    };
    request.command = {"sh", "-c", std::move(script), "sh", folder_};
    const ExecResult ended = CO_TRY(co_await pod_.exec(std::move(request)));
    const std::vector<std::string_view> lines = split(trim(ended.errors), '\n');
    const int code = ended.exit_code;
    if (code == exit_unreadable) {
      co_return fail(ErrorCode::denied,
                     std::format("the transfer pod may not read all files ({}); make them "
                                 "readable, or on NFS set no_root_squash",
                                 join_last_lines(lines)));
    }
    if (code != 0 && code != exit_files_changed && code != exit_prefix_differs) {
      co_return fail(code >= exit_by_signal_min ? ErrorCode::unavailable : ErrorCode::io,
                     std::format("the command in the transfer pod ended with exit code {}{}{}",
                                 code, ended.errors.empty() ? "" : ": ", join_last_lines(lines)));
    }
    co_return ScriptOutcome{code, std::string(lines.back()),
                            join_last_lines(std::span(lines).first(lines.size() - 1))};
  }

  std::vector<std::string> warn_of_losses(const ScriptOutcome& outcome, bool needs_admin) const {
    std::vector<std::string> losses;
    if (!outcome.warnings.empty()) losses.push_back(printable(outcome.warnings));
    if (!pod_.tools().has_gnu_tar) {
      losses.emplace_back(
          "the image has no GNU tar, so extended attributes, ACLs, the holes of sparse files, "
          "the owners of symbolic links and exact times were not copied");
    } else if (needs_admin && !has_admin_capability(pod_.object())) {
      losses.emplace_back(
          "the cluster allows the transfer pod no SYS_ADMIN, so it cannot read extended attributes "
          "named trusted.*, nor set those or security.*; few applications have them");
    }
    for (const std::string& loss : losses) context_.warn(std::format("{}: {}", title_, loss));
    return losses;
  }

  TransferPod& pod_;
  const Context& context_;
  std::string claim_;
  std::string title_;
  std::string folder_;
  std::uint64_t furthest_bytes_ = 0;  // at which a download has resumed
  MonotonicTime next_stall_report_;
};

}  // namespace

Task<Result<std::uint64_t>> measure_claim(TransferPod* pod, std::string claim) {
  MountedClaim mounted(*pod, claim);
  const ScriptOutcome outcome = CO_TRY(co_await mounted.query(measure_script()));
  std::string_view text = outcome.result;
  if (const auto kibibytes = take_number<std::uint64_t>(text)) co_return *kibibytes * 1024;
  co_return fail(ErrorCode::io, std::format("{}: du printed no size: {}", mounted.title(), text));
}

Task<Result<bool>> is_claim_empty(TransferPod* pod, std::string claim) {
  MountedClaim mounted(*pod, claim);
  const ScriptOutcome outcome = CO_TRY(co_await mounted.query(emptiness_script()));
  if (outcome.result == "empty" || outcome.result == "used") co_return outcome.result == "empty";
  co_return fail(ErrorCode::io,
                 mounted.title() + ": the transfer pod did not say whether it has files");
}

Task<Result<ArchiveSummary>> download_claim(TransferPod* pod, std::string claim, std::string path,
                                            DownloadOptions options) {
  MountedClaim mounted(*pod, claim);
  co_return co_await mounted.retry<ArchiveSummary>(ClaimAccess::read,
                                                   [&] { return mounted.download(path, options); });
}

Task<Result<bool>> claim_equals_archive(TransferPod* pod, std::string claim,
                                        ArchiveSummary archive) {
  MountedClaim mounted(*pod, claim);
  const ScriptOutcome outcome = CO_TRY(co_await mounted.query(
      checksum_script(pod->tools()), allowance_for_reading(archive.size_bytes)));
  co_return outcome.exit_code == 0 && outcome.result == checksum_line(pod->tools(), archive);
}

Task<Result<>> upload_claim(TransferPod* pod, std::string claim, std::string path,
                            ArchiveSummary archive) {
  MountedClaim mounted(*pod, claim);
  co_return co_await mounted.retry<void>(ClaimAccess::write,
                                         [&] { return mounted.upload(path, archive); });
}

}  // namespace tripod::operations
