#include "firmware/operations/migration/transfer/claim_transfer.h"

#include <format>

#include "firmware/kube/object.h"
#include "firmware/operations/migration/transfer/claim_scripts.h"
#include "firmware/operations/migration/transfer/partial_archive.h"
#include "firmware/operations/migration/transfer/progress.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/linux/files/file_reader.h"

namespace tripod::operations {
namespace {

constexpr int transfer_attempts_max = 6;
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
      Result<T> result = co_await attempt();
      if (result) co_return result;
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

  Task<Result<ScriptOutcome>> query(std::string script) {
    co_return co_await retry<ScriptOutcome>(ClaimAccess::read, [&] { return run(script, {}); });
  }

  Task<Result<ArchiveSummary>> download(std::string path, DownloadOptions options) {
    PartialArchive file(context_.world, path + std::string(partial_download_suffix));
    const ArchiveSummary kept = CO_TRY(co_await file.open());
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
    const auto ran = co_await run(download_script(pod_.tools(), kept), std::move(streams));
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
    CO_TRY(co_await file.sync_and_rename(std::move(path)));
    warn_of_losses(outcome);
    co_return archive;
  }

  Task<Result<>> upload(std::string path, ArchiveSummary archive) {
    if (archive.needs_gnu_tar && !pod_.tools().has_gnu_tar) {
      co_return fail(ErrorCode::unsupported,
                     std::format("the archive has sparse files, files of 8 GiB or large user ids, "
                                 "which the image's tar cannot unpack; {}",
                                 transfer_image_remedy));
    }
    const auto file = CO_TRY(linux_os::open_file(path));
    if (file->size_bytes() != archive.size_bytes)
      co_return fail(ErrorCode::corrupt, path + " has changed since it was verified");
    CO_TRY(co_await pod_.remove_other_writers(claim_));
    CO_TRY(co_await run(erase_script(), {}));
    TransferProgress progress(context_, title_, archive.size_bytes);
    ExecRequest streams;
    streams.input = [&] {
      return read_for_upload(&context_.world.storage_lane, file.get(), &progress);
    };
    streams.closes_input = pod_.tools().can_close_input;
    const ScriptOutcome outcome =
        CO_TRY(co_await run(upload_script(pod_.tools(), archive.size_bytes), std::move(streams)));
    if (outcome.result != checksum_line(pod_.tools(), archive)) {
      co_return fail(
          ErrorCode::corrupt,
          std::format("the checksum in the pod differs from that of {}; run the command again",
                      path));
    }
    warn_of_losses(outcome);
    co_return Result<>{};
  }

  const std::string& title() const { return title_; }

 private:
  Task<Result<ScriptOutcome>> run(std::string script, ExecRequest request) {
    request.command = {"sh", "-c", std::move(script), "sh", folder_};
    const ExecResult ended = CO_TRY(co_await pod_.exec(std::move(request)));
    const std::vector<std::string_view> lines = split(trim(ended.errors), '\n');
    const int code = ended.exit_code;
    if (code != 0 && code != exit_files_changed && code != exit_prefix_differs) {
      co_return fail(code >= exit_by_signal_min ? ErrorCode::unavailable : ErrorCode::io,
                     std::format("the command in the transfer pod ended with exit code {}{}{}",
                                 code, ended.errors.empty() ? "" : ": ", join_last_lines(lines)));
    }
    co_return ScriptOutcome{code, std::string(lines.back()),
                            join_last_lines(std::span(lines).first(lines.size() - 1))};
  }

  void warn_of_losses(const ScriptOutcome& outcome) const {
    if (!outcome.warnings.empty()) context_.warn(std::format("{}: {}", title_, outcome.warnings));
    if (pod_.tools().has_gnu_tar) return;
    context_.warn(title_ +
                  ": the image has no GNU tar, so extended attributes, ACLs, the holes of sparse "
                  "files and exact times were not copied");
  }

  TransferPod& pod_;
  const Context& context_;
  std::string claim_;
  std::string title_;
  std::string folder_;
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
  co_return outcome.result == "empty";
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
  const ScriptOutcome outcome = CO_TRY(co_await mounted.query(checksum_script(pod->tools())));
  co_return outcome.exit_code == 0 && outcome.result == checksum_line(pod->tools(), archive);
}

Task<Result<>> upload_claim(TransferPod* pod, std::string claim, std::string path,
                            ArchiveSummary archive) {
  MountedClaim mounted(*pod, claim);
  co_return co_await mounted.retry<void>(ClaimAccess::write,
                                         [&] { return mounted.upload(path, archive); });
}

}  // namespace tripod::operations
