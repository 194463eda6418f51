// Lists what changes of class have left, and `tripod volume remove-old`.

#include <algorithm>
#include <map>

#include "firmware/admin/boards/lock.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/operations/provisioning/steps.h"
#include "firmware/operations/volumes/class_change/commands.h"
#include "firmware/storage/api/objects.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

struct ChangeListing : ClaimListing {
  /// By the volume of old data: why the claim may lack what they have. Empty: it has it all.
  std::map<std::string, std::string> warnings = {};
};

std::string warning_for(const protocol::OldData& old, const json::Value& volume,
                        const json::Value& claims) {
  if (old.path.empty()) return "They may be newer than the data that the claim has now.";
  const auto all = json::items_of(claims, "items");
  const auto claim = std::ranges::find(all, old.claim, kube::key_of);
  const std::string_view successor = kube::annotation(volume, storage::successor_annotation);
  if (claim == all.end() || kube::is_deleting(*claim) || successor.empty() ||
      kube::class_change::bound_volume(*claim) != successor)
    return "The claim was deleted or created again since, so they may be the only data.";
  return "";
}

/// Unlike list_claims(), it asks one board only.
Task<Result<ChangeListing>> read_claim_listing(Context* context, const Cluster* cluster) {
  const Session session = CO_TRY(cluster->api(*context));
  const json::Value volumes = CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumes", {}));
  const json::Value claims =
      CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumeclaims", {}));
  ChangeListing listing{node::parse_claims(claims, volumes, {})};
  const auto all = json::items_of(volumes, "items");
  for (const protocol::OldData& old : listing.old_data)
    listing.warnings[old.volume] =
        warning_for(old, *std::ranges::find(all, old.volume, kube::name_of), claims);
  co_return listing;
}

json::Value class_changes_json(const ChangeListing& listing) {
  json::Array kept;
  for (const protocol::OldData& old : listing.old_data) {
    kept.push_back(json::write_fields(old));
    json::set(kept.back(), {"warning"}, json::Value(listing.warnings.at(old.volume)));
  }
  return json::Object{{"classChanges", json::write_fields(listing.class_changes)},
                      {"oldData", std::move(kept)}};
}

Task<Result<json::Value>> restore_reclaim_policy(Session session, std::string name) {
  const std::string path = "/api/v1/persistentvolumes/" + name;
  json::Value volume = CO_TRY(co_await ask(session, "GET", path, {}));
  const std::string policy(kube::annotation(volume, storage::later_policy_annotation));
  if (policy.empty() || text_at(volume, "status", "phase") != "Bound") co_return volume;
  json::set(volume, {"spec", "persistentVolumeReclaimPolicy"}, json::Value(policy));
  json::erase(volume, {"metadata", "annotations", storage::later_policy_annotation});
  co_return co_await ask(session, "PUT", path, std::move(volume));
}

/// Has its provisioner delete it. Succeeds once it is gone.
Task<Result<json::Value>> reclaim_old_volume(Session session, std::string name) {
  const std::string path = "/api/v1/persistentvolumes/" + name;
  auto found = co_await ask(session, "GET", path, {});
  if (!found && found.error() == ErrorCode::not_found) co_return json::Value();
  json::Value volume = CO_TRY(std::move(found));
  if (!kube::class_change::is_replaced(volume)) co_return refuse("{} is in use again", name);
  // Once it has that policy, it may be gone before a write arrives.
  if (text_at(volume, "spec", "persistentVolumeReclaimPolicy") != "Delete") {
    json::set(volume, {"spec", "persistentVolumeReclaimPolicy"}, "Delete");
    CO_TRY(co_await ask(session, "PUT", path, std::move(volume)));
  }
  co_return refuse("{} is not deleted yet; its board goes on with that", name);
}

struct OldDataRemoval {
  std::vector<protocol::OldData> data = {};
  std::string successor = {};  // the claim's volume, if it was copied from some of them
  std::string question = {};
};

/// Returns sentences for the question. The old data may be all that is left of a failed claim.
Result<std::string> check_present_data(const Cluster& cluster, const InventoryEntry& entry) {
  const Claim& claim = entry.claim;
  const std::string state =
      find_volume(parse_volumes(observed_volumes(cluster)), claim.volume).value_or(Volume()).state;
  if (claim.kind != Claim::Kind::other &&
      (entry.presence != Presence::present || state == "Damaged"))
    return refuse("the present data of {} are not available, so its old data may still be needed",
                  claim.claim);
  return std::format(
      "{}{}", state == "Degraded" ? " Its present volume has only one current copy." : "",
      entry.last_good_backup().empty() ? " No backup of its present volume is known." : "");
}

Task<Result<OldDataRemoval>> plan_old_data_removal(Context* context, Cluster* cluster,
                                                   std::string claim) {
  const ChangeListing listing = CO_TRY(co_await read_claim_listing(context, cluster));
  OldDataRemoval removal;
  bool has_successor = false;
  for (const protocol::OldData& old : listing.old_data) {
    if (old.claim != claim) continue;
    if (std::ranges::contains(cluster->boards, old.board, &Board::name))
      CO_TRY(cluster->find(old.board));
    const std::string& warning = listing.warnings.at(old.volume);
    if (!warning.empty() && context->options.yes)
      co_return refuse(
          "{} has old data. {} To delete them anyway, leave out --yes and answer the question",
          claim, warning);
    has_successor = has_successor || warning.empty();
    removal.question += std::format(
        "{}This deletes the old data of {} on {}. {}", removal.data.empty() ? "" : "\n", claim,
        old.board,
        warning.empty() ? "Its present volume stays, and gets the old one's reclaim policy."
                        : warning);
    removal.data.push_back(old);
  }
  if (removal.data.empty())
    co_return refuse({.field = "NAMESPACE/CLAIM"}, "no old data of {} are kept", claim);
  const Inventory inventory = CO_TRY(co_await take_inventory(context, cluster));
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.claim.claim != claim) continue;
    removal.question += CO_TRY(check_present_data(*cluster, entry));
    if (has_successor) removal.successor = entry.claim.volume;
  }
  co_return removal;
}

/// Returns a line for the result.
Task<Result<std::string>> remove_old_data(Context* context, const Cluster* cluster,
                                          protocol::OldData old) {
  const Session session = CO_TRY(cluster->api(*context));
  CO_TRY(co_await retry(context, context->timeout,
                        [&] { return reclaim_old_volume(session, old.volume); }));
  if (old.path.empty())
    co_return std::format("The boards are deleting the old data of {}.\n", old.claim);
  const Result<Board> board = cluster->find(old.board);
  if (!board)
    co_return std::format("{} has left the cluster, so the old data of {} stay on its disk.\n",
                          old.board, old.claim);
  const Claim folder{.kind = Claim::Kind::local, .path = old.path};
  const protocol::FolderReport left = co_await list_folders(context, *board, {folder});
  if (health::find_directory(left, old.path) == nullptr ||
      health::find_folder(left, old.path) != nullptr)
    co_return refuse(
        "{} may have kept the folder; the cluster's status then names how to remove it", old.board);
  co_return std::format("The old data of {} are deleted.\n", old.claim);
}

}  // namespace

Task<Result<json::Value>> list_class_changes(Context* context, Cluster cluster) {
  co_return (co_await read_claim_listing(context, &cluster)).transform(class_changes_json);
}

Task<Result<>> add_class_changes(Context* context, const Cluster* cluster, Output* output) {
  const ChangeListing listing = CO_TRY(co_await read_claim_listing(context, cluster));
  if (listing.class_changes.empty() && listing.old_data.empty()) co_return Result<>();
  json::merge_over(output->json, class_changes_json(listing));
  output->text += "\n";
  for (const protocol::ClassChange& change : listing.class_changes) {
    output->text += std::format(
        "{}: its change to replicated {}\n", change.claim,
        change.is_running ? "is under way" : "has failed: " + printable(change.failure));
  }
  for (const protocol::OldData& old : listing.old_data) {
    const std::string& warning = listing.warnings.at(old.volume);
    output->text += std::format(
        "{}: {} keeps its old data in {}. {}\n", old.claim, old.board, old.volume,
        warning.empty() ? "To delete them: tripod volume remove-old " + old.claim : warning);
  }
  co_return Result<>();
}

Task<Result<>> check_no_class_change(Context* context, const Cluster* cluster, std::string claim) {
  const ChangeListing listing = CO_TRY(co_await read_claim_listing(context, cluster));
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
  Cluster cluster = CO_TRY(co_await lock_cluster(context));
  const OldDataRemoval asked =
      CO_TRY(co_await plan_old_data_removal(context, &cluster, request.claim));
  CO_TRY(co_await context->confirm_text(asked.question));
  CO_TRY(co_await renew_lock(context));
  cluster = co_await survey(context, Browse::if_missing);
  const OldDataRemoval removal =
      CO_TRY(co_await plan_old_data_removal(context, &cluster, request.claim));
  if (removal.question != asked.question)
    co_return refuse("{} has changed since the question; nothing was deleted", request.claim);
  context->begin_step("Deleting the old data");
  const Session session = CO_TRY(cluster.api(*context));
  if (!removal.successor.empty())
    CO_TRY(co_await retry(context, status_timeout,
                          [&] { return restore_reclaim_policy(session, removal.successor); }));
  Output output{"", json::Object{{"claim", request.claim}}};
  for (const protocol::OldData& old : removal.data) {
    output.text += CO_TRY(co_await remove_old_data(context, &cluster, old));
    json::ensure_array(output.json, {"removed"}).emplace_back(old.volume);
  }
  co_return output;
}

}  // namespace tripod::operations
