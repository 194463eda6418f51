#include "firmware/node/health/claim_listing.h"

#include <map>
#include <set>

#include "firmware/kube/object.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "platform/base/encoding/utf8.h"
#include "platform/ini/schema.h"

namespace tripod::node {
namespace {

using protocol::Claim;
using protocol::ClaimListing;

constexpr std::chrono::minutes backup_pause_max{10};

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
  }
  claim.path = json::get_string(volume, "spec", "local", "path");
  if (claim.path.empty()) claim.path = json::get_string(volume, "spec", "hostPath", "path");
  if (!claim.path.empty()) claim.node = node_of_local_volume(volume);
  return claim;
}

/// An invalid annotation leaves the default in force.
void read_annotations(const json::Value& object, Claim& claim, std::vector<std::string>& invalid) {
  const auto complain = [&](std::string_view name, std::string_view what) {
    invalid.push_back(std::format("the annotation {} of {} is {}", name, claim.claim, what));
  };
  const auto flag = [&](std::string_view name) {
    const std::string_view text = kube::annotation(object, name);
    if (!text.empty() && text != "true" && text != "false")
      complain(name, R"(neither "true" nor "false")");
    return text;
  };
  claim.is_excluded = flag(protocol::backup_annotation) == "false";
  claim.may_be_empty = flag(protocol::may_be_empty_annotation) == "true";
  const std::string_view text = kube::annotation(object, protocol::pause_annotation);
  if (text.empty()) return;
  const auto pause = ini::parse_duration(text);
  if (!pause || *pause > backup_pause_max)
    return complain(protocol::pause_annotation, "no duration from 0 to 10m, such as 30s");
  claim.pause_ms_max = pause->count();
}

void note_class_change(const json::Value& claim, ClaimListing& listing) {
  constexpr std::size_t failure_bytes_max = 400;  // users can write the annotation
  const bool is_running = !kube::class_change::pending_volume(claim).empty();
  std::string failure = to_utf8(
      kube::annotation(claim, kube::class_change::failure_annotation).substr(0, failure_bytes_max));
  std::ranges::replace_if(failure, [](unsigned char each) { return each < ' '; }, ' ');
  if (is_running || !failure.empty())
    listing.class_changes.push_back({kube::key_of(claim), is_running, std::move(failure)});
}

void note_old_data(const json::Value& volume, const Claim& found, ClaimListing& listing) {
  const bool is_local = found.kind == Claim::Kind::local;
  // The copy of a change that has failed goes by itself.
  if (!is_local && json::get_string(volume, "spec", "persistentVolumeReclaimPolicy") == "Delete")
    return;
  listing.old_data.push_back(
      {std::format("{}/{}", json::get_string(volume, "spec", "claimRef", "namespace"),
                   json::get_string(volume, "spec", "claimRef", "name")),
       std::string(kube::name_of(volume)),
       is_local ? found.node
                : std::string(kube::annotation(volume, kube::replicated::primary_annotation)),
       found.path});
}

}  // namespace

ClaimListing parse_claims(const json::Value& claims, const json::Value& volumes,
                          const protocol::Volumes& replicated) {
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
    const bool is_replaced = kube::class_change::is_replaced(volume);
    if (is_replaced) note_old_data(volume, claim, listing);
    const bool is_kept =
        !is_replaced && claim.kind != Claim::Kind::other &&
        json::get_string(volume, "spec", "persistentVolumeReclaimPolicy") != "Delete";
    if (is_bound ? kube::class_change::has_other_volume(*owner->second, volume) : !is_kept) {
      if (!claim.path.empty()) listing.unclaimed_paths.push_back(claim.path);
      continue;
    }
    if (is_bound && claim.kind == Claim::Kind::local) note_class_change(*owner->second, listing);
    read_annotations(is_bound ? *owner->second : volume, claim, listing.invalid_annotations);
    listing.claims.push_back(std::move(claim));
  }
  for (const protocol::Volume& volume : replicated) {
    if (volume.has_data() && !seen.contains(volume.name))
      listing.claims.push_back({retained_key(volume.name), volume.name, Claim::Kind::replicated});
  }
  std::ranges::sort(listing.claims, {}, &Claim::claim);
  return listing;
}

void note_absent_nodes(ClaimListing& listing, const json::Value& nodes) {
  std::set<std::string, std::less<>> absent;
  for (const Claim& claim : listing.claims) {
    if (claim.kind == Claim::Kind::local) absent.insert(claim.node);
  }
  for (const json::Value& each : json::items_of(nodes, "items")) {
    absent.erase(std::string(kube::name_of(each)));
    absent.erase(
        std::string(json::get_string(each, "metadata", "labels", "kubernetes.io/hostname")));
  }
  listing.absent_nodes.assign(absent.begin(), absent.end());
}

}  // namespace tripod::node
