#include "firmware/backup/namespaces/claim_steps.h"

#include "firmware/backup/restore/restore_files.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/claims/objects/clean.h"
#include "firmware/claims/objects/create.h"

namespace tripod::operations {
namespace {

constexpr Duration binding_poll_interval = Milliseconds(250);

/// Plays the scheduler's part with `boards`, if there are any: it selects the next one whenever the
/// provisioner has rejected the last. Returns the bound claim.
Task<Result<json::Value>> await_binding(NamespaceRestore* restore, const PlannedClaim* claim,
                                        std::vector<Board> boards) {
  Wait wait(*restore->context, restore->context->timeout, binding_poll_interval);
  kube::Client client = restore->client();
  const std::string name(kube::name_of(claim->object->saved));
  for (std::size_t selections = 0;;) {
    json::Value stored = CO_TRY(co_await client.get(resources::claims, restore->to, name));
    if (text_at(stored, "status", "phase") == "Bound") co_return stored;
    if (!boards.empty() && kube::annotation(stored, objects::selected_node_annotation).empty()) {
      const std::string board = boards[selections++ % boards.size()].name;
      CO_TRY(co_await objects::modify_planned(client, claim->object, [&](json::Value& object) {
        kube::set_annotation(object, objects::selected_node_annotation, board);
      }));
    }
    CO_TRY(co_await wait.or_fail(
        refuse({.remedies = {remedy::external(
                    std::format("kubectl -n {} describe pvc {}", restore->to, name),
                    "see the events of the claim")}},
               "it is not bound to a volume yet")));
  }
}

/// Creates the PersistentVolume. If it exists and is not another claim's, it gets the claimRef.
Task<Result<>> bind_volume(NamespaceRestore* restore, const PlannedClaim* claim,
                           json::Value stored) {
  const json::Value volume = volume_for_claim(*claim, stored);
  kube::Client client = restore->client();
  // The data of a retained volume may have gone with it since the plan was made.
  if (claim->data == ClaimData::restored || claim->saved.kind == Claim::Kind::other) {
    const auto created = co_await client.create(resources::volumes, "", volume);
    if (!created && !created.error().already_exists()) co_return std::unexpected(created.error());
  }
  const auto reserve = [&](json::Value& existing) {
    const json::Value* holder = json::find(existing, "spec", "claimRef");
    if (holder == nullptr || (text_at(*holder, "namespace") == restore->to &&
                              text_at(*holder, "name") == kube::name_of(stored)))
      json::set(existing, {"spec", "claimRef"}, *json::find(volume, "spec", "claimRef"));
    return Result<>();
  };
  const json::Value bound = CO_TRY(co_await modify_object(
      client, resources::volumes, "", std::string(kube::name_of(volume)), reserve));
  if (text_at(bound, "spec", "claimRef", "uid") != kube::uid_of(stored))
    co_return refuse("another claim has taken the volume {}", kube::name_of(volume));
  CO_TRY(co_await await_binding(restore, claim, {}));
  co_return Result<>{};
}

Task<Result<>> provide_folder(NamespaceRestore* restore, const PlannedClaim* claim,
                              json::Value stored) {
  CHECK(claim->target.volume != claim->saved.volume &&
        restore->backup.source.repository != nullptr);
  // Once the volume exists, a pod may have written to the folder.
  if (!claim->has_volume) {
    const Board board = CO_TRY(restore->cluster->find(claim->target.node));
    CO_TRY(co_await restore_claim_folder(restore->context, board, claim->target,
                                         restore->backup.source.repository.get(), claim->saved,
                                         ExistingFolder::replace));
  }
  co_return co_await bind_volume(restore, claim, std::move(stored));
}

Task<Result<>> provide_replicated(NamespaceRestore* restore, PlannedClaim* claim) {
  Context* context = restore->context;
  context->progress(claim->target.claim + ": waiting for its new volume");
  VolumeListing listing = CO_TRY(co_await list_volumes(context, restore->cluster));
  const Volume wanted{.claim = claim->target.claim};
  const json::Value bound = CO_TRY(co_await await_binding(
      restore, claim, rank_for_import(listing.supported, listing.volumes, wanted, {})));
  const std::string name = text_at(bound, "spec", "volumeName");
  if (name != std::format("pvc-{}", kube::uid_of(bound)))
    co_return refuse("the cluster has bound it to the free volume {}, whose data are left alone",
                     name);
  CO_TRY(co_await objects::keep_reclaim_policy(restore->client(), bound, claim->saved_volume));
  listing = CO_TRY(co_await list_volumes(context, restore->cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, name));
  CO_TRY(check_unmounted(volume));
  const RepositorySource* repository = restore->backup.source.repository.get();
  const ImportSource source =
      repository != nullptr ? import_of_files(context, volume, repository, claim->saved)
                            : import_of_file(context, restore->backup.reader.get(), claim->image);
  claim->target.node = CO_TRY(co_await import_from(context, &listing, volume, source));
  co_return Result<>{};
}

}  // namespace

Task<Result<>> provide_claim(NamespaceRestore* restore, PlannedClaim* claim) {
  CHECK(claim->object->is_wanted() && !claim->is_done);
  const json::Value stored = CO_TRY(co_await restore->client().get(
      resources::claims, restore->to, std::string(kube::name_of(claim->object->saved))));
  if (claim->data == ClaimData::rebound) CO_TRY(co_await bind_volume(restore, claim, stored));
  if (claim->restores(Claim::Kind::local)) CO_TRY(co_await provide_folder(restore, claim, stored));
  if (claim->restores(Claim::Kind::replicated)) CO_TRY(co_await provide_replicated(restore, claim));
  if (claim->data == ClaimData::restored) {
    CO_TRY(co_await objects::modify_planned(
        restore->client(), claim->object, [&](json::Value& object) {
          json::erase(object, {"metadata", "annotations", restoring_annotation});
          json::erase(object, {"metadata", "annotations", kube::restore_hold_key});
          kube::set_annotation(object, restored_annotation, restore->backup.time);
        }));
  }
  claim->is_done = true;
  co_return Result<>{};
}

}  // namespace tripod::operations
