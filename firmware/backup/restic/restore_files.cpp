#include "firmware/backup/restic/restore_files.h"

#include <algorithm>

#include "firmware/admin/boards/jobs.h"
#include "firmware/admin/wait.h"
#include "firmware/backup/restic/claim_job.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/kube/object.h"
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

/// Succeeds once it is gone. Its claim protects it by a finalizer.
Task<Result<json::Value>> force_volume_away(Session session, std::string path) {
  std::ignore = co_await ask(session, "DELETE", path, {});
  auto left = co_await ask(session, "GET", path, {});
  if (!left && left.error() == ErrorCode::not_found) co_return json::Value();
  if (!left) co_return left;
  json::erase(*left, {"metadata", "finalizers"});
  CO_TRY(co_await ask(session, "PUT", path, *left));
  co_return refuse("{} is still there", path);
}

/// They would wait there for ever.
Task<Result<>> delete_pods_elsewhere(Session session, json::Value persistent, std::string node) {
  const std::string name_space = text_at(persistent, "spec", "claimRef", "namespace");
  if (name_space.empty()) co_return Result<>{};
  const std::string path = std::format("/api/v1/namespaces/{}/pods", name_space);
  const json::Value pods = CO_TRY(co_await ask(session, "GET", path, {}));
  for (const json::Value& pod : json::items_of(pods, "items")) {
    const std::string_view own_node = json::get_string(pod, "spec", "nodeName");
    const auto is_claim = [&](const json::Value& volume) {
      return json::get_string(volume, "persistentVolumeClaim", "claimName") ==
             json::get_string(persistent, "spec", "claimRef", "name");
    };
    if (own_node.empty() || own_node == node || kube::is_pod_finished(pod) ||
        json::items_of(pod, "metadata", "ownerReferences").empty() ||
        std::ranges::none_of(json::items_of(pod, "spec", "volumes"), is_claim))
      continue;
    const auto deleted =
        co_await ask(session, "DELETE", std::format("{}/{}", path, kube::name_of(pod)),
                     json::Object{{"gracePeriodSeconds", 0}});
    if (!deleted && deleted.error() != ErrorCode::not_found)
      co_return std::unexpected(deleted.error());
  }
  co_return Result<>{};
}

}  // namespace

Task<Result<std::string>> import_claim_files(Context* context, const VolumeListing* listing,
                                             Volume volume, const RepositorySource* source,
                                             Claim saved) {
  const Claim claim{.claim = volume.claim, .volume = volume.name, .kind = Claim::Kind::replicated};
  return import_from(context, listing, volume, {volume.size_bytes, {}, [=](Transfer* upload) {
                                                  return fill_from_repository(context, upload,
                                                                              source, claim, saved);
                                                }});
}

Task<Result<bool>> restore_claim_folder(Context* context, Board board, Claim claim,
                                        const RepositorySource* source, Claim saved,
                                        ExistingFolder existing) {
  context->begin_step("Restoring " + claim.claim);
  context->progress(std::format(
      "{}: restoring {} onto {}{}", claim.claim, human_size(saved.used_bytes), board.name,
      existing == ExistingFolder::keep ? ", unless its folder is there" : ""));
  ClaimRequest request = CO_TRY(restore_request(*source, board, std::move(claim), saved));
  request.replaces = existing == ExistingFolder::replace;
  co_return !CO_TRY(co_await run_claim_job(context, std::move(board), std::move(request))).is_kept;
}

Task<Result<>> move_local_volume(Context* context, Session session, std::string volume,
                                 std::string node) {
  const std::string volumes = "/api/v1/persistentvolumes";
  const std::string path = volumes + "/" + http::percent_encode(volume);
  json::Value moved = CO_TRY(co_await ask(session, "GET", path, {}));
  json::erase(moved, {"status"});
  for (const char* field : {"uid", "resourceVersion", "managedFields", "creationTimestamp"})
    json::erase(moved, {"metadata", field});
  kube::set_annotation(moved, "tripod.dev/reclaimed-by", node);
  const json::Object on_node{{"key", "kubernetes.io/hostname"},
                             {"operator", "In"},
                             {"values", json::Array{json::Value(node)}}};
  json::set(moved, {"spec", "nodeAffinity", "required", "nodeSelectorTerms"},
            json::Array{json::Object{{"matchExpressions", json::Array{on_node}}}});
  CO_TRY(
      co_await retry(context, context->timeout, [&] { return force_volume_away(session, path); }));
  CO_TRY(co_await retry(context, context->timeout,
                        [&] { return ask(session, "POST", volumes, moved); }));
  co_return co_await delete_pods_elsewhere(session, moved, node);
}

Task<Result<std::string>> set_folder_aside(Context* context, Board board, Claim claim) {
  const json::Value moved = CO_TRY(co_await call(context, board, "POST /v1/claim-folders/aside",
                                                 json::Object{{"path", claim.path}}));
  context->progress(std::format("{}: the folder that {} had is now {}", claim.claim, board.name,
                                text_at(moved, "path")));
  co_return text_at(moved, "path");
}

}  // namespace tripod::operations
