// Lists what changes of class have left, and `tripod volume remove-old`.

#include <algorithm>

#include "firmware/kube/class_change.h"
#include "firmware/operations/backup/inventory.h"
#include "firmware/operations/client/lock.h"
#include "firmware/operations/client/steps.h"
#include "firmware/operations/volumes/class_change/commands.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

/// Unlike list_claims(), it asks one board only.
Task<Result<ClaimListing>> read_claim_listing(Context* context, const Cluster* cluster) {
  const Session session = CO_TRY(cluster->api(*context));
  const json::Value volumes = CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumes", {}));
  const json::Value claims =
      CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumeclaims", {}));
  co_return node::parse_claims(claims, volumes, {});
}

json::Value class_changes_json(const ClaimListing& listing) {
  return json::Object{{"classChanges", json::write_fields(listing.class_changes)},
                      {"oldData", json::write_fields(listing.old_data)}};
}

/// Has its provisioner delete it. Succeeds once it is gone.
Task<Result<json::Value>> reclaim_old_volume(Session session, std::string name) {
  const std::string path = "/api/v1/persistentvolumes/" + name;
  auto found = co_await ask(session, "GET", path, {});
  if (!found && found.error() == ErrorCode::not_found) co_return json::Value();
  json::Value volume = CO_TRY(std::move(found));
  if (!kube::class_change::is_replaced(volume)) co_return refuse("{} is in use again", name);
  json::set(volume, {"spec", "persistentVolumeReclaimPolicy"}, "Delete");
  CO_TRY(co_await ask(session, "PUT", path, std::move(volume)));
  co_return refuse("{} is not deleted yet; its board goes on with that", name);
}

/// The old data may be all that is left of a claim whose volume has failed.
Result<> check_present_volume(const Cluster& cluster, const Claim& claim) {
  if (claim.kind != Claim::Kind::replicated) return {};
  const Volume volume = TRY(find_volume(parse_volumes(observed_volumes(cluster)), claim.volume));
  if (volume.state == "Healthy" || volume.state == "Full" || volume.state == "Degraded") return {};
  return refuse("{} is {}, so its old data may still be needed", claim.claim, volume.state);
}

}  // namespace

Task<Result<json::Value>> list_class_changes(Context* context, Cluster cluster) {
  co_return (co_await read_claim_listing(context, &cluster)).transform(class_changes_json);
}

Task<Result<>> add_class_changes(Context* context, const Cluster* cluster, Output* output) {
  const ClaimListing listing = CO_TRY(co_await read_claim_listing(context, cluster));
  if (listing.class_changes.empty() && listing.old_data.empty()) co_return Result<>();
  json::merge_over(output->json, class_changes_json(listing));
  output->text += "\n";
  for (const protocol::ClassChange& change : listing.class_changes) {
    output->text += std::format(
        "{}: its change to replicated {}\n", change.claim,
        change.is_running ? "is under way" : "has failed: " + printable(change.failure));
  }
  for (const protocol::OldData& old : listing.old_data) {
    output->text += std::format(
        "{0}: {1} keeps its old data in {2}; to delete them: tripod volume remove-old {0}\n",
        old.claim, old.board, old.volume);
  }
  co_return Result<>();
}

Task<Result<>> check_no_class_change(Context* context, const Cluster* cluster, std::string claim) {
  const ClaimListing listing = CO_TRY(co_await read_claim_listing(context, cluster));
  if (const auto named = std::ranges::find(listing.claims, claim, &Claim::volume);
      named != listing.claims.end())
    claim = named->claim;
  for (const protocol::ClassChange& change : listing.class_changes) {
    if (change.claim == claim && change.is_running)
      co_return refuse({.field = "NAMESPACE/CLAIM"},
                       "{} is changing its class; wait for that, or cancel it", claim);
  }
  co_return Result<>();
}

Command volume_remove_old(Context* context, protocol::RemoveOldVolume request) {
  context->begin_step("Looking for the old data");
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  ClaimListing listing = CO_TRY(co_await read_claim_listing(context, &cluster));
  std::erase_if(listing.old_data,
                [&](const protocol::OldData& old) { return old.claim != request.claim; });
  if (listing.old_data.empty())
    co_return refuse({.field = "NAMESPACE/CLAIM"}, "no old data of {} are kept", request.claim);
  const auto present = std::ranges::find(listing.claims, request.claim, &Claim::claim);
  if (present != listing.claims.end()) CO_TRY(check_present_volume(cluster, *present));
  std::set<std::string> holders;
  for (const protocol::OldData& old : listing.old_data) {
    if (std::ranges::contains(cluster.boards, old.board, &Board::name))
      CO_TRY(cluster.find(old.board));
    holders.insert(old.board);
  }
  CO_TRY(co_await context->confirm(
      std::format("This deletes the data that {} had on {} before it changed its class. {}",
                  request.claim, join(holders, " and "),
                  present == listing.claims.end() ? "The claim has no other data any more."
                                                  : "Its present data stay.")));
  context->begin_step("Deleting the old data");
  const Session session = CO_TRY(cluster.api(*context));
  json::Array removed;
  for (const protocol::OldData& old : listing.old_data) {
    CO_TRY(co_await retry(context, context->timeout,
                          [&] { return reclaim_old_volume(session, old.volume); }));
    removed.emplace_back(old.volume);
    const Result<Board> board = cluster.find(old.board);
    if (!board || old.path.empty()) continue;
    const Claim folder{.kind = Claim::Kind::local, .path = old.path};
    const protocol::FolderReport left = co_await list_folders(context, *board, {folder});
    if (health::find_folder(left, old.path) != nullptr)
      co_return refuse("{} has kept the folder; the cluster's status names how to remove it",
                       old.board);
  }
  co_return Output{std::format("The old data of {} are deleted.\n", request.claim),
                   json::Object{{"claim", request.claim}, {"removed", std::move(removed)}}};
}

}  // namespace tripod::operations
