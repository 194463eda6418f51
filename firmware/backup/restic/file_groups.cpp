#include "firmware/backup/restic/file_groups.h"

#include "firmware/admin/boards/jobs.h"
#include "firmware/claims/volumes/inventory.h"

namespace tripod::operations {
namespace {

/// Has their board take the open snapshots again. Returns why they are not of one moment.
Task<std::string> align_snapshots(Context* context, const OpenSnapshots* snapshots,
                                  ClaimGroup claims) {
  if (claims.size() < 2) co_return "";
  std::vector<Board> boards;
  for (const Claim& claim : claims) boards.push_back(snapshots->by_volume.at(claim.volume).board);
  if (std::string obstacle = obstacle_to_one_job(boards); !obstacle.empty()) co_return obstacle;
  ClaimRequest request{ClaimRequest::Action::snapshot, claims.front()};
  request.others.assign(claims.begin() + 1, claims.end());
  const auto result = co_await run_claim_job(context, boards[0], std::move(request));
  co_return result ? result->apart : result.error().message;
}

Task<Result<>> save_file_group(Context* context, const Cluster* cluster, const Volumes* volumes,
                               ClaimGroup group, OpenSnapshots* snapshots, BackupWriter* writer) {
  ClaimGroup readable;
  for (const Claim& claim : group) {
    const Volume& volume = *std::ranges::find(*volumes, claim.volume, &Volume::name);
    const Result<bool> is_open = co_await snapshots->open(context, cluster, volume);
    if (is_open.value_or(false)) readable.push_back(claim);
    if (!is_open)
      CO_TRY(writer->end_volume({.name = volume.name,
                                 .claim = volume.claim,
                                 .size_bytes = volume.size_bytes,
                                 .error = is_open.error().message}));
  }
  const std::string apart = co_await align_snapshots(context, snapshots, readable);
  for (const Claim& claim : readable) {
    context->begin_step("Saving " + claim.claim);
    CO_TRY(co_await save_snapshot(context, &snapshots->by_volume.at(claim.volume),
                                  {.name = claim.volume, .claim = claim.claim, .apart = apart},
                                  writer));
  }
  co_return Result<>{};
}

}  // namespace

Task<Result<>> save_volumes(Context* context, const Cluster* cluster, Volumes volumes,
                            BackupWriter* writer) {
  // Only the listing of claims has the limits of their pauses.
  ClaimListing listing;
  if (volumes.size() > 1 && cluster->has_quorum())
    listing = (co_await list_claims(context, cluster)).value_or(ClaimListing());
  std::vector<Claim> claims;
  for (const Volume& volume : volumes) {
    Claim& claim = claims.emplace_back(volume.claim, volume.name, Claim::Kind::replicated);
    if (const auto listed = std::ranges::find(listing.claims, volume.name, &Claim::volume);
        listed != listing.claims.end())
      claim.pause_ms_max = listed->pause_ms_max;
  }
  const auto groups = co_await find_claim_groups(context, cluster, claims);
  for (const ClaimGroup& group : groups.value_or(group_by_namespace(claims))) {
    OpenSnapshots snapshots;
    const Result<> written = co_await with_keepalive(
        context, [&] { return snapshots.keep_open(); },
        save_file_group(context, cluster, &volumes, group, &snapshots, writer));
    co_await snapshots.close();
    CO_TRY(written);
  }
  co_return Result<>{};
}

}  // namespace tripod::operations
