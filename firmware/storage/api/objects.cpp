#include "firmware/storage/api/objects.h"

#include <format>

#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/ignored_class_settings.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "platform/base/time.h"
#include "platform/json/items.h"

namespace tripod::storage {

std::optional<LocalFolder> local_folder_of(const json::Value& persistent) {
  const std::string_view path = json::get_string(persistent, "spec", "local", "path");
  for (const json::Value& term :
       json::items_of(persistent, "spec", "nodeAffinity", "required", "nodeSelectorTerms")) {
    for (const json::Value& expression : json::items_of(term, "matchExpressions")) {
      const auto boards = json::items_of(expression, "values");
      if (!path.empty() && boards.size() == 1 &&
          json::get_string(expression, "key") == "kubernetes.io/hostname" &&
          json::get_string(expression, "operator") == "In")
        return LocalFolder{std::string(json::as_string(boards[0])), std::string(path)};
    }
  }
  return std::nullopt;
}

Result<LocalFolder> movable_folder(const json::Value& claim, const json::Value& persistent) {
  const auto refuse = [&](std::string_view why) {
    return fail(ErrorCode::invalid, std::format("{} {}", kube::key_of(claim), why));
  };
  if (kube::is_deleting(claim) || kube::is_deleting(persistent))
    return refuse("or its volume is being deleted");
  if (json::get_string(claim, "status", "phase") != "Bound" ||
      kube::class_change::has_other_volume(claim, persistent) ||
      json::get_string(persistent, "spec", "claimRef", "uid") != kube::uid_of(claim))
    return refuse("is not bound");
  if (std::ranges::contains(kube::owners_of(claim), "Pod", &kube::OwnerReference::kind))
    return refuse("belongs to a pod, and would be deleted with it");
  std::optional<LocalFolder> folder = local_folder_of(persistent);
  if (!folder || kube::annotation(persistent, "pv.kubernetes.io/provisioned-by") !=
                     kube::local_volume_jobs::provisioner)
    return refuse("is not a local-path claim");
  return std::move(*folder);
}

json::Value rebound_claim(json::Value claim, std::string_view volume, std::uint64_t size_bytes) {
  json::set(claim, {"spec", "volumeName"}, json::Value(volume));
  json::set(claim, {"spec", "storageClassName"}, json::Value(replicated_class));
  if (requested_bytes(claim).value_or(0) != size_bytes)
    json::set(claim, {"spec", "resources", "requests", "storage"}, size_quantity(size_bytes));
  for (const auto& [name, value] :
       {std::pair("volume.beta.kubernetes.io/storage-class", replicated_class),
        std::pair("volume.beta.kubernetes.io/storage-provisioner", kube::replicated::driver),
        std::pair("volume.kubernetes.io/storage-provisioner", kube::replicated::driver)}) {
    if (!kube::annotation(claim, name).empty()) kube::set_annotation(claim, name, value);
  }
  kube::set_annotation(claim, kube::class_change::target_annotation, volume);
  kube::release_claim_hold(claim);
  return claim;
}

bool may_have_been_used(const Record& record) {
  return record.restored_session > 0 && !record.source.empty() && record.phase == Phase::ready &&
         !record.primary_lost;
}

std::string volume_name_of(const json::Value& claim) {
  return std::format("pvc-{}", kube::uid_of(claim));
}

Result<std::uint64_t> requested_bytes(const json::Value& claim) {
  constexpr std::uint64_t mebibyte = 1 << 20;
  const kube::Quantity asked =
      kube::amounts_of(json::find(claim, "spec", "resources", "requests"))["storage"];
  if (asked > kube::Quantity::from_int(size_bytes_max))
    return fail(ErrorCode::too_large,
                std::format("a replicated volume has at most {}Gi", size_bytes_max >> 30));
  return std::max(size_bytes_min,
                  (static_cast<std::uint64_t>(asked.value()) + mebibyte - 1) / mebibyte * mebibyte);
}

Result<> check_claim(const json::Value& claim) {
  const auto refuse = [](std::string_view why) {
    return fail(ErrorCode::unsupported, std::format("a replicated volume {}", why));
  };
  if (json::get_string(claim, "spec", "volumeMode") == "Block")
    return refuse("is a file system: expected volumeMode Filesystem");
  if (json::get_object(claim, "spec", "selector")) return refuse("cannot be chosen by a selector");
  for (const json::Value& mode : json::items_of(claim, "spec", "accessModes")) {
    if (!json::as_string(mode).starts_with("ReadWriteOnce"))
      return refuse(
          "is mounted on one board at a time: expected ReadWriteOnce or ReadWriteOncePod");
  }
  for (const char* field : {"dataSource", "dataSourceRef"}) {
    const std::string_view kind = json::get_string(claim, "spec", field, "kind");
    if (!kind.empty() && (kind != "PersistentVolumeClaim" ||
                          json::get_string(claim, "spec", "dataSource", "name").empty()))
      return refuse("can be filled only from a local-path claim of its namespace");
  }
  if (!json::get_string(claim, "spec", "volumeAttributesClassName").empty())
    return refuse("takes no VolumeAttributesClass");
  TRY(requested_bytes(claim));
  return {};
}

std::string class_warning(const json::Value& storage_class) {
  // The scheduler follows a topology for the first pod, but the copies may be on any board.
  std::vector<std::string> topologies;
  for (const json::Value& term : json::items_of(storage_class, "allowedTopologies")) {
    for (const json::Value& expression : json::items_of(term, "matchLabelExpressions")) {
      if (const auto key = json::get_string(expression, "key"); key != kube::replicated::node_label)
        topologies.push_back(std::format("allowedTopologies[{}]", key));
    }
  }
  return kube::ignored_class_settings(storage_class, std::move(topologies));
}

json::Value size_quantity(std::uint64_t bytes) {
  return json::Value(
      kube::Quantity::from_int(static_cast<std::int64_t>(bytes), kube::QuantityFormat::binary_si)
          .to_string());
}

json::Value make_persistent_volume(const Record& record, const json::Value& claim,
                                   const json::Value& storage_class) {
  namespace names = kube::replicated;
  json::Value volume = kube::make_object({"", "v1", "PersistentVolume"}, {}, volume_name_of(claim));
  kube::set_annotation(volume, "pv.kubernetes.io/provisioned-by", names::driver);
  kube::set_annotation(volume, names::primary_annotation, record.primary.board);
  json::Object reference{{"kind", "PersistentVolumeClaim"}, {"apiVersion", "v1"}};
  for (const char* field : {"namespace", "name", "uid"})
    reference[field] = json::get_string(claim, "metadata", field);
  json::Object& spec = json::ensure_object(volume, {"spec"});
  spec["claimRef"] = std::move(reference);
  spec["capacity"] = json::Object{{"storage", size_quantity(record.size_bytes)}};
  if (const json::Value* modes = json::find(claim, "spec", "accessModes"))
    spec["accessModes"] = *modes;
  spec["persistentVolumeReclaimPolicy"] = json::get_string(storage_class, "reclaimPolicy");
  spec["storageClassName"] = kube::name_of(storage_class);
  spec["csi"] = json::Object{
      {"driver", names::driver}, {"volumeHandle", volume_name_of(claim)}, {"fsType", "ext4"}};
  const json::Object has_label{{"key", names::node_label}, {"operator", "Exists"}};
  json::set(volume, {"spec", "nodeAffinity", "required", "nodeSelectorTerms"},
            json::Array{json::Object{{"matchExpressions", json::Array{has_label}}}});
  return volume;
}

json::Value describe(const std::string& name, const Record& record, const Health& health,
                     const Boards& boards) {
  json::Array copies;
  const auto add = [&](const Copy& copy, std::string_view role, bool is_current) {
    if (copy.board.empty()) return;
    copies.push_back(json::Object{
        {"board", copy.board}, {"role", role}, {"current", is_current && health.state != "Lost"}});
    if (!boards.contains(copy.board)) copies.back().as_object()["removed"] = true;
  };
  add(record.primary, "primary", !record.primary_lost && !record.primary_waits());
  add(record.replica, "replica", record.replica_current);
  add(record.previous, "previous", record.previous_session > 0);
  json::Object item{{"name", name},
                    {"claim", record.claim},
                    {"sizeBytes", record.size_bytes},
                    {"state", health.state},
                    {"message", health.message},
                    {"mounted", record.mounted && health.current_copies > 0 && !record.damaged},
                    {"copies", std::move(copies)}};
  if (record.verified_at > 0)
    item["verifiedAt"] = to_rfc3339(WallTime(std::chrono::seconds(record.verified_at)));
  return item;
}

void add_local_facts(json::Value& item, const os::ReplicaState& local,
                     const std::vector<Warning>& warnings) {
  if (local.mounted)
    json::merge_over(
        item, json::Object{{"usedBytes", local.used_bytes}, {"usedPercent", local.used_percent}});
  for (const Warning& each : warnings) {
    json::ensure_array(item, {"warnings"})
        .push_back(
            json::Object{{"reason", each.reason}, {"message", each.message}, {"fix", each.fix}});
  }
}

}  // namespace tripod::storage
