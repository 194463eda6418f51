#include "firmware/operations/backup/restic/claims.h"

#include <algorithm>

#include "firmware/kube/local_volume_jobs.h"
#include "firmware/kube/replicated_volumes.h"
#include "firmware/operations/backup/restic/restic.h"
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

ClaimListing parse_claims(const json::Value& claims, const json::Value& volumes) {
  std::map<std::string_view, const json::Value*> by_name;
  for (const json::Value& volume : json::items_of(volumes, "items"))
    by_name[kube::name_of(volume)] = &volume;
  ClaimListing listing;
  for (const json::Value& each : json::items_of(claims, "items")) {
    const auto bound = by_name.find(json::get_string(each, "spec", "volumeName"));
    // Anybody can name another's volume in a claim.
    if (bound == by_name.end() ||
        json::get_string(*bound->second, "spec", "claimRef", "uid") != kube::uid_of(each))
      continue;
    Claim claim = claim_of_volume(kube::key_of(each), *bound->second);
    const std::string_view wish = kube::annotation(each, backup_annotation);
    claim.is_excluded = wish == "false";
    if (!wish.empty() && wish != "true" && wish != "false") listing.misspelt.push_back(claim.claim);
    listing.claims.push_back(std::move(claim));
  }
  std::ranges::sort(listing.claims, {}, &Claim::claim);
  return listing;
}

Task<Result<ClaimListing>> list_claims(Session session) {
  const json::Value claims =
      CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumeclaims", {}));
  const json::Value volumes = CO_TRY(co_await ask(session, "GET", "/api/v1/persistentvolumes", {}));
  co_return parse_claims(claims, volumes);
}

}  // namespace tripod::operations
