#pragma once
// Between records and the API's objects. Pure.

#include "firmware/storage/health.h"
#include "platform/json/json.h"

namespace tripod::storage {

/// What DRBD's metadata have room for.
inline constexpr std::uint64_t size_bytes_max = std::uint64_t{4000} << 30;
inline constexpr std::uint64_t size_bytes_min = 16 << 20;
/// The class that a claim gets by a change of class.
inline constexpr std::string_view replicated_class = "replicated";
/// On its old PersistentVolume: the one that has got all its data.
inline constexpr std::string_view successor_annotation = "tripod.dev/replaced-by";
/// On the new one, which has Retain until the old one is removed: the reclaim policy after that.
inline constexpr std::string_view later_policy_annotation = "tripod.dev/later-reclaim-policy";

struct LocalFolder {
  std::string board;
  std::string path;
};
/// Nothing unless the PersistentVolume is a folder on one board.
std::optional<LocalFolder> local_folder_of(const json::Value& persistent);
/// Fails with why the claim, which has that volume, cannot change its class.
Result<LocalFolder> movable_folder(const json::Value& claim, const json::Value& persistent);
/// The claim as the commit of a change of class writes it.
json::Value rebound_claim(json::Value claim, std::string_view volume, std::uint64_t size_bytes);
/// A complete copy of a folder, from before a restore of etcd. Its claim may have had it since.
bool may_have_been_used(const Record& record);

/// "pvc-UID".
std::string volume_name_of(const json::Value& claim);
/// What the claim asks for, in whole MiB and enough for an ext4.
Result<std::uint64_t> requested_bytes(const json::Value& claim);
/// Fails with why a replicated volume cannot be what the claim asks for.
Result<> check_claim(const json::Value& claim);
/// Names the settings of the class that a replicated volume ignores. Empty if there are none.
std::string class_warning(const json::Value& storage_class);
json::Value make_persistent_volume(const Record& record, const json::Value& claim,
                                   const json::Value& storage_class);
/// "1Gi".
json::Value size_quantity(std::uint64_t bytes);
/// An item of GET /tripod/v1/volumes.
json::Value describe(const std::string& name, const Record& record, const Health& health,
                     const Boards& boards);
/// Adds to it what only this board knows.
void add_local_facts(json::Value& item, const os::ReplicaState& local,
                     const std::vector<Warning>& warnings);

}  // namespace tripod::storage
