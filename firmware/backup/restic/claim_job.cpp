#include "firmware/backup/restic/claim_job.h"

#include "firmware/admin/boards/jobs.h"
#include "firmware/backup/restic/claim_download.h"
#include "firmware/backup/restic/claim_save.h"
#include "firmware/backup/restic/claim_swap.h"
#include "firmware/node/pod_role.h"
#include "platform/base/text.h"
#include "platform/boards/containers/host_paths.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/replication/transfer_mount.h"
#include "platform/boards/system/host.h"
#include "platform/json/fields.h"

namespace tripod::operations {
namespace {

static_assert(std::string_view(claims_mount_folder) == protocol::claim_snapshots_folder);

Result<> check_claim_names(const Claim& claim) {
  const auto is_plain = [](std::string_view path) {
    return std::ranges::none_of(split(path, '/'),
                                [](auto name) { return name.empty() || name == ".."; });
  };
  if (!is_plain(claim.claim) || !is_plain(claim.volume) || claim.volume.contains('/'))
    return refuse("expected a claim and its volume");
  if (claim.kind == Claim::Kind::local &&
      (!claim.path.starts_with('/') || !is_plain(claim.path.substr(1)) ||
       !claim.path.substr(claim.path.rfind('/')).starts_with("/pvc-")))
    return refuse("{} is not the folder of a local volume", claim.path);
  return {};
}

Result<> check_claim_request(const ClaimRequest& request) {
  using enum ClaimRequest::Action;
  const bool is_local = request.claim.kind == Claim::Kind::local;
  if (request.action == unknown || request.claim.kind == Claim::Kind::other ||
      (is_local ? request.action == keep || request.action == copy_back
                : request.action == download || request.action == swap))
    return refuse("this board does not know that job; update it");
  for (const Claim& other : request.others) TRY(check_claim_names(other));
  return check_claim_names(request.claim);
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

/// On a card, a folder outside the data directory may have to be mounted first.
Result<> reach_folders(const ClaimJob& job) {
  if (!boards::is_root_in_memory()) return {};
  using enum ClaimRequest::Action;
  const bool writes = job.request.action == restore || job.request.action == download;
  std::vector<Claim> claims = job.request.others;
  claims.push_back(job.request.claim);
  for (const Claim& claim : claims) {
    if (claim.kind == Claim::Kind::local)
      TRY(boards::PodGround().persist_host_path(claim.path, job.config->data_dir + "/host",
                                                writes ? "directory" : ""));
  }
  return writes && job.is_local() ? check_on_disk(job) : Result<>();
}

Task<Result<ClaimResult>> perform_with_restic(const ClaimJob* job) {
  using enum ClaimRequest::Action;
  const ClaimRequest& request = job->request;
  CO_TRY(boards::use_private_mounts());
  const Restic restic =
      CO_TRY(co_await Restic::open_on_board(job->context, request.repository, job->config));
  if (request.action == save) co_return co_await save_claim_files(job, &restic);
  if (!job->is_local()) co_return co_await restore_into_staged_copy(job, &restic);
  const ClaimResult downloaded = CO_TRY(co_await download_claim_folder(job, &restic));
  if (request.action == download || downloaded.is_kept) co_return downloaded;
  co_return swap_claim_folder(*job);
}

Task<Result<ClaimResult>> perform_claim_job(Context* context, const node::Config* config) {
  ClaimJob job{context, config, {}};
  const Bytes input = CO_TRY(boards::read_text("/proc/self/fd/0", management::message_bytes_max));
  json::read_fields(CO_TRY(json::parse(input)), job.request);
  CO_TRY(check_claim_request(job.request));
  CO_TRY(reach_folders(job));
  using enum ClaimRequest::Action;
  switch (job.request.action) {
    case flush:
      CO_TRY(boards::replication::flush_file_system(job.layout()));
      co_return ClaimResult();
    case discard: co_return discard_claim_data(job);
    case snapshot: co_return co_await snapshot_claims(&job);
    case swap:
      std::ignore = co_await await_folder_unused(&job);  // the swap checks, and cleans up
      co_return swap_claim_folder(job);
    case keep: co_return keep_replicated_copy(job);
    case copy_back: co_return copy_back_replicated(job);
    case unknown:
    case save:
    case restore:
    case download: break;
  }
  co_return co_await perform_with_restic(&job);
}

}  // namespace

boards::replication::Layout ClaimJob::layout_of(const Claim& claim) const {
  return {config->data_dir + "/replicated", node::pod_run_folder(*config) + "/replicated",
          claim.volume};
}

kubelet::NodeDisks ClaimJob::disks(os::PodGround& ground) const {
  return {ground, config->data_dir, config->kubelet.options.eviction_hard};
}

std::string ClaimJob::new_id() const {
  return std::format("{:016x}", context->world.entropy.next());
}

Error in_one_line(const Error& error) {
  const ErrorDetails details = details_of(error);
  std::string text = error.message;
  if (details.field.ends_with("-file")) text += "; see backup." + details.field;
  for (const Remedy& each : details.remedies) text += "; " + each.text();
  return {error.code, std::move(text)};
}

std::string volume_mount_point(const Claim& claim) {
  return std::format("{}/.{}", claims_mount_folder, claim.volume);
}

Command claim_job(Context* context, const node::Config* config) {
  const Result<ClaimResult> result = co_await perform_claim_job(context, config);
  ClaimResult answer = result.value_or(ClaimResult());
  if (!result) answer.error = printable(in_one_line(result.error()).message.substr(0, 1000));
  co_return Output{json::serialize(json::write_fields(answer)) + "\n"};
}

Task<Result<ClaimResult>> run_claim_job(Context* context, Board board, ClaimRequest request) {
  json::Value body = json::write_fields(request);
  json::set(body, {"kind"}, "claim");
  using enum ClaimRequest::Action;
  const bool saves =
      request.action == flush || request.action == save || request.action == snapshot;
  const std::string work =
      std::format("the {} of {}", saves ? "backup" : "restore", request.claim.claim);
  const management::JobReport report = CO_TRY(co_await run_board_job(
      context, board, {std::move(body), work, true, request.action != discard}));
  const auto answer = json::parse(report.last_line);
  if (report.exit_code != 0 || !answer) co_return refuse("{}: {}", board.label(), report.last_line);
  ClaimResult result;
  json::read_fields(*answer, result);
  // In a group, each claim has its own outcome.
  if (!result.error.empty() && result.others.empty())
    co_return refuse("{}: {}", board.label(), result.error);
  co_return result;
}

}  // namespace tripod::operations
