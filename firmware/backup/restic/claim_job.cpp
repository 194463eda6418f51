#include "firmware/backup/restic/claim_job.h"

#include "firmware/admin/boards/jobs.h"
#include "firmware/backup/restic/claim_save.h"
#include "firmware/backup/restic/sparse_files.h"
#include "firmware/claims/volumes/volume.h"
#include "firmware/management/backups/claim_folders.h"
#include "firmware/node/pod_role.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/boards/backup/local_folder.h"
#include "platform/boards/containers/host_paths.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/replication/transfer_mount.h"
#include "platform/boards/system/host.h"
#include "platform/json/fields.h"

namespace tripod::operations {
namespace {

static_assert(std::string_view(claims_mount_folder) == protocol::claim_snapshots_folder);

/// It is in the staging folder from just before the swap, which puts the old files there.
constexpr const char* swap_marker = "/.swapping";

std::string staging_folder_of(const Claim& claim) {
  return claim.path + ".restoring";
}

std::string last_component(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

Result<> check_claim_request(const ClaimRequest& request) {
  const auto is_plain = [](std::string_view path) {
    return std::ranges::none_of(split(path, '/'),
                                [](auto name) { return name.empty() || name == ".."; });
  };
  const Claim& claim = request.claim;
  if (request.action == ClaimRequest::Action::unknown || claim.kind == Claim::Kind::other)
    return refuse("this board does not know that job; update it");
  if (!is_plain(claim.claim) || !is_plain(claim.volume))
    return refuse("expected a claim and its volume");
  if (claim.kind == Claim::Kind::local &&
      (!claim.path.starts_with('/') || !is_plain(claim.path.substr(1)) ||
       !last_component(claim.path).starts_with("pvc-")))
    return refuse("{} is not the folder of a local volume", claim.path);
  return {};
}

std::string new_folder_id(const ClaimJob& job) {
  return std::format("{:016x}", job.context->world.entropy.next());
}

/// The folder counts this backup first, so that no older copy of it can pass for it.
Task<Result<ClaimResult>> save_with_origin(const ClaimJob* job, const Restic* restic) {
  if (!job->is_local()) co_return co_await save_claim_files(job, restic);
  const std::string& path = job->request.claim.path;
  protocol::FolderOrigin origin = management::read_folder_origin(path);
  if (origin.version.id.empty()) origin.version.id = new_folder_id(*job);
  ++origin.version.saves;
  // A full disk must not stop a backup. A restore then says that the origin is not known.
  const bool is_recorded = management::write_folder_origin(path, origin).has_value();
  ClaimResult result = CO_TRY(co_await save_claim_files(job, restic));
  if (is_recorded) result.folder = origin.version;
  co_return result;
}

/// Makes a folder in `parent`, and returns its path.
Task<Result<std::string>> unpack_claim(const ClaimJob* job, const Restic* restic,
                                       std::string parent) {
  const ClaimRequest& request = job->request;
  const std::string saved = request.saved.snapshot_path();
  const std::string folder = parent + "/" + last_component(saved);
  if (request.snapshot.empty()) {
    CO_TRY(boards::PodGround().make_folder(folder, 0777, {}));
    co_return folder;
  }
  CO_TRY(co_await write_sparse_files(job, restic, folder));
  // From one level above, so that the folder itself gets its owner and mode.
  const std::string source = request.snapshot + ":" + management::folder_of(saved);
  CO_TRY(co_await restic->run(request.claim.claim, {"restore", "--json", "--no-lock", "--sparse",
                                                    "--target=" + parent, source}));
  if (boards::PodGround().kind_of(folder) != "directory")
    co_return refuse("the snapshot {:.8} has no folder {}", request.snapshot, saved);
  co_return folder;
}

Task<Result<ClaimResult>> restore_into_staged_copy(const ClaimJob* job, const Restic* restic) {
  const std::string point = volume_mount_point();
  CO_TRY(boards::replication::mount_staged_copy(job->layout(), point));
  const std::string folder = CO_TRY(co_await unpack_claim(job, restic, point + "/restoring"));
  CO_TRY(boards::swap_in_folder(folder, point + "/data"));
  CO_TRY(boards::PodGround().remove_tree(point + "/restoring"));
  CO_TRY(boards::replication::unmount_staged_copy(point));
  co_return ClaimResult();
}

Result<> check_folder_unused(const Claim& claim) {
  if (!TRY(boards::is_bound_anywhere(claim.path))) return {};
  return refuse_mounted(claim.claim);
}

Task<Result<>> replace_local_folder(const ClaimJob* job, const Restic* restic,
                                    std::string staging) {
  const Claim& claim = job->request.claim;
  const os::DiskFacts disk = boards::PodGround().disk(management::folder_of(claim.path));
  const std::int64_t needed = job->request.saved.used_bytes;
  if (static_cast<std::uint64_t>(needed) + disk.total_bytes / 20 > disk.free_bytes)
    co_return refuse("{} more would leave less than 5 % of the disk free", human_size(needed));
  CO_TRY(check_folder_unused(claim));
  const std::string folder = CO_TRY(co_await unpack_claim(job, restic, staging));
  const ClaimRequest& request = job->request;
  std::ignore = management::write_folder_origin(folder, {{new_folder_id(*job)},
                                                         request.backup,
                                                         request.saved.volume,
                                                         request.cluster_id,
                                                         request.saved.folder});
  CO_TRY(boards::swap_in_folder(folder, claim.path, [&]() -> Result<> {
    TRY(boards::PodGround().make_folder(staging + swap_marker, 0700, {}));
    return check_folder_unused(claim);
  }));
  // The marker has to outlast the old files.
  std::ignore = boards::PodGround().remove_tree(folder);
  co_return Result<>{};
}

Task<Result<ClaimResult>> restore_local_folder(const ClaimJob* job, const Restic* restic) {
  boards::PodGround ground;
  const std::string& path = job->request.claim.path;
  if (!job->request.replaces && !ground.kind_of(path).empty())
    co_return ClaimResult{.is_kept = true};
  if (!job->request.saved.error.empty()) co_return refuse("{}", job->request.saved.error);
  const std::string staging = staging_folder_of(job->request.claim);
  CO_TRY(ground.make_folder(management::folder_of(path), 0700, {}));
  CO_TRY(ground.remove_tree(staging));
  const Result<> replaced = co_await replace_local_folder(job, restic, staging);
  std::ignore = ground.remove_tree(staging);
  co_return replaced.transform([] { return ClaimResult(); });
}

Result<ClaimResult> discard_staging_folder(const Claim& claim) {
  const std::string staging = staging_folder_of(claim);
  if (!boards::PodGround().kind_of(staging + swap_marker).empty())
    return refuse("the files of {} may have been replaced before the restore was stopped",
                  claim.claim);
  TRY(boards::PodGround().remove_tree(staging));
  return ClaimResult();
}

Result<> check_on_disk(const ClaimJob& job) {
  const std::string& path = job.request.claim.path;
  const auto is_on_disk = [&](const std::string& folder) {
    return boards::PodGround().persist_host_path(folder, job.config->data_dir + "/host", "volume");
  };
  // A machine whose data directory is in memory, too, has no better place.
  if (TRY(is_on_disk(path)) || !TRY(is_on_disk(job.config->data_dir))) return {};
  return refuse("{} is in this board's memory, where a reboot would lose the files", path);
}

Task<Result<ClaimResult>> perform_claim_job(Context* context, const node::Config* config) {
  ClaimJob job{context, config, {}};
  const Bytes input = CO_TRY(boards::read_text("/proc/self/fd/0", management::message_bytes_max));
  json::read_fields(CO_TRY(json::parse(input)), job.request);
  const ClaimRequest& request = job.request;
  CO_TRY(check_claim_request(request));
  if (request.action == ClaimRequest::Action::flush)
    co_return boards::replication::flush_file_system(job.layout()).transform([] {
      return ClaimResult();
    });
  if (request.action == ClaimRequest::Action::discard)
    co_return job.is_local() ? discard_staging_folder(request.claim) : ClaimResult();
  const bool saves = request.action == ClaimRequest::Action::save;
  if (job.is_local() && boards::is_root_in_memory()) {
    CO_TRY(boards::PodGround().persist_host_path(request.claim.path, config->data_dir + "/host",
                                                 saves ? "" : "directory"));
    if (!saves) CO_TRY(check_on_disk(job));
  }
  if (job.is_local() && saves && boards::PodGround().kind_of(request.claim.path) != "directory")
    co_return refuse("its folder is gone");
  CO_TRY(boards::use_private_mounts());
  const Restic restic = CO_TRY(co_await Restic::open_on_board(context, request.repository, config));
  co_return co_await (saves            ? save_with_origin(&job, &restic)
                      : job.is_local() ? restore_local_folder(&job, &restic)
                                       : restore_into_staged_copy(&job, &restic));
}

}  // namespace

boards::replication::Layout ClaimJob::layout() const {
  return {config->data_dir + "/replicated", node::pod_run_folder(*config) + "/replicated",
          request.claim.volume};
}

Error in_one_line(const Error& error) {
  const ErrorDetails details = details_of(error);
  std::string text = error.message;
  if (details.field.ends_with("-file")) text += "; see backup." + details.field;
  for (const Remedy& each : details.remedies) text += "; " + each.text();
  return {error.code, std::move(text)};
}

std::string volume_mount_point() {
  return std::format("{}/.volume", claims_mount_folder);
}

Command claim_job(Context* context, const node::Config* config) {
  const Result<ClaimResult> result = co_await perform_claim_job(context, config);
  const ClaimResult answer =
      result ? *result
             : ClaimResult{.error = printable(in_one_line(result.error()).message.substr(0, 1000))};
  co_return Output{json::serialize(json::write_fields(answer)) + "\n"};
}

Task<Result<ClaimResult>> run_claim_job(Context* context, Board board, ClaimRequest request) {
  json::Value body = json::write_fields(request);
  json::set(body, {"kind"}, "claim");
  const std::string work =
      std::format("the {} of {}", names_of(request.action)[std::to_underlying(request.action)],
                  request.claim.claim);
  const management::JobReport report = CO_TRY(co_await run_board_job(
      context, board,
      {std::move(body), work, true, request.action != ClaimRequest::Action::discard}));
  const auto answer = json::parse(report.last_line);
  if (report.exit_code != 0 || !answer) co_return refuse("{}: {}", board.label(), report.last_line);
  ClaimResult result;
  json::read_fields(*answer, result);
  if (!result.error.empty()) co_return refuse("{}: {}", board.label(), result.error);
  co_return result;
}

}  // namespace tripod::operations
