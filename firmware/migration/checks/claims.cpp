#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/checks/checks.h"
#include "firmware/migration/objects/volumes.h"

namespace tripod::migration {
namespace {

constexpr std::int64_t replica_metadata_bytes = std::int64_t{128} << 20;
/// A claim may ask for 8Ei, and the sums must not overflow.
constexpr std::int64_t room_bytes_max = std::int64_t{1} << 60;

void add_room(std::int64_t& sum, std::int64_t bytes) {
  sum = std::min(sum + std::min(bytes, room_bytes_max), room_bytes_max);
}

void count_room(const CopiedClaim& claim, Room& room) {
  const std::int64_t used = claim.used_bytes.value_or(claim.capacity_bytes);
  add_room(room.folder_bytes, used);
  if (claim.target == StorageTarget::local) add_room(room.local_bytes, used);
  if (claim.target == StorageTarget::replicated)
    add_room(room.replicated_bytes,
             2 * (std::min(claim.capacity_bytes, room_bytes_max) + replica_metadata_bytes));
}

std::optional<Share> share_of_volume(const json::Value& volume) {
  const json::Value* spec = json::find(volume, "spec");
  return spec == nullptr ? std::nullopt : share_of(*spec);
}

void check_copied_claim(const ClaimPlan& plan, const Subject& subject, const Source& source,
                        Findings& findings) {
  const json::Value& volume = source.objects.get("PersistentVolume", "", plan.volume);
  if (const auto share = share_of_volume(volume)) {
    findings.add("share-in-cluster", subject, share->location);
  } else if (plan.target == StorageTarget::kept) {
    findings.add("other-storage", subject, plan.storage_class);
  } else {
    findings.add(recognize(&Dependency::provisioners, provisioner_of(volume)), subject);
  }
  const std::string_view path = node_path_of(volume);
  const bool keeps_path = plan.is_static && !path.empty();
  if (plan.is_shared && plan.target != StorageTarget::kept && !keeps_path)
    findings.add("shared-claim", subject);
  if (keeps_path && recognize(&Dependency::host_paths, path) == &dependency("second-disk"))
    findings.add("second-disk", subject, path);
}

void check_unclaimed_data(const Source& source, Findings& findings) {
  std::set<std::string_view> claimed;
  for (const auto& [key, plan] : source.storage.claims) claimed.insert(plan.volume);
  std::set<std::string_view> handles;
  for (const std::size_t index : source.objects.of_kind("PersistentVolume")) {
    const json::Value& volume = source.objects[index];
    handles.insert(json::get_string(volume, "spec", "csi", "volumeHandle"));
    if (claimed.contains(kube::name_of(volume))) continue;
    std::string detail = "no claim uses it";
    const auto share = share_of_volume(volume);
    const std::string place = share ? share->location : std::string(node_path_of(volume));
    if (!place.empty()) detail += std::format("; its files are in {}", place);
    if (const json::Value* claim = json::find(volume, "spec", "claimRef"))
      detail += std::format("; it was for {}/{}", json::get_string(*claim, "namespace"),
                            json::get_string(*claim, "name"));
    findings.not_saved.insert(source.subject(index).remark(detail));
  }
  for (const std::size_t index : source.objects.of_kind("Volume.longhorn.io")) {
    if (!handles.contains(kube::name_of(source.objects[index])))
      findings.not_saved.insert(source.subject(index).remark("no claim uses it"));
  }
  for (const std::size_t index : source.objects.of_kind("VolumeSnapshot.snapshot.storage.k8s.io"))
    findings.not_saved.insert(source.subject(index).remark("restore it to a claim to save it"));
}

}  // namespace

void check_claims(const Source& source, const ClaimUsage& usage, Findings& findings,
                  Report& report) {
  std::set<std::string> seen;  // a repository may have a claim twice, as in a patch
  for (const std::size_t index : source.objects.of_kind("PersistentVolumeClaim")) {
    const std::string key = kube::key_of(source.objects[index]);
    if (!seen.insert(key).second) continue;
    const ClaimPlan& plan = source.storage.claims.at(key);
    const Subject subject = source.subject(index);
    if (plan.data == ClaimData::block) findings.add("block-claim", subject);
    if (plan.data == ClaimData::external) findings.add("shares", subject);
    if (plan.data != ClaimData::copied) {
      // Unlike a Lost claim, a Pending one has never had data.
      if (json::get_string(source.objects[index], "status", "phase") != "Pending")
        findings.not_saved.insert(subject.remark(plan.reason));
      continue;
    }
    check_copied_claim(plan, subject, source, findings);
    CopiedClaim copied{key, plan.target, plan.capacity_bytes};
    if (const auto used = usage.find(key); used != usage.end()) copied.used_bytes = used->second;
    count_room(copied, report.room);
    report.copied.push_back(std::move(copied));
  }
  check_unclaimed_data(source, findings);
}

}  // namespace tripod::migration
