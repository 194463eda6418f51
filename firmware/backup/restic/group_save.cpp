#include "firmware/backup/restic/group_save.h"

#include "firmware/admin/boards/jobs.h"

namespace tripod::operations {
namespace {

struct GroupSave {
  Context* context;
  const Cluster* cluster;
  ClaimRequest request;
  SaveOutcomes outcomes = {};
  OpenSnapshots snapshots = {};
};

/// The board that can read it. Without a value, its volume was deleted meanwhile.
Task<Result<std::optional<Board>>> open_claim(GroupSave* save, Claim claim) {
  const Cluster& cluster = *save->cluster;
  if (claim.kind == Claim::Kind::local) {
    if (!std::ranges::contains(cluster.boards, claim.node, &Board::name))
      co_return refuse("its node {} is no board of the cluster", claim.node);
    co_return CO_TRY(cluster.find(claim.node));
  }
  const VolumeListing listing = CO_TRY(co_await list_volumes(save->context, &cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, claim.volume));
  if (const auto primary = cluster.find(volume.primary()); primary && volume.mounted)
    CO_TRY(co_await run_claim_job(save->context, *primary, {ClaimRequest::Action::flush, claim}));
  const bool is_open = CO_TRY(co_await save->snapshots.open(save->context, &cluster, volume));
  if (!is_open) co_return std::nullopt;
  co_return save->snapshots.by_volume.at(volume.name).board;
}

/// Returns why they are not of one moment, or nothing.
Task<std::string> save_in_one_job(GroupSave* save, Board board, ClaimGroup claims) {
  ClaimRequest request = save->request;
  request.claim = claims.front();
  request.others.assign(claims.begin() + 1, claims.end());
  for (const Claim& claim : claims) save->context->progress(claim.claim + ": saving its files");
  Result<ClaimResult> result = co_await run_claim_job(save->context, board, std::move(request));
  if (result && result->others.size() + 1 != claims.size())
    result = refuse("{} has not reported all claims", board.name);
  for (std::size_t i = 0; i < claims.size(); ++i) {
    ClaimJobOutcome& outcome = save->outcomes[claims[i].volume];
    if (result) outcome = i == 0 ? *result : result->others[i - 1];
    if (!outcome.error.empty()) outcome.error = std::format("{}: {}", board.label(), outcome.error);
    if (!result) outcome.error = result.error().message;
  }
  co_return result ? result->apart : "";
}

void mark_apart(SaveOutcomes& outcomes, const ClaimGroup& group, const std::string& why) {
  for (const Claim& claim : group) {
    if (const auto found = outcomes.find(claim.volume); found != outcomes.end())
      found->second.apart = why;
  }
}

/// Returns why they are not of one moment, or nothing.
Task<std::string> open_and_save(GroupSave* save, ClaimGroup group) {
  ClaimGroup readable;
  std::vector<Board> boards;
  for (const Claim& claim : group) {
    const auto board = co_await open_claim(save, claim);
    if (!board) save->outcomes[claim.volume].error = board.error().message;
    if (!board || !*board) continue;
    readable.push_back(claim);
    boards.push_back(**board);
  }
  std::string apart = obstacle_to_one_job(boards);
  for (std::size_t i = 0; i < readable.size() && !apart.empty(); ++i)
    co_await save_in_one_job(save, boards[i], ClaimGroup(1, readable[i]));
  if (apart.empty() && !readable.empty())
    apart = co_await save_in_one_job(save, boards[0], readable);
  co_return apart;
}

Task<void> save_group(GroupSave* save, ClaimGroup group) {
  std::string apart = co_await with_keepalive(
      save->context, [save] { return save->snapshots.keep_open(); }, open_and_save(save, group));
  // A snapshot that has run out of space or has been dropped gives errors from then on.
  for (const auto& [volume, snapshot] : save->snapshots.by_volume) {
    if (const Result<> intact = co_await snapshot.touch(false); !intact)
      save->outcomes[volume].error =
          wrap("its snapshot has not lasted", intact.error()).error().message;
  }
  co_await save->snapshots.close();
  for (const Claim& claim : group) {
    const auto found = save->outcomes.find(claim.volume);
    if (found != save->outcomes.end() && !found->second.error.empty())
      apart = claim.claim + " is not saved";
  }
  mark_apart(save->outcomes, group, apart);
}

}  // namespace

Task<SaveOutcomes> save_claim_groups(Context* context, const Cluster* cluster,
                                     std::vector<Claim> claims, ClaimRequest request) {
  GroupSave save{context, cluster, std::move(request)};
  std::map<std::string, std::size_t> saved_in;  // the number of its group, by volume
  std::size_t number = 0;
  const auto groups = co_await find_claim_groups(context, cluster, claims);
  for (const ClaimGroup& group : groups.value_or(group_by_namespace(claims))) {
    co_await save_group(&save, group);
    for (const Claim& claim : group) saved_in[claim.volume] = number;
    ++number;
  }
  const auto later = co_await find_claim_groups(context, cluster, claims);
  for (const ClaimGroup& group : later.value_or(std::vector<ClaimGroup>())) {
    const auto is_elsewhere = [&](const Claim& claim) {
      return saved_in.at(claim.volume) != saved_in.at(group.front().volume);
    };
    if (std::ranges::any_of(group, is_elsewhere))
      mark_apart(save.outcomes, group, "their pod may have started during the backup");
  }
  co_return std::move(save.outcomes);
}

}  // namespace tripod::operations
