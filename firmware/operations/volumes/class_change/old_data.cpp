// Lists what changes of class have left, and `tripod volume remove-old`.

#include <algorithm>
#include <map>

#include "firmware/admin/boards/lock.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/volume_plans.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/operations/volumes/class_change/commands.h"
#include "firmware/storage/api/objects.h"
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
  const json::Value volumes =
      CO_TRY(co_await list_as_document(session.client(), resources::volumes));
  const json::Value claims = CO_TRY(co_await list_as_document(session.client(), resources::claims));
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

Result<> restore_reclaim_policy(json::Value& volume) {
  const std::string policy(kube::annotation(volume, storage::later_policy_annotation));
  if (policy.empty() || text_at(volume, "status", "phase") != "Bound") return {};
  json::set(volume, {"spec", "persistentVolumeReclaimPolicy"}, json::Value(policy));
  json::erase(volume, {"metadata", "annotations", storage::later_policy_annotation});
  return {};
}

Result<> mark_for_deletion(json::Value& volume) {
  if (!kube::class_change::is_replaced(volume))
    return refuse("{} is in use again", kube::name_of(volume));
  json::set(volume, {"spec", "persistentVolumeReclaimPolicy"}, "Delete");
  return {};
}

/// Has its provisioner delete it, and waits until it is gone.
Task<Result<>> reclaim_old_volume(Context* context, kube::Client client, std::string name) {
  for (Wait wait(*context);;) {
    const auto left =
        co_await modify_object(client, resources::volumes, "", name, mark_for_deletion);
    if (!left && left.error() == ErrorCode::not_found) co_return Result<>{};
    CO_TRY(left);
    CO_TRY(co_await wait.or_fail(refuse("{} is not deleted yet", name)));
  }
}

Task<Result<OldDataFacts>> observe_old_data(Context* context, Cluster* cluster, std::string claim) {
  const ChangeListing listing = CO_TRY(co_await read_claim_listing(context, cluster));
  OldDataFacts facts{claim};
  for (const protocol::OldData& old : listing.old_data) {
    if (old.claim != claim) continue;
    KeptData kept{old, listing.warnings.at(old.volume)};
    if (std::ranges::contains(cluster->boards, old.board, &Board::name)) {
      const Board board = CO_TRY(cluster->find(old.board));
      if (!old.path.empty()) kept.bytes = co_await measure_folder(context, board, old.path);
    }
    facts.kept.push_back(std::move(kept));
  }
  const Inventory inventory = CO_TRY(co_await take_inventory(context, cluster));
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.claim.claim != claim) continue;
    facts.present = entry;
    const Volumes volumes = parse_volumes(observed_volumes(*cluster));
    facts.state = find_volume(volumes, entry.claim.volume).value_or(Volume()).state;
  }
  co_return facts;
}

/// Returns a line for the result.
Task<Result<std::string>> remove_old_data(Context* context, const Cluster* cluster,
                                          protocol::OldData old) {
  const Session session = CO_TRY(cluster->api(*context));
  context->begin_work(old.volume, {std::format("{} may go on deleting the old data of {}, which "
                                               "cannot be undone",
                                               old.board, old.claim),
                                   {},
                                   {remedy::list_volumes()}});
  CO_TRY(co_await reclaim_old_volume(context, session.client(Retry::until_timeout), old.volume));
  context->end_work(old.volume);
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
        {.remedies = {remedy::show_status()}},
        "{} may have kept the folder; the cluster's status then names how to remove it", old.board);
  co_return std::format("The old data of {} are deleted.\n", old.claim);
}

}  // namespace

Remedy remove_old_data_remedy(const std::string& claim) {
  return remedy::ready_to_run(protocol::RemoveOldVolume{.claim = claim}, "delete the old data")
      .after("to delete the old data");
}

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
    output->text += std::format("{}: {} keeps its old data in {}.{}\n", old.claim, old.board,
                                old.volume, warning.empty() ? "" : " " + warning);
    if (warning.empty()) output->remedies.push_back(remove_old_data_remedy(old.claim));
  }
  co_return Result<>();
}

Task<Result<>> check_no_class_change(Context* context, const Cluster* cluster, std::string claim) {
  const ChangeListing listing = CO_TRY(co_await read_claim_listing(context, cluster));
  if (const auto named = std::ranges::find(listing.claims, claim, &Claim::volume);
      named != listing.claims.end())
    claim = named->claim;
  for (const protocol::ClassChange& change : listing.class_changes) {
    if (change.claim == claim && change.is_running) co_return refuse_changing_class(claim);
  }
  co_return Result<>();
}

Command volume_remove_old(Context* context, protocol::RemoveOldVolume request) {
  context->begin_step("Looking for the old data");
  Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  OldDataFacts facts = CO_TRY(co_await observe_old_data(context, &cluster, request.claim));
  const Plan plan = CO_TRY(plan_old_data_removal(facts, context->options.yes));
  if (request.dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  CO_TRY(co_await renew_lock(context));
  cluster = co_await survey(context, Browse::if_missing);
  facts = CO_TRY(co_await observe_old_data(context, &cluster, request.claim));
  if (CO_TRY(plan_old_data_removal(facts, context->options.yes)).text() != plan.text())
    co_return refuse("{} has changed since the question; nothing was deleted", request.claim);
  context->begin_step("Deleting the old data");
  const Session session = CO_TRY(cluster.api(*context));
  // Without a warning, the present volume was copied from those data.
  if (facts.present && std::ranges::contains(facts.kept, std::string(), &KeptData::warning))
    CO_TRY(co_await modify_object(session.client(Retry::until_timeout), resources::volumes, "",
                                  facts.present->claim.volume, restore_reclaim_policy));
  Output output{"", json::Object{{"claim", request.claim}}};
  for (const KeptData& kept : facts.kept) {
    output.text += CO_TRY(co_await remove_old_data(context, &cluster, kept.old));
    json::ensure_array(output.json, {"removed"}).emplace_back(kept.old.volume);
  }
  co_return output;
}

}  // namespace tripod::operations
