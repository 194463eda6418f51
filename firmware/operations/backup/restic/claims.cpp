#include "firmware/operations/backup/restic/claims.h"

#include <algorithm>

#include "firmware/kube/local_volume_jobs.h"
#include "firmware/kube/replicated_volumes.h"
#include "firmware/operations/backup/restic/restic.h"
#include "firmware/operations/volumes/volume_api.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

std::string node_of_local_volume(const json::Value& volume) {
  for (const json::Value& term :
       json::items_of(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms")) {
    for (const json::Value& expression : json::items_of(term, "matchExpressions")) {
      for (const json::Value& value : json::items_of(expression, "values"))
        return std::string(json::as_string(value));
    }
  }
  return "";
}

std::string retained_key(std::string_view volume) {
  return std::format(".retained/{}", volume);
}

Claim claim_of_volume(std::string key, const json::Value& volume) {
  Claim claim{.claim = std::move(key), .volume = std::string(kube::name_of(volume))};
  if (const std::string_view name = kube::replicated::volume_of(volume); !name.empty()) {
    claim.kind = Claim::Kind::replicated;
    claim.volume = name;
  } else if (kube::annotation(volume, "pv.kubernetes.io/provisioned-by") ==
             kube::local_volume_jobs::provisioner) {
    claim.kind = Claim::Kind::local;
    claim.node = node_of_local_volume(volume);
    claim.path = text_at(volume, "spec", "local", "path");
  }
  return claim;
}

}  // namespace

std::string Claim::snapshot_path() const {
  return std::format("{}/{}", claims_mount_folder, claim);
}

ClaimListing parse_claims(const json::Value& claims, const json::Value& volumes,
                          const Volumes& replicated) {
  std::map<std::string_view, const json::Value*> by_uid;
  for (const json::Value& claim : json::items_of(claims, "items"))
    by_uid[kube::uid_of(claim)] = &claim;
  ClaimListing listing;
  std::set<std::string> seen;
  for (const json::Value& volume : json::items_of(volumes, "items")) {
    // By the volume's word, because anybody can name another's volume in a claim.
    const auto owner = by_uid.find(json::get_string(volume, "spec", "claimRef", "uid"));
    const bool is_bound = owner != by_uid.end();
    Claim claim = claim_of_volume(
        is_bound ? kube::key_of(*owner->second) : retained_key(kube::name_of(volume)), volume);
    seen.insert(claim.volume);
    if (!is_bound &&
        (claim.kind == Claim::Kind::other ||
         json::get_string(volume, "spec", "persistentVolumeReclaimPolicy") == "Delete"))
      continue;
    const std::string_view wish =
        kube::annotation(is_bound ? *owner->second : volume, backup_annotation);
    claim.is_excluded = wish == "false";
    if (!wish.empty() && wish != "true" && wish != "false") listing.misspelt.push_back(claim.claim);
    listing.claims.push_back(std::move(claim));
  }
  for (const Volume& volume : replicated) {
    if (volume.has_data() && !seen.contains(volume.name))
      listing.claims.push_back({retained_key(volume.name), volume.name, Claim::Kind::replicated});
  }
  std::ranges::sort(listing.claims, {}, &Claim::claim);
  return listing;
}

Task<Result<ClaimListing>> list_claims(Context* context, const Cluster* cluster) {
  const Session session = CO_TRY(cluster->api(*context));
  const VolumeListing replicated = CO_TRY(co_await list_volumes(context, cluster));
  const json::Value volumes = CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumes", {}));
  const json::Value claims =
      CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumeclaims", {}));
  co_return parse_claims(claims, volumes, replicated.volumes);
}

}  // namespace tripod::operations
