#include "firmware/backup/restore/restore_files.h"

#include "firmware/admin/boards/jobs.h"
#include "firmware/backup/restic/claim_job.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "platform/base/human_size.h"

namespace tripod::operations {
namespace {

Result<ClaimRequest> restore_request(const RepositorySource& source, const Board& board,
                                     Claim claim, const Claim& saved) {
  const RepositorySnapshot* files =
      find_snapshot(source.backup.snapshots, source.backup.name, saved.snapshot_path());
  return ClaimRequest{.action = ClaimRequest::Action::restore,
                      .claim = std::move(claim),
                      .repository = TRY(source.access_for(board)),
                      .backup = source.backup.name,
                      .snapshot = saved.error.empty() ? source.backup.snapshot_of(saved) : "",
                      .saved = saved,
                      .saved_size_bytes = files != nullptr ? files->size_bytes : 0,
                      .cluster_id = board.status.cluster_id};
}

Task<Result<>> fill_from_repository(Context* context, Transfer* upload,
                                    const RepositorySource* source, Claim claim, Claim saved) {
  CHECK(saved.error.empty());
  ClaimRequest request = CO_TRY(restore_request(*source, upload->board, std::move(claim), saved));
  CO_TRY(co_await with_keepalive(
      context, [=] { return upload->touch(true); },
      run_claim_job(context, upload->board, std::move(request))));
  co_return Result<>{};
}

Task<void> run_swap(Context* context, Board board, ClaimRequest request,
                    Result<ClaimResult>* result) {
  *result = co_await run_claim_job(context, std::move(board), std::move(request));
}

Task<void> drop_download(Context* context, Board board, Claim claim) {
  const auto discarded =
      co_await run_claim_job(context, board, {ClaimRequest::Action::discard, claim});
  // Another job is in the way only if the restore had not begun.
  if (!discarded && discarded.error() != ErrorCode::conflict)
    context->warn(discarded.error().message);
}

/// Succeeds once it is gone. Its claim protects it by a finalizer.
Task<Result<>> force_volume_away(kube::Client client, std::string name) {
  std::ignore = co_await client.remove(resources::volumes, "", name);
  json::Value left = CO_TRY(co_await find_object(client, resources::volumes, "", name));
  if (left.is_null()) co_return Result<>{};
  json::erase(left, {"metadata", "finalizers"});
  std::ignore = co_await client.update(resources::volumes, std::move(left));
  co_return refuse("the PersistentVolume {} is still there", name);
}

Task<Result<>> recreate_volume(Context* context, Session session, json::Value volume) {
  kube::Client client = session.client(Retry::until_timeout);
  const std::string name(kube::name_of(volume));
  CO_TRY(
      co_await retry(context, context->timeout, [&] { return force_volume_away(client, name); }));
  const auto created = co_await client.create(resources::volumes, "", std::move(volume));
  // The answer to an earlier attempt may have been lost.
  if (!created && !created.error().already_exists()) CO_TRY(created);
  co_return Result<>{};
}

/// They would wait there for ever.
Task<Result<>> delete_pods_elsewhere(kube::Client client, json::Value persistent,
                                     std::string node) {
  const std::string name_space = text_at(persistent, "spec", "claimRef", "namespace");
  if (name_space.empty()) co_return Result<>{};
  const json::Array pods = CO_TRY(co_await list_objects(client, resources::pods, name_space));
  for (const json::Value& pod : pods) {
    const std::string_view own_node = json::get_string(pod, "spec", "nodeName");
    if (own_node.empty() || own_node == node ||
        json::items_of(pod, "metadata", "ownerReferences").empty() ||
        !kube::is_user_of_claim(pod, json::get_string(persistent, "spec", "claimRef", "name")))
      continue;
    const auto deleted = co_await client.remove(
        resources::pods, name_space, std::string(kube::name_of(pod)), {.grace_period_seconds = 0});
    if (!deleted && !deleted.error().is_not_found()) CO_TRY(deleted);
  }
  co_return Result<>{};
}

}  // namespace

ImportSource import_of_files(Context* context, const Volume& volume, const RepositorySource* source,
                             const Claim& saved) {
  const Claim claim{.claim = volume.claim, .volume = volume.name, .kind = Claim::Kind::replicated};
  return {volume.size_bytes, {}, [=](Transfer* upload) {
            return fill_from_repository(context, upload, source, claim, saved);
          }};
}

Task<Result<ClaimResult>> swap_claim_data(Context* context, Board board, ClaimRequest request) {
  const async::ScopeCore& scope = co_await async::current_scope();
  if (scope.cancelled()) co_return fail(ErrorCode::cancelled, "interrupted");
  const std::string claim = request.claim.claim;
  request.action = ClaimRequest::Action::swap;
  request.repository = {};
  Result<ClaimResult> result;
  co_await uncancelled(run_swap(context, board, std::move(request), &result));
  if (result && !result->is_kept && scope.cancelled())
    context->warn(std::format("{} had got its new data before that could be stopped", claim),
                  {.remedies = {remedy::list_volumes().after("for the data that it had")}});
  co_return result;
}

Task<Result<bool>> restore_claim_folder(Context* context, Board board, Claim claim,
                                        const RepositorySource* source, Claim saved,
                                        ExistingFolder existing) {
  context->begin_step("Restoring " + claim.claim);
  context->progress(std::format(
      "{}: restoring {} onto {}{}", claim.claim, human_size(saved.used_bytes), board.name,
      existing == ExistingFolder::keep ? ", unless its folder is there" : ""));
  ClaimRequest request = CO_TRY(restore_request(*source, board, claim, saved));
  request.replaces = existing == ExistingFolder::replace;
  // The swap is a request of its own, so it cannot outlive the owner's wish.
  const bool has_steps = board.status.has(protocol::Capability::replaced_data);
  if (has_steps) request.action = ClaimRequest::Action::download;
  Result<ClaimResult> result = co_await run_claim_job(context, board, request);
  if (has_steps && result && !result->is_kept)
    result = co_await swap_claim_data(context, board, std::move(request));
  if (!result && result.error() == ErrorCode::cancelled && !has_pending_job(*context) &&
      board.status.has(protocol::Capability::job_stop))
    co_await uncancelled(drop_download(context, board, claim));
  co_return !CO_TRY(result).is_kept;
}

Task<Result<>> move_local_volume(Context* context, Session session, std::string volume,
                                 std::string node) {
  kube::Client client = session.client();
  json::Value moved = CO_TRY(co_await client.get(resources::volumes, "", volume));
  json::erase(moved, {"status"});
  for (const char* field : {"uid", "resourceVersion", "managedFields", "creationTimestamp"})
    json::erase(moved, {"metadata", field});
  kube::set_annotation(moved, "tripod.dev/reclaimed-by", node);
  const json::Object on_node{{"key", "kubernetes.io/hostname"},
                             {"operator", "In"},
                             {"values", json::Array{json::Value(node)}}};
  json::set(moved, {"spec", "nodeAffinity", "required", "nodeSelectorTerms"},
            json::Array{json::Object{{"matchExpressions", json::Array{on_node}}}});
  // Once the old one is deleted, only this process knows what the new one has to be.
  const auto recreate = [=] { return recreate_volume(context, session, moved); };
  context->begin_work(volume, {"the PersistentVolume " + volume + " may be missing", recreate});
  CO_TRY(co_await recreate());
  context->end_work(volume);
  co_return co_await delete_pods_elsewhere(client, moved, node);
}

Task<Result<std::string>> set_folder_aside(Context* context, Board board, Claim claim) {
  const json::Value moved = CO_TRY(co_await call(context, board, "POST /v1/claim-folders/aside",
                                                 json::Object{{"path", claim.path}}));
  context->progress(std::format("{}: the folder that {} had is now {}", claim.claim, board.name,
                                text_at(moved, "path")));
  co_return text_at(moved, "path");
}

}  // namespace tripod::operations
