// Gives claims their files through transfer pods.

#include <format>

#include "firmware/claims/objects/create.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/migration/import/run.h"
#include "firmware/migration/transfer/claim_transfer.h"

namespace tripod::operations::importing {
namespace {

constexpr const char* transfer_purpose = "import";

/// The scheduler places it, because that makes a provisioner act. `board` may be empty.
json::Value pod_on(const Run& run, const std::string& board, TransferPodOptions options) {
  options.image = run.request->image.value_or(options.image);
  json::Value pod = transfer_pod_manifest(options);
  if (board.empty()) return pod;
  const json::Object on_board{
      {"key", "metadata.name"}, {"operator", "In"}, {"values", json::Array{json::Value(board)}}};
  json::set(pod,
            {"spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
             "nodeSelectorTerms"},
            json::Array{json::Object{{"matchFields", json::Array{on_board}}}});
  json::set(pod, {"spec", "tolerations"}, json::Array{json::Object{{"operator", "Exists"}}});
  return pod;
}

json::Value writer_pod(const Run& run, const ClaimImport& claim) {
  json::Value pod = pod_on(run, claim.board,
                           {.name_space = std::string(kube::namespace_of(claim.object->saved)),
                            .name = transfer_pod_name(transfer_purpose, claim.key),
                            .purpose = transfer_purpose,
                            .claims = {std::string(kube::name_of(claim.object->saved))},
                            .access = ClaimAccess::write,
                            .has_admin = run.archives.at(claim.key).has_admin_attributes});
  kube::set_label(pod, kube::import_hold_key, "true");
  if (claim.host_path.empty() || claim.host_path.starts_with("/dev/")) return pod;
  // The folder of a `local` volume must exist, and a card has no shell to make it.
  json::Array& volumes = json::ensure_array(pod, {"spec", "volumes"});
  volumes.insert(volumes.begin(),
                 json::Object{{"name", "folder"},
                              {"hostPath", json::Object{{"path", claim.host_path},
                                                        {"type", "DirectoryOrCreate"}}}});
  json::ensure_array(json::ensure_array(pod, {"spec", "containers"}).front(), {"volumeMounts"})
      .push_back(json::Object{{"name", "folder"}, {"mountPath", "/folder"}, {"readOnly", true}});
  return pod;
}

/// It runs as root, and may need more. The namespace gets its own level after the claims.
void admit_transfer_pod(json::Value& name_space, bool is_privileged) {
  const std::string_view level = kube::label(name_space, enforce_label);
  if (!level.empty() && level != "privileged")
    kube::set_label(name_space, enforce_label, is_privileged ? "privileged" : "baseline");
}

Task<Result<>> upload_through(Run* run, const ClaimImport* claim, TransferPod* pod) {
  const std::string name(kube::name_of(claim->object->saved));
  CO_TRY(co_await pod->start());
  const bool is_empty = CO_TRY(co_await is_claim_empty(pod, name));
  const json::Value stored =
      CO_TRY(co_await objects::modify_planned(run->client, claim->object, [&](json::Value& object) {
        if ((is_empty || claim->is_nested) &&
            kube::annotation(object, kube::import_hold_key) == hold_new)
          kube::set_annotation(object, kube::import_hold_key, hold_filling);
      }));
  if (kube::annotation(stored, kube::import_hold_key) != hold_filling)
    co_return refuse(
        "its volume {} has files already, which are left alone; --without-data {} starts its pods "
        "with those",
        text_at(stored, "spec", "volumeName"), claim->key);
  CO_TRY(co_await objects::keep_reclaim_policy(run->client, stored, claim->old_volume));
  CO_TRY(co_await upload_claim(pod, name, run->folder->archive_path(claim->key),
                               run->archives.at(claim->key)));
  CO_TRY(co_await objects::modify_planned(run->client, claim->object, [&](json::Value& object) {
    json::erase(object, {"metadata", "annotations", kube::import_hold_key});
    kube::set_annotation(object, imported_annotation,
                         run->folder->index().find_claim(claim->key)->time);
  }));
  co_return Result<>{};
}

}  // namespace

Task<Result<>> check_claim_data(Run* run) {
  for (const ClaimImport& claim : run->plan.claims) {
    if (claim.outcome != ClaimOutcome::filled) continue;
    run->context->progress("checking the archive of " + claim.key);
    const ArchiveSummary summary = CO_TRY(co_await run->folder->verify_archive(
        run->context, *run->folder->index().find_claim(claim.key)));
    run->archives[claim.key] = summary;
    PlannedObject* name_space =
        run->plan.find("Namespace", kube::namespace_of(claim.object->saved));
    if (name_space != nullptr && name_space->is_wanted()) {
      admit_transfer_pod(name_space->object,
                         !claim.host_path.empty() || summary.has_admin_attributes);
      continue;
    }
    TransferPod pod(*run->context, run->session, writer_pod(*run, claim));
    if (const Result<> admitted = co_await pod.check_admission(); !admitted)
      run->plan.obstacles.push_back(std::format("{}: {}", objects::identity_of(claim.object->saved),
                                                admitted.error().message));
  }
  co_return Result<>{};
}

Task<Result<>> try_transfer_image(Run* run) {
  CO_TRY(co_await remove_transfer_pods(run->context, run->client, transfer_purpose));
  std::map<std::string, bool> has_gnu_tar;  // by board
  for (const ClaimImport& claim : run->plan.claims) {
    if (claim.outcome != ClaimOutcome::filled) continue;
    if (!has_gnu_tar.contains(claim.board)) {
      run->context->progress("trying the transfer image" +
                             (claim.board.empty() ? "" : " on " + claim.board));
      TransferPod pod(*run->context, run->session,
                      pod_on(*run, claim.board,
                             {"kube-system", transfer_pod_name(transfer_purpose, claim.board),
                              transfer_purpose}));
      const Result<> started = co_await pod.start();
      const Result<> removed = co_await pod.remove();
      CO_TRY(started);
      CO_TRY(removed);
      if (has_gnu_tar.empty() && !pod.tools().has_gnu_tar)
        run->context->warn(
            "the image has no GNU tar, so extended attributes, ACLs and exact times will not be "
            "copied; to keep them, press Ctrl-C and name another image",
            choose_other_image());
      has_gnu_tar[claim.board] = pod.tools().has_gnu_tar;
    }
    if (run->archives.at(claim.key).needs_gnu_tar && !has_gnu_tar[claim.board])
      co_return refuse(choose_other_image(), "the files of {} need GNU tar", claim.key);
  }
  co_return Result<>{};
}

Task<Result<>> fill_claim(Run* run, ClaimImport* claim) {
  CHECK(claim->outcome == ClaimOutcome::filled && !claim->is_done);
  TransferPod pod(*run->context, run->session, writer_pod(*run, *claim));
  const Result<> uploaded = co_await upload_through(run, claim, &pod);
  const Result<> removed = co_await pod.remove();
  co_return uploaded ? removed : uploaded;
}

}  // namespace tripod::operations::importing
